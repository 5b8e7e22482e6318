import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { bytes, MalformedInput, Reader, uint, Writer } from "@quorate/kernel";

import { Sessions } from "./sessions.ts";

function copyOf(sessions: Sessions<number>, capacity: number): Sessions<number> {
  const writer = new Writer();
  sessions.write(writer, uint);
  const copy = new Sessions<number>(capacity);
  copy.read(new Reader(writer.finish()), uint);
  return copy;
}

test("batches of a session are executed in order, each once", () => {
  const sessions = new Sessions<number>(10);
  sessions.open("s", 3);
  assert.deepEqual(sessions.admit("s", 3, 2), { type: "early" });
  assert.deepEqual(sessions.admit("s", 3, 1), { type: "next" });
  sessions.record("s", 1, 0, [7]);
  assert.deepEqual(sessions.admit("s", 3, 1), { type: "repeated", results: [7] });
  assert.deepEqual(sessions.admit("s", 3, 2), { type: "next" });
});

test("a batch of an earlier incarnation or an evicted session is rejected as outdated", () => {
  const sessions = new Sessions<number>(10);
  sessions.open("s", 3);
  for (const incarnation of [2, 4]) assert.equal(sessions.admit("s", incarnation, 1).type, "expired");
  assert.equal(sessions.admit("t", 3, 1).type, "expired");
  assert.deepEqual([sessions.incarnationOf("s"), sessions.incarnationOf("t")], [3, -1]);
});

test("a result is kept until its client has acknowledged it", () => {
  const sessions = new Sessions<number>(10);
  sessions.open("s", 0);
  for (const sequence of [1, 2, 3]) sessions.record("s", sequence, sequence - 2, [sequence]);
  assert.deepEqual(sessions.admit("s", 0, 1), { type: "repeated", results: undefined });
  assert.deepEqual(sessions.admit("s", 0, 2), { type: "repeated", results: [2] });
  sessions.record("s", 4, 99, [4]);
  assert.deepEqual(sessions.admit("s", 0, 4), { type: "repeated", results: undefined });
});

interface Slow {
  name: string;
  incarnation: number;
  done: { readonly sequence: number; readonly result: number; acknowledged: boolean }[];
}

/** A simple model: a list of sessions, the least recently used first. */
class SlowSessions {
  list: Slow[] = [];
  readonly capacity: number;

  constructor(capacity: number) {
    this.capacity = capacity;
  }

  open(name: string, incarnation: number): void {
    this.list = this.list.filter((one) => one.name !== name);
    this.list.push({ name, incarnation, done: [] });
    this.list = this.list.slice(-this.capacity);
  }

  admit(name: string, incarnation: number, sequence: number): unknown {
    const session = this.list.find((one) => one.name === name && one.incarnation === incarnation);
    if (session === undefined) return { type: "expired" };
    const found = session.done.find((one) => one.sequence === sequence);
    if (found !== undefined) {
      return { type: "repeated", results: found.acknowledged ? undefined : [found.result] };
    }
    return { type: session.done.length + 1 === sequence ? "next" : "early" };
  }

  record(name: string, sequence: number, acknowledged: number, result: number): void {
    const session = this.list.find((one) => one.name === name)!;
    session.done.push({ sequence, result, acknowledged: false });
    for (const one of session.done) if (one.sequence <= acknowledged) one.acknowledged = true;
    this.list = [...this.list.filter((one) => one !== session), session];
  }
}

test("sessions behave like a simple list of them, for any batches in any order", async () => {
  const name = fc.constantFrom("p", "q", "r", "s");
  const step = fc.tuple(fc.nat(3), name, fc.nat(2), fc.integer({ min: 1, max: 6 }), fc.nat(7));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), fc.nat(2), (steps, more) => {
      const slow = new SlowSessions(more + 1);
      let sessions = new Sessions<number>(more + 1);
      let results = 0;
      for (const [kind, client, incarnation, sequence, acknowledged] of steps) {
        if (kind === 0) {
          sessions.open(client, incarnation);
          slow.open(client, incarnation);
        } else if (kind === 3) {
          sessions = copyOf(sessions, more + 1);
        } else {
          const check = sessions.admit(client, incarnation, sequence);
          assert.deepEqual(check, slow.admit(client, incarnation, sequence));
          if (check.type !== "next") continue;
          sessions.record(client, sequence, acknowledged, [++results]);
          slow.record(client, sequence, acknowledged, results);
        }
        assert.equal(sessions.size, slow.list.length);
        for (const one of slow.list) assert.equal(sessions.incarnationOf(one.name), one.incarnation);
      }
    }),
    { numRuns: 300 },
  );
});

test("two replicas with the same snapshot evict the same sessions afterwards", () => {
  const sessions = new Sessions<number>(2);
  sessions.open("p", 0);
  sessions.open("q", 0);
  sessions.record("p", 1, 0, [1]);
  const copy = copyOf(sessions, 2);
  for (const one of [sessions, copy]) one.open("r", 0);
  assert.deepEqual([sessions.has("p"), sessions.has("q")], [true, false]);
  assert.deepEqual([copy.has("p"), copy.has("q")], [true, false]);
});

test("a snapshot with too many sessions is rejected", () => {
  const sessions = new Sessions<number>(3);
  for (const name of ["p", "q", "r"]) sessions.open(name, 0);
  assert.throws(() => copyOf(sessions, 2), MalformedInput);
});

test("a truncated snapshot changes nothing", () => {
  const sessions = new Sessions<number>(3);
  sessions.open("p", 5);
  sessions.record("p", 1, 0, [1, 2]);
  const writer = new Writer();
  sessions.write(writer, uint);
  const image = writer.finish();
  const target = new Sessions<number>(3);
  target.open("q", 1);
  for (let length = 0; length < image.length; length++) {
    assert.throws(() => target.read(new Reader(image.slice(0, length)), uint), MalformedInput);
  }
  assert.deepEqual([target.size, target.incarnationOf("q")], [1, 1]);
});

test("a snapshot leaves out results that would make it too large", () => {
  const sessions = new Sessions<Uint8Array>(10);
  for (const name of ["a", "b"]) {
    sessions.open(name, 0);
    sessions.record(name, 1, 0, [new Uint8Array(12 << 20)]);
  }
  const writer = new Writer();
  sessions.write(writer, bytes);
  assert.ok(writer.length < 17 << 20);
  const copy = new Sessions<Uint8Array>(10);
  copy.read(new Reader(writer.view()), bytes);
  const counts = ["a", "b"].map((name) => {
    const check = copy.admit(name, 0, 1);
    return check.type === "repeated" ? check.results?.length : undefined;
  });
  assert.deepEqual(counts, [1, 0]);
});
