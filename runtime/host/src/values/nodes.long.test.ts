/** Nodes with values on their disks. */

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import { Worker } from "node:worker_threads";

import { Shelf } from "@quorate/consensus/conformance";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { readSurvivor, writeMember } from "../founding.ts";
import { Node } from "../node.ts";
import { Channel } from "../thread/channel.ts";
import {
  addShelf,
  KEYS,
  lastWrite,
  type ShelfNode,
  shelfNode,
  write,
} from "./shelf-node.fixture.ts";
import type { ShelfMethods } from "./shelf-thread.fixture.ts";

/** The pages of a value of 50,000 bytes. */
const VALUE_BYTES = 13 * 4096;

async function started(t: TestContext, ...parameters: Parameters<typeof shelfNode>) {
  const member = shelfNode(...parameters);
  atEnd(t, () => member.node.stop({ graceMs: 0 }));
  return { ...member, address: await member.node.start() };
}

function databases(dataDir: string): readonly string[] {
  const directory = path.join(dataDir, "values");
  const names = fs.existsSync(directory) ? fs.readdirSync(directory) : [];
  return names.filter((name) => name.endsWith(".mdb")).map((name) => path.join(directory, name));
}

/** The shelf has the last writes up to `last`. */
async function assertWrites({ group, shelf }: ShelfNode, last: number, keys: number = KEYS) {
  await group.read("linearizable");
  for (let n = last; n >= 0 && n > last - keys; n--) {
    assert.deepEqual(shelf.get(n % keys), write(n, keys));
  }
}

test("a process that is killed at any step between log, values and checkpoint loses and leaks nothing", async (t) => {
  const dataDir = temporaryDirectory(t);
  const program = fileURLToPath(new URL("killed.fixture.js", import.meta.url));
  let [step, acknowledged] = [0, -1];
  for (let isKilled = true; isKilled;) {
    const run = spawnSync(process.execPath, [program, dataDir, `${++step}`], { encoding: "utf8" });
    isKilled = run.signal === "SIGKILL";
    assert.ok(isKilled || run.status === 0, run.stderr);
    acknowledged = Math.max(acknowledged, ...(run.stdout.match(/\d+/g) ?? []).map(Number));
    const member = await started(t, dataDir);
    await member.group.read("linearizable");
    const last = lastWrite(member.shelf);
    assert.ok(last >= acknowledged, `step ${step}`);
    await assertWrites(member, last);
    await member.group.defragment();
    const { usedBytes } = member.shelf.values.sizes();
    assert.equal(Math.floor(usedBytes / VALUE_BYTES), Math.min(last + 1, KEYS), `step ${step}`);
    assert.equal(databases(dataDir).length, 1);
    await member.node.stop();
  }
  assert.ok(step > 20, `only ${step} steps`);
});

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
  for (let n = 0; n < keys; n++) await group.execute(write(n, keys));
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
  assert.throws(() => damaged.shelf.get(7), /is damaged/);
  await until(() => damaged.shelf.values.damage === "" && damaged.group.fault === "");
  await assertWrites(damaged, keys - 1, keys);
  await until("the damaged file is removed", () => !fs.existsSync(file!));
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
  const mount = (options: string) =>
    spawnSync("mount", ["-t", "tmpfs", "-o", options, "none", values]);
  if (mount("size=3m").status !== 0) return t.skip("mounting needs root");
  atEnd(t, () => void spawnSync("umount", ["-l", values]));
  let last = -1;
  while (await first.group.execute(write(last + 1, 250)).then(Number.isInteger, () => false))
    last++;
  assert.match(String(thrown), /no space left to write .*\.mdb/);
  mount("remount,size=200m");
  const resumed = addShelf(first.node);
  await first.node.resume([1]);
  await resumed.group.defragment();
  await assertWrites(resumed, last, 250);
  assert.equal(thrown.length, 1);
});

test("a group in a thread keeps its values through the end of that thread, and frees released ones", async (t) => {
  const dataDir = temporaryDirectory(t);
  const members = new Map([["n1", { host: "127.0.0.1", port: 0 }]]);
  const node = new Node({ name: "n1", members, dataDir, onFatal: assert.ifError });
  for (let run = 0, n = 0; run < 3; run++) {
    const url = new URL("shelf-thread.fixture.js", import.meta.url);
    const worker = new Worker(url, { workerData: dataDir });
    const channel = new Channel({ port: worker, errors: [], onError: assert.ifError });
    const processes = node.hostThread({ channel, onFailure: assert.ifError, onStopped() {} });
    const shelf = channel.far<ShelfMethods>();
    await processes.poll();
    if (run === 0) atEnd(t, () => node.stop());
    await (run === 0 ? node.start() : node.resume([1]));
    if (run > 0) assert.deepEqual(await shelf.call("get", (n - 1) % KEYS), write(n - 1));
    for (let i = 0; i < 20; i++) await shelf.call("put", write(n++));
    await node.groups[0]!.defragment();
    assert.equal(Math.floor(node.groups[0]!.status().values!.usedBytes / VALUE_BYTES), KEYS);
    // A transaction is running when the thread ends.
    for (let i = 0; i < 42; i++) await shelf.call("put", write(n++));
    await worker.terminate();
    channel.close(new Error("ended"));
    processes.close();
    node.suspend([1]);
  }
});

test("a new cluster begins with the values of a stopped node, and a closed group leaves none", async (t) => {
  const [from, dataDir] = [temporaryDirectory(t), temporaryDirectory(t)];
  const former = await started(t, from);
  for (let n = 0; n < 100; n++) await former.group.execute(write(n, 80));
  await former.node.stop();
  const survivor = await readSurvivor(from, () => ({ name: "shelf", machine: new Shelf() }));
  await writeMember({ name: "n1", dataDir, founders: ["n1"], clusterToken: "b" }, survivor.groups);
  await survivor.close();
  assert.ok(fs.statSync(databases(dataDir)[0]!).size > 80 * VALUE_BYTES);
  const member = await started(t, dataDir, { clusterToken: "b" });
  await assertWrites(member, 99, 80);
  await member.node.closeGroup(1);
  await until(() => databases(dataDir).length === 0);
});
