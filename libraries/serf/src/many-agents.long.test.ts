/** Many agents in one process, over real sockets. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { run, type Running } from "./service-harness.fixture.ts";

const AGENTS = 200;
const TIMEOUT_MS = 120_000;
const AT_ONCE = 10;

/** A short interval between push/pulls repairs missed broadcasts soon. */
const PROTOCOL = { profile: "lan", protocol: { pushPullMs: 5000 } } as const;

test(`${AGENTS} agents agree on the members, detect a crash, and receive an event`, async (t) => {
  const agents: Running[] = [];
  while (agents.length < AGENTS) {
    const count = Math.min(AT_ONCE, AGENTS - agents.length);
    const names = Array.from({ length: count }, (_, i) => `n${agents.length + i}`);
    const started = await Promise.all(names.map((name) => run(t, name, PROTOCOL)));
    agents.push(...started);
    // Each batch of agents joins through a different member, which spreads the load.
    const through = agents[Math.floor((agents.length - count) / 2)]!.address;
    await Promise.all(started.map((each) => joined(each, through)));
  }
  await all("all know each other", agents, ({ service }) => count(service, "alive") === AGENTS);
  t.diagnostic(`all agree after ${Math.round(performance.now())} ms of this process`);

  const [crashed] = agents.splice(AGENTS - 1, 1);
  crashed!.service.stop();
  await all("all detect the crash", agents, ({ service }) => count(service, "failed") === 1);
  assert.ok(
    agents.every(({ service }) => count(service, "alive") === AGENTS - 1),
    "no other member has failed",
  );

  const received = new Map<string, number>();
  for (const { service } of agents) {
    service.agent.subscribe((event) => {
      if (event.type !== "user") return;
      received.set(service.agent.config.name, (received.get(service.agent.config.name) ?? 0) + 1);
    });
  }
  await agents[3]!.service.agent.userEvent("deploy", new Uint8Array(100), false);
  await all("all receive the event", agents, ({ service }) => received.has(service.agent.config.name));
  assert.ok(
    [...received.values()].every((times) => times === 1),
    "each receives it once",
  );
});

/** Joins an agent, with retries, because the test process may be too busy to answer in time. */
async function joined({ service }: Running, through: string): Promise<void> {
  for (const deadline = performance.now() + TIMEOUT_MS; ;) {
    try {
      await service.agent.join([through], false);
      return;
    } catch (error) {
      if (performance.now() > deadline) throw error;
    }
  }
}

function count(service: Running["service"], status: string): number {
  return service.agent.members().filter((member) => member.status === status).length;
}

/** Waits for the condition at one agent after the other. */
async function all(what: string, agents: readonly Running[], holds: (agent: Running) => boolean): Promise<void> {
  const deadline = performance.now() + TIMEOUT_MS;
  for (const agent of agents) {
    while (!holds(agent)) {
      if (performance.now() > deadline) throw new Error(`not in time: ${what}`);
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  }
}
