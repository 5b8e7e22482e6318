import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { decode, encode, MalformedInput } from "@quorate/kernel";

import { jsonDocument, list, lww, mapOf, Replica, set } from "./index.ts";
import { json, MAX_NESTING, number, wellFormed } from "./values.ts";

test("JSON values and numbers are decoded exactly", async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), (value) => {
      const normal = json.normal(value as never);
      assert.deepEqual(decode(json.codec, encode(json.codec, normal)), normal);
    }),
  );
  for (const value of [0, -0, 1.5, -(2 ** 51), 2 ** 53, NaN, Infinity, Number.MIN_VALUE]) {
    assert.ok(Object.is(decode(number.codec, encode(number.codec, value)), value), String(value));
  }
});

test("any bytes are decoded to a value or rejected as malformed, and nesting is bounded", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 30, max: 8 }), (bytes) => {
      try {
        decode(json.codec, bytes);
      } catch (error) {
        assert.ok(error instanceof MalformedInput);
      }
    }),
  );
  const deep = new Uint8Array(100_000).fill(5);
  for (let i = 1; i < deep.length; i += 2) deep[i] = 1;
  assert.throws(() => decode(json.codec, deep), MalformedInput);
});

test("an unpaired surrogate becomes U+FFFD, locally and at other replicas", () => {
  assert.equal(wellFormed("a\ud800b\udc00 \ud83d\ude00"), "a\ufffdb\ufffd \ud83d\ude00");
  const type = mapOf(lww.string);
  const [a, b] = [new Replica(type, "a"), new Replica(type, "b")];
  a.mutate((entries) => entries.at("k\ud800").set("v\udc00"), 0);
  b.merge(a.delta());
  assert.deepEqual(a.value, b.value);
  const [c, d] = [new Replica(set.string, "a"), new Replica(set.string, "b")];
  c.mutate((elements) => ["\ud83d\ude00", "\ud83d\ude01", "\ud83d"].forEach((e) => elements.add(e)));
  d.merge(c.encode());
  assert.deepEqual(d.value, c.value);
  assert.deepEqual(d.encode(), c.encode());
});

test("modifying an object after it was set or read does not change the replica", () => {
  const replica = new Replica(lww.json, "a");
  const given = { list: [1] };
  replica.mutate((register) => register.set(given), 0);
  given.list.push(2);
  assert.deepEqual(replica.value, { list: [1] });
  assert.throws(() => (replica.value as typeof given).list.push(3), TypeError);
});

test("other replicas can decode a document of maximum depth, and a deeper one cannot be created", () => {
  const deepest = Array.from({ length: MAX_NESTING - 1 }, (_, i) => `k${i}`);
  const type = list(mapOf(jsonDocument));
  const [a, b] = [new Replica(type, "a"), new Replica(type, "b")];
  a.mutate((documents) => documents.push().at("d").set(deepest, 1), 0);
  b.merge(a.delta());
  assert.deepEqual(b.value, a.value);
  a.mutate((documents) => {
    assert.throws(
      () =>
        documents
          .at(0)
          .at("d")
          .set([...deepest, "more"], 1),
      /nests at most/,
    );
  }, 0);
});
