/** Dotted version vector sets, compared with causal histories of writes. */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { decode, encode, MalformedInput, uint } from "@quorate/kernel";

import { DottedSet, dottedSetCodec } from "./dotted-set.ts";
import { VersionVector } from "./version-vector.ts";

const RUNS = Number(process.env["QUORATE_SEEDS"] ?? 150);
const SERVERS = ["r", "s", "t"];
const setCodec = dottedSetCodec(uint);

/** A server's state in the reference model. It maps each known write to the writes that its client had read. */
type Known = ReadonlyMap<number, ReadonlySet<number>>;

function maximal(known: Known): readonly number[] {
  const overwritten = new Set([...known].flatMap(([value, read]) => [...read].filter((one) => one !== value)));
  return [...known.keys()].filter((value) => !overwritten.has(value)).toSorted((a, b) => a - b);
}

const action = fc.oneof(
  fc.record({ type: fc.constant("read" as const), client: fc.nat(2), server: fc.nat(2) }),
  fc.record({ type: fc.constant("write" as const), client: fc.nat(2), server: fc.nat(2) }),
  fc.record({ type: fc.constant("sync" as const), server: fc.nat(2), other: fc.nat(2) }),
);

test("the siblings are the writes that no known write has overwritten", async () => {
  await fc.assert(
    fc.property(fc.array(action, { maxLength: 50 }), (script) => {
      const sets = SERVERS.map(() => new DottedSet<number>());
      const known: Known[] = SERVERS.map(() => new Map());
      const clients = [0, 1, 2].map(() => ({
        set: VersionVector.empty,
        history: new Set<number>() as ReadonlySet<number>,
      }));
      for (const [value, step] of script.entries()) {
        const at = step.server;
        if (step.type === "sync") {
          sets[at] = sets[at]!.sync(sets[step.other]!);
          known[at] = new Map([...known[at]!, ...known[step.other]!]);
        } else if (step.type === "read") {
          clients[step.client] = {
            set: sets[at]!.context,
            history: new Set([...known[at]!].flatMap(([, read]) => Array.from(read))),
          };
        } else {
          const client = clients[step.client]!;
          sets[at] = sets[at]!.write(client.set, SERVERS[at]!, value);
          known[at] = new Map([...known[at]!, [value, new Set([...client.history, value])]]);
        }
        const expected = maximal(known[at]!);
        assert.deepEqual(
          sets[at]!.values.toSorted((a, b) => a - b),
          expected,
        );
      }
    }),
    { numRuns: RUNS },
  );
});

/** Generates the dotted sets that result from random writes and merges. */
const sets = fc.array(action, { maxLength: 30 }).map((script) => {
  const held = SERVERS.map(() => new DottedSet<number>());
  const contexts = [0, 1, 2].map(() => VersionVector.empty);
  for (const [value, step] of script.entries()) {
    const at = step.server;
    if (step.type === "sync") held[at] = held[at]!.sync(held[step.other]!);
    else if (step.type === "read") contexts[step.client] = held[at]!.context;
    else held[at] = held[at]!.write(contexts[step.client]!, SERVERS[at]!, value);
  }
  return held;
});

test("sync is commutative, associative and idempotent", async () => {
  await fc.assert(
    fc.property(sets, ([a, b, c]) => {
      assert.deepEqual(a!.sync(b!), b!.sync(a!));
      assert.deepEqual(a!.sync(b!).sync(c!), a!.sync(b!.sync(c!)));
      assert.deepEqual(a!.sync(a!), a);
    }),
  );
});

test("a hundred clients that read before they write leave one sibling", () => {
  let set = new DottedSet<number>();
  for (let round = 1; round <= 100; round++) {
    const { context } = set;
    set = set.write(context, "r", round).write(context, "r", -round);
    assert.equal(set.values.length, 2, "two writers at a time leave two siblings, not more each round");
  }
  assert.equal(set.entries.length, 1);
});

test("an acknowledged context does not include a sibling that the writer has not read", () => {
  const set = new DottedSet<number>().write(VersionVector.empty, "r", 1);
  const raced = set.write(VersionVector.empty, "r", 2);
  const context = raced.acknowledge(VersionVector.empty, "r");
  assert.deepEqual(
    raced.write(context, "r", 3).values.toSorted((a, b) => a - b),
    [1, 2, 3],
  );
  const alone = set.acknowledge(VersionVector.empty, "r");
  assert.deepEqual(set.write(alone, "r", 3).values, [3]);
});

test("a deletion with a context keeps writes that are not in it", () => {
  const set = new DottedSet<number>().write(VersionVector.empty, "r", 1);
  const later = set.write(VersionVector.empty, "s", 2);
  assert.deepEqual(later.discard(set.context).values, [2]);
  const gone = later.discard(later.context);
  assert.deepEqual(gone.sync(set).values, [], "deleted values do not return");
});

test("reconcile replaces all siblings by one value, and greatest leaves the set unchanged", () => {
  const a = new DottedSet<number>().write(VersionVector.empty, "r", 1);
  const b = new DottedSet<number>().write(VersionVector.empty, "s", 5);
  const both = a.sync(b);
  const one = both.reconcile("r", (values) => Math.max(...values));
  assert.deepEqual(one.values, [5]);
  assert.deepEqual(both.sync(one).values, [5]);
  assert.equal(
    both.greatest((x, y) => x - y),
    5,
  );
  assert.equal(
    a.reconcile("r", () => 9),
    a,
  );
});

test("pruning removes the empty entries that have not changed for longest, and old siblings may then look new", () => {
  let set = new DottedSet<number>();
  for (const server of ["a", "b", "c"]) set = set.write(set.context, server, 1);
  const stale = set;
  set = set.write(set.context, "d", 2);
  const pruned = set.prune(2);
  assert.deepEqual(
    pruned.entries.map(({ actor }) => actor),
    ["c", "d"],
  );
  assert.deepEqual(pruned.sync(stale).values, [2], "an entry in the context covers its values");
  const forgotten = set.prune(1);
  assert.deepEqual(
    forgotten.sync(stale).values.toSorted((a, b) => a - b),
    [1, 2],
    "a removed entry does not",
  );
});

test("sets are decoded to themselves, and invalid bytes are rejected", async () => {
  await fc.assert(
    fc.property(sets, (held) => {
      for (const set of held) {
        assert.deepEqual(decode(setCodec, encode(setCodec, set)).entries, set.entries);
      }
    }),
  );
  const entry = { actor: "r", counter: 1, values: [1, 2], changed: 1 };
  assert.throws(() => decode(setCodec, encode(setCodec, new DottedSet([entry]))), MalformedInput);
});

test("a write without an actor's name is refused, because the set could not be read again", () => {
  const empty = new DottedSet<string>();
  assert.throws(() => empty.write(empty.context, "", "milk"), /non-empty string/);
});
