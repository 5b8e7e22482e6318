import assert from "node:assert/strict";
import { test } from "node:test";

import { bool, bytes, int64, nested, oneof, repeated } from "./fields.ts";
import { JsonParts } from "./json-parts.ts";
import { type JsonNames, toJson } from "./json.ts";
import { message } from "./message.ts";

const pair = message("demo.Pair", { keyBytes: bytes(1), size: int64(2) });
const list = message("demo.List", { pairs: repeated(nested(1, pair)), more: bool(2) });
const choice = message("demo.Choice", { kind: oneof({ one: nested(1, pair), all: nested(2, list) }) });
const sample = message("demo.Sample", {
  first: nested(1, pair),
  choices: repeated(nested(2, choice)),
  keys: repeated(bytes(3)),
});
const names: JsonNames = {
  nameOf: (_message, field) => (field === "keyBytes" ? "key_bytes" : field),
  enumOf: () => undefined,
};

test("a message gives the same JSON wherever its parts end between fields", () => {
  // The bytes "key!" are easy to find in the encoded message, and mark positions at which a field ends.
  const keyBytes = Buffer.from("key!");
  const [one, empty] = [pair.create({ keyBytes, size: 7 }), pair.create({})];
  const value = sample.create({
    first: one,
    choices: [
      { kind: { type: "all", value: { pairs: [one, empty, pair.create({ keyBytes })], more: true } } },
      { kind: { type: "one", value: pair.create({ keyBytes }) } },
      { kind: { type: "all", value: { pairs: [pair.create({ keyBytes })], more: false } } },
    ],
    keys: [keyBytes, keyBytes],
  });
  const encoded = Buffer.from(sample.toBytes(value));
  const ends = Array.from(encoded.toString("latin1").matchAll(/!/g), ({ index }) => index + 1);
  for (let chosen = 0; chosen < 2 ** (ends.length - 1); chosen++) {
    const cuts = [0, ...ends.filter((_, i) => (chosen >> i) % 2 === 1), encoded.length];
    const parts = new JsonParts(sample as never, encoded.length, names);
    const texts = cuts.slice(1).map((end, i) => parts.convert(encoded.subarray(cuts[i], end)));
    assert.equal(texts.join(""), JSON.stringify(toJson(sample, value, names)));
    assert.ok(parts.isComplete);
  }
});
