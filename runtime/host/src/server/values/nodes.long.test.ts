/** Nodes with values on their disks. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Worker } from "node:worker_threads";

import { BlobMap } from "@quorate/consensus/conformance";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { readSurvivor, writeMember } from "../stopped-node.ts";
import { Node } from "../node.ts";
import { Channel } from "../thread/channel.ts";
import { endThread } from "../thread/end-thread.ts";
import { addBlobMap, assertWrites, databases, KEYS, started, VALUE_BYTES, write } from "./blob-map-node.fixture.ts";
import type { BlobMapMethods } from "./blob-map-thread.fixture.ts";

test("a member gets values from the others when it has fallen behind, and when one of its own is damaged", async (t) => {
  const [directory, names, keys] = [temporaryDirectory(t), ["n1", "n2", "n3"], 200];
  const members: Awaited<ReturnType<typeof started>>[] = [];
  const start = async (index: number) => {
    const name = names[index]!;
    members[index] = await started(t, path.join(directory, name), { name }, names);
    for (const { node } of members) {
      for (const other of members) node.locate(other.node.name, { peer: other.address.port });
    }
    return members[index];
  };
  const { group, node } = await start(0);
  await start(1);
  const first = await start(2);
  await first.group.read("linearizable");
  await first.node.stop();
  for (let n = 0; n < keys; n += 5) {
    await Promise.all([0, 1, 2, 3, 4].map((i) => group.execute(write(n + i, keys))));
  }
  assert.ok(node.metrics.log!.checkpoints > 1);
  assert.ok(node.metrics.log!.checkpointBytes < (keys * VALUE_BYTES) / 2);

  const late = await start(2);
  await assertWrites(late, keys - 1, keys);
  assert.ok(late.node.metrics.log!.bytes < 20 * VALUE_BYTES, "values do not pass through its log");
  await late.group.defragment();
  await late.node.stop();

  const [file] = databases(path.join(directory, "n3"));
  const bytes = fs.readFileSync(file!);
  bytes.write("W", bytes.indexOf("write 7;"));
  fs.writeFileSync(file!, bytes);
  const damaged = await start(2);
  await damaged.group.read("linearizable");
  assert.throws(() => damaged.blobs.get(7), /is damaged/);
  await until(() => damaged.blobs.values.lost.all.size === 0);
  await assertWrites(damaged, keys - 1, keys);
  await until("the value is repaired in its file", () => fs.readFileSync(file!).includes(Buffer.from(write(7, keys))));
});

test("a full disk stops the group, which has all acknowledged values when there is space again", async (t) => {
  const dataDir = temporaryDirectory(t);
  const thrown: unknown[] = [];
  const onThrown = (id: number, error: unknown): boolean => {
    first.node.suspend([id]);
    return thrown.push(error) > 0;
  };
  const first = await started(t, dataDir, { onThrown });
  const values = path.join(dataDir, "values");
  fs.mkdirSync(values);
  const mount = (options: string) => spawnSync("mount", ["-t", "tmpfs", "-o", options, "none", values]);
  if (mount("size=3m").status !== 0) return t.skip("mounting needs root");
  atEnd(t, () => void spawnSync("umount", ["-l", values]));
  let last = -1;
  while (await first.group.execute(write(last + 1, 250)).then(Number.isInteger, () => false)) last++;
  assert.match(String(thrown), /no space left to write .*\.mdb/);
  mount("remount,size=200m");
  const resumed = addBlobMap(first.node);
  await first.node.resume([1]);
  await resumed.group.defragment();
  await assertWrites(resumed, last, 250);
  assert.equal(thrown.length, 1);
});

test("a group in a thread keeps its values when that thread ends, and frees released ones", async (t) => {
  const dataDir = temporaryDirectory(t);
  const members = new Map([["n1", { host: "127.0.0.1", port: 0 }]]);
  const node = new Node({ name: "n1", members, dataDir, onFatal: assert.ifError });
  for (let run = 0, n = 0; run < 3; run++) {
    const url = new URL("blob-map-thread.fixture.js", import.meta.url);
    const worker = new Worker(url, { workerData: dataDir });
    const channel = new Channel({ port: worker, errors: [], onError: assert.ifError });
    const processes = node.hostThread({ channel, onFailure: assert.ifError, onStopped() {} });
    const blobs = channel.remote<BlobMapMethods>();
    await processes.poll();
    if (run === 0) atEnd(t, () => node.stop());
    await (run === 0 ? node.start() : node.resume([1]));
    if (run > 0) assert.deepEqual(await blobs.call("get", (n - 1) % KEYS), write(n - 1));
    for (let i = 0; i < 20; i++) await blobs.call("put", write(n++));
    await node.groups[0]!.defragment();
    assert.equal(Math.floor(node.groups[0]!.status().values!.usedBytes / VALUE_BYTES), KEYS);
    // A transaction is running when the thread ends.
    for (let i = 0; i < 42; i++) await blobs.call("put", write(n++));
    await endThread(worker, (gate) => channel.pause(gate));
    channel.close(new Error("ended"));
    processes.close();
    node.suspend([1]);
  }
});

test("a new cluster begins with the values of a stopped node", async (t) => {
  const [from, dataDir] = [temporaryDirectory(t), temporaryDirectory(t)];
  const former = await started(t, from);
  for (let n = 0; n < 100; n++) await former.group.execute(write(n, 80));
  await former.node.stop();
  const survivor = await readSurvivor(from, () => ({ name: "blobs", machine: new BlobMap() }));
  await writeMember(
    { name: "n1", dataDir, founders: ["n1"], clusterToken: "b", origin: { state: "first", replaces: [] } },
    survivor.groups,
  );
  await survivor.close();
  assert.ok(fs.statSync(databases(dataDir)[0]!).size > 80 * VALUE_BYTES);
  const member = await started(t, dataDir, { clusterToken: "b" });
  await assertWrites(member, 99, 80);
});

test("no cluster begins with a node that has lost values, and the error names the remedy", async (t) => {
  const from = temporaryDirectory(t);
  const former = await started(t, from);
  for (let n = 0; n < KEYS; n++) await former.group.execute(write(n));
  await former.group.defragment();
  await former.node.stop();
  const read = () => readSurvivor(from, () => ({ name: "blobs", machine: new BlobMap() }));
  const refusal = { name: "HostError", message: /^blobs cannot be recovered .* key \d is damaged: .* --omit-damaged$/ };

  const [file] = databases(from);
  const bytes = fs.readFileSync(file!);
  bytes.write("W", bytes.indexOf("write 1;"));
  fs.writeFileSync(file!, bytes);
  await assert.rejects(read(), refusal);

  fs.rmSync(file!);
  await assert.rejects(read(), refusal);
  await assert.rejects(read(), refusal, "the directory is not locked any more");
});

/**
 * A state machine that starts a command without reading its values first, so it only notices damage that was found
 * earlier. etcd's store does the same for most of a large range.
 */
class HastyBlobMap extends BlobMap {
  override checkCommand(command: Uint8Array): void {
    if (this.values.lost.all.size > 0) super.checkCommand(command);
  }
}

test("a recovery that omits damaged values skips and names the command in the log that needs one", async (t) => {
  const from = temporaryDirectory(t);
  const former = await started(t, from);
  for (let n = 0; n < KEYS; n++) await former.group.execute(write(n));
  await former.group.defragment();
  for (const n of [KEYS + 1, KEYS + 2]) await former.group.execute(write(n));
  await former.node.stop();
  const [file] = databases(from);
  const bytes = fs.readFileSync(file!);
  bytes.write("W", bytes.indexOf("write 1;"));
  fs.writeFileSync(file!, bytes);

  const machine = new HastyBlobMap();
  const kindOf = () => ({ name: "blobs", machine });
  const survivor = await readSurvivor(from, kindOf, { omitsDamaged: true });
  atEnd(t, survivor.close);
  const { omitted } = survivor.groups[0]!;
  assert.match(omitted.join("; "), /^a command in entry \d+, which needs key 1; key 1$/);
  assert.deepEqual(machine.get(2), write(KEYS + 2));
});
