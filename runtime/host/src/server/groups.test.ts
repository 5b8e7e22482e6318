/** Groups that are added and removed while nodes run. */

import assert from "node:assert/strict";
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { Journal } from "@quorate/consensus/conformance";
import { type Address } from "@quorate/net";

import { Group } from "../core/group/group.ts";
import { Node } from "./node.ts";

const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };
const LOG = { electionMs: 300, heartbeatMs: 50 };

/**
 * Creates a temporary directory for a test.
 * @param stop - Stops the nodes that use the directory. It is called before the directory is removed.
 */
async function directoryFor(t: TestContext, stop: () => Promise<unknown>): Promise<string> {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-groups-"));
  t.after(async () => {
    await stop();
    await rm(directory, { recursive: true });
  });
  return directory;
}

function nodeIn(directory: string, name: string, members: ReadonlyMap<string, Address>): Node {
  return new Node({
    name,
    members,
    dataDir: path.join(directory, name),
    refusalOf: () => undefined,
    onFatal: (error) => assert.fail(String(error)),
  });
}

function host(node: Node, id: number): Group<number> {
  return node.replicate({ id, name: `group ${id}`, machine: new Journal(), log: LOG });
}

function command(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

test("a group is added on some of the running nodes", async (t) => {
  const nodes: Node[] = [];
  const stop = () => Promise.all(nodes.map((node) => node.stop({ graceMs: 1 })));
  const directory = await directoryFor(t, stop);
  const members = new Map(["n1", "n2", "n3"].map((name) => [name, ANY_PORT]));
  nodes.push(...Array.from(members.keys(), (name) => nodeIn(directory, name, members)));
  for (const node of nodes) host(node, 1);
  for (const node of nodes) {
    const { port } = await node.start();
    for (const other of nodes) other.locate(node.name, { peer: port });
  }
  const [first, second] = nodes as [Node, Node];
  const shard = [first, second].map((node) => host(node, 2));
  assert.equal(await shard[0]!.execute(command("a")), 0);
  assert.equal(await shard[1]!.execute(command("b")), 1);
  assert.deepEqual(
    shard[0]!.members.map(({ node }) => node),
    ["n1", "n2", "n3"],
    "it begins with all members, although a majority is enough to run it",
  );
  assert.throws(() => host(first, 2), /exists, or existed before/);
  const [remaining] = first.groups;
  assert.ok(remaining instanceof Group);
  assert.equal(await remaining.execute(command("still here")), 0);
});

test("a restart restores the groups that are added again, and keeps the data of the others", async (t) => {
  let node: Node;
  const directory = await directoryFor(t, () => node.stop());
  const members = new Map([["n1", ANY_PORT]]);
  node = nodeIn(directory, "n1", members);
  const restart = async (...ids: readonly number[]): Promise<Group<number>[]> => {
    await node.stop();
    node = nodeIn(directory, "n1", members);
    const groups = ids.map((id) => host(node, id));
    await node.start();
    return groups;
  };
  await node.start();
  for (const id of [1, 2, 3]) await host(node, id).execute(command(`${id}`));

  const [one] = await restart(1, 3);
  assert.equal(await one!.execute(command("more")), 1);
  // Group 2 still has data on disk, which was not recovered at this start. Starting the group now would make it forget
  // its votes.
  assert.throws(() => host(node, 2), /add groups of an earlier run before the start/);
});

test("quiet groups, and those that are switched off, do not prevent the truncation of the shared log", async (t) => {
  let node: Node | undefined;
  const directory = await directoryFor(t, async () => node?.stop());
  const members = new Map([["n1", ANY_PORT]]);
  const start = async (...ids: readonly number[]): Promise<readonly Group<number>[]> => {
    await node?.stop();
    node = new Node({
      name: "n1",
      members,
      dataDir: path.join(directory, "n1"),
      segmentBytes: 4096,
      refusalOf: () => undefined,
      onFatal: (error) => assert.fail(String(error)),
    });
    const replica = { checkpointBytes: 20_000, keepBytes: 1000 };
    const groups = ids.map((id) => {
      return node!.replicate({ id, name: `group ${id}`, machine: new Journal(), log: LOG, replica });
    });
    await node.start();
    return groups;
  };
  const oldestFile = async (): Promise<string | undefined> => {
    const names = await readdir(path.join(directory, "n1/wal"));
    return names.filter((name) => name.startsWith("segment-")).toSorted()[0];
  };
  const fill = async (group: Group<number>): Promise<void> => {
    for (let i = 0; i < 300; i++) await group.execute(command("x".repeat(1000)));
  };
  const [busy, quiet] = await start(1, 2);
  await quiet!.execute(command("once"));
  const first = await oldestFile();
  await fill(busy!);
  const second = await oldestFile();
  assert.notEqual(second, first, "a quiet group keeps nothing");
  const [alone] = await start(1);
  await fill(alone!);
  assert.notEqual(await oldestFile(), second, "a group that is switched off keeps nothing");
  const [, again] = await start(1, 2);
  assert.equal(await again!.execute(command("twice")), 1);
});

test("a node that is stopped while it starts does not run, and releases its directory", async (t) => {
  const nodes: Node[] = [];
  const directory = await directoryFor(t, () => Promise.all(nodes.map((node) => node.stop())));
  const members = new Map([["n1", ANY_PORT]]);
  nodes.push(nodeIn(directory, "n1", members), nodeIn(directory, "n1", members));
  const [first, second] = nodes as [Node, Node];
  const started = assert.rejects(first.start(), /has stopped/);
  await first.stop();
  await started;
  await second.start();
});

test("records that several groups persist in one turn share one write", async (t) => {
  const stop = () => node.stop({ graceMs: 1 });
  const directory = await directoryFor(t, stop);
  const node = nodeIn(directory, "n1", new Map([["n1", ANY_PORT]]));
  const groups = [1, 2, 3].map((id) => host(node, id));
  await node.start();
  const executeInAll = () => Promise.all(groups.map((group) => group.execute(command("a"))));
  const batches = async (): Promise<number> => {
    const metrics = await node.metrics.registry.metrics();
    return Number(/^quorate_log_syncs_total (\d+)$/m.exec(metrics)?.[1]);
  };
  await executeInAll();
  const before = await batches();
  for (let round = 0; round < 50; round++) await executeInAll();
  // The 50 rounds should take about one disk write each. The bound is loose because the log also writes when it is
  // idle. If the first group wrote separately from the others, there would be at least 100 writes.
  assert.ok((await batches()) - before < 100);
});
