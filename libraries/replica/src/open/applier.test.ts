/** Tests orderings of events that a real cluster produces only rarely. The tests play the part of the replica. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { SnapshotSource } from "@quorate/consensus";

import { Applier } from "./applier.ts";
import { Journal, StoredJournal } from "./members.fixture.ts";
import { memorySpool } from "./spool.ts";

function commit(applier: Applier<Journal>, ...lines: string[]): void {
  for (const line of lines) applier.apply(applier.codec.encode(line));
}

function transfer(source: SnapshotSource, to: Applier<Journal>, isOwn: boolean = false): void {
  const sink = to.receive(isOwn);
  for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece);
  sink.finish?.();
  to.install(sink);
}

test("a snapshot of a machine that is ahead of its log makes its receiver skip the commands in between", async () => {
  const ahead = new Applier<Journal>(new StoredJournal(["1", "2", "3"]), memorySpool);
  await ahead.drained();
  const receiver = new Applier(new Journal(), memorySpool);
  commit(ahead, "1");
  const snapshot = ahead.snapshot();
  await ahead.drained();
  transfer(snapshot, receiver);
  commit(receiver, "2", "3", "4");
  await receiver.drained();
  assert.deepEqual([receiver.machine.lines, receiver.machine.positions], [["1", "2", "3", "4"], [4]]);
});

test("of two snapshots that wait for a slow machine only the later is restored, and a result in between is reported as lost", async () => {
  const [sender, slow] = [new Applier(new Journal(), memorySpool), new Applier(new Journal(), memorySpool)];
  commit(sender, "1");
  const first = sender.snapshot();
  commit(sender, "2", "3");
  const second = sender.snapshot();
  await sender.drained();
  transfer(first, slow);
  commit(slow, "2");
  const result = new Promise((resolve, reject) => assert.ok(slow.claim(2, { resolve, reject })));
  transfer(second, slow);
  assert.ok(!slow.claim(3, { resolve() {}, reject() {} }));
  commit(slow, "4");
  await assert.rejects(result, { outcome: "unknown" });
  await slow.drained();
  assert.deepEqual([slow.machine.lines, slow.machine.restores], [["1", "2", "3", "4"], 1]);
});

test("a long queue makes the applier busy, and a synchronous machine leaves turns to the event loop", async () => {
  let [turns, applied] = [0, 0];
  const apply = (): void => {
    for (const endMs = performance.now() + 1; performance.now() < endMs;);
    applied++;
  };
  const applier = new Applier({ apply, snapshot: () => [], restore() {} }, memorySpool);
  for (let i = 0; i < 50; i++) applier.apply(applier.codec.encode("x".repeat(30_000)));
  assert.deepEqual([applier.isBusy, applied], [true, 0]);
  const count = (): unknown => applied < 50 && ++turns && setImmediate(count);
  count();
  await applier.drained();
  assert.deepEqual([applier.isBusy, applied, turns >= 5], [false, 50, true]);
});

test("a snapshot that fails halfway is never ready, and the failure names its cause", async () => {
  const machine = new Journal();
  machine.snapshot = function* () {
    yield Uint8Array.of(1);
    throw new Error("cannot read");
  };
  const applier = new Applier(machine, memorySpool);
  const snapshot = applier.snapshot();
  await assert.rejects(applier.drained(), /in a snapshot: cannot read/);
  assert.equal(snapshot.isReady, false);
});

test("a machine that is ahead of its log gives no digest until the log has caught up", async () => {
  const applier = new Applier<Journal>(Object.assign(new StoredJournal(["1", "2"]), { digest: () => 7 }), memorySpool);
  await applier.drained();
  const digests = ["1", "2"].map((line) => (commit(applier, line), applier.beginDigest()!));
  await applier.drained();
  assert.deepEqual(
    digests.map(({ value }) => typeof value),
    ["undefined", "number"],
  );
});

test("apply gets the version that was in force for its command", async () => {
  const versions: number[] = [];
  const apply = (_line: string, _position: number, version: number) => versions.push(version);
  const applier = new Applier({ version: 2, apply, snapshot: () => [], restore() {} }, memorySpool);
  for (const version of [1, 2])
    applier.apply(applier.codec.encode("x"), { index: version, timeMs: 0, term: 1, version });
  await applier.drained();
  assert.deepEqual(versions, [1, 2]);
});

test("another member's snapshot replaces a stored state that has a later position", async () => {
  const sender = new Applier(new Journal(), memorySpool);
  const receiver = new Applier<Journal>(new StoredJournal(["foreign", "lines"]), memorySpool);
  commit(sender, "1");
  const snapshot = sender.snapshot();
  await Promise.all([snapshot.ready, receiver.drained()]);
  transfer(snapshot, receiver);
  await receiver.drained();
  assert.deepEqual(receiver.machine.lines, ["1"]);
});

test("a machine at position 0 restores its own checkpoint, and only another member's needs a new one", async () => {
  const founder = new Applier(new Journal(), memorySpool);
  founder.machine.lines.push("initial");
  for (const isOwn of [true, false]) {
    const receiver = new Applier<Journal>(Object.assign(new Journal(), { position: () => 0 }), memorySpool);
    assert.equal(receiver.wantsCheckpoint, true, "a machine without a checkpoint may hold data that is in no log");
    const snapshot = founder.snapshot();
    await Promise.all([snapshot.ready, receiver.drained()]);
    transfer(snapshot, receiver, isOwn);
    await receiver.drained();
    assert.deepEqual([receiver.machine.lines, receiver.wantsCheckpoint], [["initial"], !isOwn]);
  }
});
