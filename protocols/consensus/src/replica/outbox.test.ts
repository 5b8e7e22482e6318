import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { decode } from "@quorate/kernel";

import { batchCodec, WITHDRAWN } from "./batch.ts";
import { Outbox, type OwnBatch } from "./outbox.ts";

const BIG = 1 << 30;

function add(outbox: Outbox, id: number, size: number = 1, batchBytes: number = BIG): boolean {
  const item = { session: "", sequence: 0, command: new Uint8Array(size).fill(id) };
  return outbox.add(id, item, 100 + id, batchBytes);
}

/** An outbox with `count` batches of one command each. */
function filled(count: number): Outbox {
  const outbox = new Outbox();
  outbox.incarnation = 3;
  for (let id = 1; id <= count; id++) {
    add(outbox, id);
    outbox.close("a");
  }
  return outbox;
}

function drain(outbox: Outbox, windowBytes: number = BIG): readonly number[] {
  const sent: number[] = [];
  for (;;) {
    const batch = outbox.nextToSend(windowBytes);
    if (batch === undefined) return sent;
    sent.push(batch.sequence);
  }
}

test("the commands of a turn are one batch, with the latest of their times", () => {
  const outbox = new Outbox();
  outbox.incarnation = 3;
  add(outbox, 1);
  add(outbox, 2);
  outbox.close("a");
  const batch = outbox.nextToSend(BIG)!;
  assert.deepEqual(batch.ids, [1, 2]);
  const { client, incarnation, sequence, acknowledged, timeMs, items } = decode(batchCodec, batch.data);
  assert.deepEqual([client, incarnation, sequence, acknowledged, timeMs], ["a", 3, 1, 0, 102]);
  assert.equal(items.length, 2);
  outbox.close("a");
  assert.equal(outbox.nextToSend(BIG), undefined, "a turn without commands is no batch");
});

test("adding a command reports when the batch is large enough", () => {
  const outbox = new Outbox();
  assert.equal(add(outbox, 1, 10, 40), false);
  assert.equal(add(outbox, 2, 20, 40), true);
});

test("batches are sent in order within the window, and at least one is always sent", () => {
  const outbox = filled(4);
  const { length } = outbox.unsettled()[0]!.data;
  assert.deepEqual(drain(outbox, 1), [1]);
  assert.deepEqual(drain(outbox, 2 * length), [2]);
  outbox.settle(1);
  assert.deepEqual(drain(outbox, 2 * length), [3]);
  outbox.settle(2);
  outbox.settle(3);
  assert.deepEqual(drain(outbox, 2 * length), [4]);
});

test("a new leader is sent all batches that were not applied, from the oldest on", () => {
  const outbox = filled(4);
  drain(outbox);
  outbox.settle(1);
  outbox.rewind();
  assert.deepEqual(drain(outbox), [2, 3, 4]);
});

test("a withdrawn command is replaced when its batch is sent, and the others keep their places", () => {
  const outbox = new Outbox();
  for (const id of [1, 2, 3]) add(outbox, id, 100);
  outbox.close("a");
  const first = outbox.nextToSend(BIG)!;
  outbox.withdraw(2);
  outbox.rewind();
  const second = outbox.nextToSend(BIG)!;
  assert.deepEqual([second.sequence, second.ids], [first.sequence, first.ids]);
  const [before, after] = [decode(batchCodec, first.data), decode(batchCodec, second.data)];
  assert.deepEqual(after, { ...before, items: [before.items[0], WITHDRAWN, before.items[2]] });
  assert.equal(outbox.bytes, second.data.length);
  outbox.settle(1);
  assert.equal(outbox.bytes, 0);
});

test("a gap is handled once, even if several later batches report it", () => {
  const outbox = filled(4);
  drain(outbox);
  outbox.reportGap();
  assert.deepEqual(drain(outbox), [1, 2, 3, 4]);
  outbox.reportGap();
  outbox.reportGap();
  assert.deepEqual(drain(outbox), []);
  outbox.settle(1);
  outbox.reportGap();
  assert.deepEqual(drain(outbox), [2, 3, 4], "a new gap is handled");
});

test("stuck batches are sent again once, when the leader reports a loss", () => {
  const outbox = filled(2);
  const checks: unknown[] = [];
  const ctx = { self: "a", sendEagerly: (_: string, message: unknown) => checks.push(message) };
  drain(outbox);
  outbox.settle(1);
  outbox.checkIfStuck(ctx, "b");
  assert.equal(checks.length, 0);
  outbox.checkIfStuck(ctx, "b");
  outbox.checkIfStuck(ctx, "b");
  const { incarnation } = outbox;
  assert.deepEqual(checks[1], { type: "forwarded", incarnation, round: 2, sequence: 2 });
  assert.deepEqual(drain(outbox), []);
  outbox.reportLoss(1);
  assert.deepEqual(drain(outbox), [2]);
  outbox.reportLoss(2);
  assert.deepEqual(drain(outbox), []);
});

test("a batch is settled once, and its requests are returned", () => {
  const outbox = filled(2);
  assert.deepEqual(outbox.settle(1)?.ids, [1]);
  assert.equal(outbox.settle(1), undefined);
  assert.deepEqual(
    outbox.unsettled().map(({ sequence }) => sequence),
    [2],
  );
});

test("a batch that was applied before it was sent is not sent", () => {
  const outbox = filled(3);
  outbox.settle(1);
  outbox.settle(2);
  assert.deepEqual(drain(outbox), [3]);
});

test("a batch acknowledges the last batch that was applied when it was closed", () => {
  const outbox = filled(1);
  outbox.settle(1);
  add(outbox, 2);
  outbox.close("a");
  assert.equal(decode(batchCodec, outbox.nextToSend(BIG)!.data).acknowledged, 1);
});

test("after any operations, batches are sent in order, the window is respected, and byte counts are correct", async () => {
  const step = fc.tuple(fc.nat(5), fc.nat(40));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), fc.integer({ min: 1, max: 300 }), (steps, w) => {
      const outbox = new Outbox();
      let ids = 0;
      let applied = 0;
      let inflight: OwnBatch[] = [];
      for (const [kind, size] of steps) {
        if (kind <= 1) {
          add(outbox, ++ids % 256, size);
          outbox.close("a");
        } else if (kind === 2) {
          const batch = outbox.nextToSend(w);
          if (batch === undefined) continue;
          assert.equal(batch.sequence, (inflight.at(-1)?.sequence ?? applied) + 1, "in order");
          inflight.push(batch);
          const bytes = inflight.reduce((sum, { data }) => sum + data.length, 0);
          assert.ok(bytes <= w || inflight.length === 1, "within the window");
        } else if (kind === 3) {
          const first = outbox.unsettled()[0];
          if (first === undefined) continue;
          outbox.settle(first.sequence);
          inflight = inflight.filter(({ sequence }) => sequence !== first.sequence);
          applied = first.sequence;
        } else {
          outbox.rewind();
          inflight = [];
        }
        const bytes = outbox.unsettled().reduce((sum, { data }) => sum + data.length, 0);
        assert.equal(outbox.bytes, bytes);
        const refusal = outbox.refusalOf(new Uint8Array(1), { commandBytes: 1, queuedBytes: 0 });
        assert.equal(refusal, bytes === 0 ? undefined : "overloaded");
      }
    }),
    { numRuns: 300 },
  );
});

test("an ordered command is withdrawn only if it has never been sent", () => {
  const outbox = new Outbox();
  for (const id of [1, 2, 3]) {
    outbox.add(id, { session: "", sequence: 0, command: Uint8Array.of(id) }, 0, Infinity);
    outbox.close("n1");
  }
  const original = outbox.unsettled();
  for (let sent = 0; sent < 2; sent++) outbox.nextToSend(Infinity);
  outbox.rewind();
  for (const id of [1, 2, 3]) outbox.withdraw(id, true);
  assert.deepEqual(
    original.map((batch) => outbox.nextToSend(Infinity) === batch),
    [true, true, false],
  );
});
