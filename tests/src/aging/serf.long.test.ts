import assert from "node:assert/strict";
import { test } from "node:test";

import { usedBytes } from "@quorate/testkit/memory";
import { until } from "@quorate/testkit/wait";
import { SerfAgent } from "quorate/gossip";

const PERIODS = 100;
/** Events and queries in a period. After the first twenty periods, the agents' buffers of 512 recent ones are full. */
const MESSAGES = 30;

test("Serf's memory stays bounded", async (t) => {
  const agents: SerfAgent[] = [];
  t.after(() => Promise.all(agents.map((agent) => agent.close({ timeoutMs: 0 }))));
  // Gossip must keep up with the messages, or its queues would grow until they reach their limit. A period's messages
  // take about 23 packets at each agent. With three others and the `local` profile, an agent can send 45 in that time.
  for (const name of ["a", "b", "c", "d"]) {
    const seeds = agents.map(({ address }) => address);
    agents.push(await SerfAgent.start({ name, listen: "127.0.0.1:0", seeds, profile: "local" }));
  }
  const missing = new Set<string>();
  for (const agent of agents) agent.onQuery("load", () => "1");
  agents[1]!.onEvent("deploy", ({ text }) => missing.delete(text));
  const used: number[] = [];
  for (let period = 0; period < PERIODS; period++) {
    for (let i = 0; i < MESSAGES; i++) missing.add(`${period}-${i}`);
    // In such a burst, gossip now and then misses a member, and an agent without a snapshot does not catch up. So send
    // those again.
    await until("the events have arrived", async () => {
      const messages = [...missing].map(async (text) => {
        await agents[0]!.event("deploy", text);
        await agents[0]!.query("load", text, { collectMs: 1500 });
      });
      await Promise.all(messages);
      return missing.size === 0;
    });
    used.push(usedBytes());
  }
  // An agent keeps up to 1,024 queries that it has not answered, so the comparison begins after that many.
  const [early, late] = [Math.max(...used.slice(40, 50)), Math.max(...used.slice(-10))];
  t.diagnostic(`the memory went from ${early >> 10} KiB to ${late >> 10} KiB`);
  assert.ok(late < early + (512 << 10));
});
