import assert from "node:assert/strict";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { Worker } from "node:worker_threads";

import type { EngineName } from "@quorate/consensus";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { Node } from "../node.ts";
import { Channel } from "./channel.ts";
import type { SleeperMethods, SleeperPlan } from "./sleeper.fixture.ts";

const ELECTION_MS = 1500;

/** Starts a thread with a group on the node. */
async function startThread(t: TestContext, node: Node, engine: EngineName) {
  const log = { electionMs: ELECTION_MS, heartbeatMs: 100 };
  const workerData: SleeperPlan = { name: node.name, dataDir: temporaryDirectory(t), engine, log };
  const worker = new Worker(new URL("sleeper.fixture.js", import.meta.url), { workerData });
  const channel = new Channel({ port: worker, errors: [], onError: assert.ifError });
  const processes = node.hostThread({ channel, onFailure: assert.ifError, onStopped: () => {} });
  atEnd(t, async () => {
    processes.close();
    await worker.terminate();
    channel.close(new Error("the thread has ended"));
  });
  await processes.poll();
  return (ms: number) => channel.remote<SleeperMethods>().call("sleep", ms);
}

async function start(t: TestContext, names: string[], engine: EngineName) {
  const directory = temporaryDirectory(t);
  const members = new Map(names.map((name) => [name, { host: "127.0.0.1", port: 0 }]));
  const nodes = names.map((name) => {
    return new Node({ name, members, dataDir: path.join(directory, name), onFatal: assert.ifError });
  });
  const [sleep] = await Promise.all(nodes.map((node) => startThread(t, node, engine)));
  for (const node of nodes) {
    atEnd(t, () => node.stop({ graceMs: 0 }));
    const { port } = await node.start();
    for (const other of nodes) other.locate(node.name, { peer: port });
  }
  await until(() => nodes.every(({ groups }) => groups[0]!.status().leader !== undefined));
  return { nodes, sleep: sleep! };
}

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`on ${engine}, a command that blocks the thread of each member causes no election`, async (t) => {
    const { nodes, sleep } = await start(t, ["n1", "n2", "n3"], engine);
    const terms = async (): Promise<readonly number[]> => {
      await sleep(0);
      // Make some reads, so that the leader's latest urgent messages are read responses. While the worker is busy, the
      // main thread must repeat the last real heartbeat and not these.
      await Promise.all(nodes.map(({ groups }) => groups[0]!.read("linearizable", 60_000)));
      return nodes.map(({ groups }) => groups[0]!.status().term);
    };
    const before = await terms();
    await sleep(2.5 * ELECTION_MS);
    assert.deepEqual(await terms(), before);
  });
}

test("another thread resumes a group from its checkpoint and the records after it", async (t) => {
  const { nodes, sleep } = await start(t, ["n1"], "raft");
  const [node] = nodes as [Node];
  await sleep(0);
  await node.groups[0]!.checkpoint();
  await until(() => node.metrics.log!.checkpoints === 1);
  await sleep(0);
  node.suspend([1]);
  await assert.rejects(node.groups[0]!.read("local"), /stopped/);
  const sleepAgain = await startThread(t, node, "raft");
  await node.resume([1]);
  assert.equal(await sleepAgain(0), 2);
});
