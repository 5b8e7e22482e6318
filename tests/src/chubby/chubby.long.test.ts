import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import http from "node:http";
import type { AddressInfo } from "node:net";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { Chubby } from "@quorate/chubby/client";

import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

const SERVICES = { services: "etcd,chubby" };
const CANDIDATES = 3;
const KILLS = 2;

function endpointsOf(cluster: Cluster): readonly string[] {
  return NAMES.map((name) => cluster.http(name));
}

/** Waits until a node reports a master, and returns the name of the master's node. */
async function masterOf(cluster: Cluster): Promise<NodeName> {
  let master: NodeName | undefined;
  await until("the cell has a master", async () => {
    for (const name of NAMES) {
      const status = (await cluster.ask(cluster.http(name)).catch(() => ({ groups: [] }))) as {
        readonly groups: readonly { name: string; stats: Record<string, number> }[];
      };
      const group = status.groups.find((each) => each.name === "chubby");
      if (group?.stats["isMaster"] === 1) master = name;
    }
    return master !== undefined;
  });
  return master!;
}

test("an election survives kill -9 of the master, and two leaders never act at the same time", (t) =>
  withCluster(SERVICES, async (cluster) => {
    const endpoints = endpointsOf(cluster);
    const acting = new Set<Chubby>();
    const terms = new Set<string>();
    let acts = 0;
    const events: string[] = [];
    const lead = async (cell: Chubby): Promise<void> => {
      for (;;) {
        const lock = await cell.lock("/services/reports/leader");
        for (let i = 0; lock.isHeld && i < 20; i++) {
          acting.add(cell);
          assert.equal(acting.size, 1, "one leader acts");
          terms.add(lock.sequencer);
          acts++;
          await pause(5);
          acting.delete(cell);
        }
        if (lock.isHeld) await lock.release();
      }
    };
    const cells = Array.from({ length: CANDIDATES }, () => {
      return new Chubby({ endpoints, onEvent: (event) => events.push(event) });
    });
    const leading = cells.map((cell) => lead(cell).catch((error: Error) => error.message));
    await until("a leader acts", () => Promise.resolve(acts > 0));
    const observer = new Chubby({ endpoints });
    const file = await observer.open("/state", { create: "may" });
    for (let round = 0; round < KILLS; round++) {
      const master = await masterOf(cluster);
      const before = acts;
      await cluster.process(master).killed();
      const begun = performance.now();
      await file.write(`round ${round}`);
      t.diagnostic(`a write was answered ${Math.round(performance.now() - begun)} ms after the kill`);
      await until("a new leader acts", () => Promise.resolve(acts > before + 20));
      await cluster.start(master);
    }
    await Promise.all([...cells, observer].map((cell) => cell.close()));
    assert.deepEqual(await Promise.all(leading), Array(CANDIDATES).fill("the client is closed"));
    assert.ok(!events.includes("expired"), "sessions survive");
    assert.ok(events.includes("failover"));
    t.diagnostic(`${acts} acts in ${terms.size} terms of office`);
  }));

/** A lock holder that never checks its session, and sends its sequencer to a resource in a loop. */
const HOLDER = `
  import { Chubby } from "@quorate/chubby/client";
  const [endpoints, resource] = process.argv.slice(1);
  const cell = new Chubby({ endpoints: endpoints.split(",") });
  const { sequencer } = await cell.lock("/lock");
  for (;;) {
    // The resource may have closed the connection while the holder was paused.
    const response = await fetch(resource, { method: "POST", body: sequencer }).catch(() => {});
    console.log(response?.status);
    await new Promise((resolve) => setTimeout(resolve, 20));
  }`;

function startHolder(t: TestContext, endpoints: readonly string[], resource: string): ChildProcess {
  const flags = ["--input-type=module", "--eval", HOLDER, endpoints.join(","), resource];
  const cwd = path.join(import.meta.dirname, "../..");
  const child = spawn(process.execPath, flags, { cwd, stdio: ["ignore", "pipe", "inherit"] });
  t.after(() => child.kill("SIGKILL"));
  return child;
}

test("a resource that checks sequencers rejects a holder that was paused beyond its lease", (t) =>
  withCluster(SERVICES, async (cluster) => {
    // Sequencers of the accepted requests, in order.
    const accepted: number[] = [];
    const server = http.createServer((request, response) => {
      request.once("data", (sequencer: Buffer) => {
        const generation = Number(/@(\d+)/.exec(sequencer.toString())?.[1]);
        const isCurrent = generation >= (accepted.at(-1) ?? 0);
        if (isCurrent) accepted.push(generation);
        response.writeHead(isCurrent ? 200 : 409).end();
      });
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    t.after(() => server.close());
    const resource = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const first = startHolder(t, endpointsOf(cluster), resource);
    await until("the first holder acts", () => Promise.resolve(accepted.length > 3));
    first.kill("SIGSTOP");
    startHolder(t, endpointsOf(cluster), resource);
    await until("the second holder acts", () => {
      return Promise.resolve(accepted.at(-1) !== accepted[0]);
    });
    let output = "";
    first.stdout!.on("data", (chunk: Buffer) => (output += chunk.toString()));
    first.kill("SIGCONT");
    await until("the first holder is rejected", () => Promise.resolve(output.includes("409")));
    assert.deepEqual(
      accepted,
      accepted.toSorted((a, b) => a - b),
    );
  }));
