import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { decode, encode, MalformedInput, Random } from "@quorate/kernel";

import { ClockError } from "./errors.ts";
import { IntervalStamp, MAX_DEPTH } from "./interval-tree.ts";
import { intervalCodec, intervalFromJSON } from "./interval-tree-codec.ts";

test("the example in the paper's figure gives the paper's stamps (§4)", () => {
  const [a, b] = IntervalStamp.seed.fork();
  const [a1, c] = a.event().fork();
  const a2 = a1.event();
  assert.deepEqual(a2.toJSON(), [
    [[1, 0], 0],
    [0, [1, 1, 0], 0],
  ]);
  const joined = b.event().event().join(c);
  assert.deepEqual(joined.toJSON(), [
    [[0, 1], 1],
    [1, 0, 1],
  ]);
  const [d, e] = joined.fork();
  assert.deepEqual(
    [d.identity, e.identity],
    [
      [[0, 1], 0],
      [0, 1],
    ],
  );
  const last = a2.join(d);
  assert.deepEqual(last.toJSON(), [
    [1, 0],
    [1, [0, 1, 0], 1],
  ]);
  assert.deepEqual(last.event().toJSON(), [[1, 0], 2]);
});

test("a fork followed by a join gives the original stamp", () => {
  const stamp = IntervalStamp.seed.event();
  const [left, right] = stamp.fork();
  assert.deepEqual(left.join(right), stamp);
});

test("stamps with overlapping identities cannot be joined", () => {
  const [left, right] = IntervalStamp.seed.fork();
  assert.throws(() => left.join(left), { code: "overlap" });
  assert.throws(() => IntervalStamp.seed.join(right), { code: "overlap" });
  const [once] = left.fork();
  assert.throws(() => once.join(left), { code: "overlap" });
});

test("a stamp without identity can be compared and joined, but has no events", () => {
  const anonymous = IntervalStamp.seed.event().peek();
  assert.throws(() => anonymous.event(), { code: "anonymous" });
  assert.equal(IntervalStamp.seed.compare(anonymous), "before");
});

test("stamps stay small after ten thousand rounds of fork, event and join", () => {
  const random = new Random(1);
  const stamps = [IntervalStamp.seed];
  let largest = 0;
  for (let i = 0; i < 10_000; i++) {
    const at = random.below(stamps.length);
    if (stamps.length < 4) {
      const [mine, theirs] = stamps[at]!.fork();
      stamps[at] = mine;
      stamps.push(theirs);
    } else {
      const [other] = stamps.splice(at, 1);
      const to = random.below(stamps.length);
      stamps[to] = stamps[to]!.join(other!);
    }
    const acting = random.below(stamps.length);
    stamps[acting] = stamps[acting]!.event();
    largest = Math.max(largest, encode(intervalCodec, stamps[acting]).length);
  }
  assert.ok(largest < 200, `largest stamp has ${largest} bytes`);
});

const stamps = fc.array(fc.tuple(fc.nat(2), fc.nat()), { maxLength: 30 }).map((script) => {
  const held = [IntervalStamp.seed];
  for (const [kind, pick] of script) {
    const at = pick % held.length;
    if (kind === 0) held[at] = held[at]!.event();
    else if (kind === 1) held.splice(at, 1, ...held[at]!.fork());
    else held[at] = held[at]!.join(held[(at + 1) % held.length]!.peek());
  }
  return held.at(-1)!;
});

test("stamps are decoded to themselves from binary and JSON", async () => {
  await fc.assert(
    fc.property(stamps, (stamp) => {
      assert.deepEqual(decode(intervalCodec, encode(intervalCodec, stamp)), stamp);
      const json: unknown = JSON.parse(JSON.stringify(stamp));
      assert.deepEqual(intervalFromJSON(json), stamp);
    }),
  );
});

test("arbitrary bytes are decoded to a stamp in normal form, or rejected as malformed", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 16, max: 4 }), (bytes) => {
      try {
        assert.deepEqual(encode(intervalCodec, decode(intervalCodec, bytes)), bytes);
      } catch (error) {
        assert.ok(error instanceof MalformedInput);
      }
    }),
    { numRuns: 1_000 },
  );
});

test("trees that would overflow the stack are rejected", () => {
  const deep = new Uint8Array(100_000).fill(2);
  assert.throws(() => decode(intervalCodec, deep), MalformedInput);
  let json: unknown = 0;
  for (let i = 0; i <= MAX_DEPTH; i++) json = [1, json];
  assert.throws(() => intervalFromJSON([json, 0]), ClockError);
});

test("the deepest stamps that forks can make are read again, and one more fork is refused", () => {
  let kept = IntervalStamp.seed;
  for (let forks = 0; forks < MAX_DEPTH; forks++) {
    const [mine, theirs] = kept.fork();
    kept = mine.join(theirs.event().peek());
  }
  kept = kept.event().event();
  assert.equal(kept.join(kept.event().peek()).compare(kept), "after");
  const json = JSON.stringify(kept);
  assert.equal(JSON.stringify(intervalFromJSON(JSON.parse(json))), json);
  assert.equal(JSON.stringify(decode(intervalCodec, encode(intervalCodec, kept))), json);
  assert.throws(() => kept.fork(), { code: "overflow", message: /fork the stamps of other participants/ });
});

test("invalid JSON is rejected", () => {
  for (const wrong of [null, [1], [2, 0], [1, -1], [1, [1, 2]], [[1], 0], [1, "0"]]) {
    assert.throws(() => intervalFromJSON(wrong), ClockError);
  }
});
