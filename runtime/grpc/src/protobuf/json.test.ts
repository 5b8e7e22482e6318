import assert from "node:assert/strict";
import { test } from "node:test";

import { ProtobufError } from "./error.ts";
import { bool, bytes, enumeration, id64, int64, nested, oneof, repeated, string } from "./fields.ts";
import { fromJson, type JsonNames, toJson } from "./json.ts";
import { message } from "./message.ts";

const inner = message("demo.Inner", { label: string(1) });
const sample = message("demo.Sample", {
  keyBytes: bytes(1),
  size: int64(2),
  owner: id64(3),
  order: enumeration(4),
  done: bool(5),
  parts: repeated(nested(6, inner)),
  target: oneof({ version: int64(7), other: nested(8, inner) }),
});
const names: JsonNames = {
  nameOf: (_message, field) => (field === "keyBytes" ? "key_bytes" : field),
  enumOf: (_message, field) => (field === "order" ? ["NONE", "ASCEND"] : undefined),
};

test("a message in JSON has the types of the JSON mapping, without default values", () => {
  const value = sample.create({
    keyBytes: Buffer.from("foo"),
    size: 2 ** 40,
    owner: "ffffffffffffffff",
    order: 1,
    parts: [{ label: "a" }, { label: "" }],
    target: { type: "version", value: 0 },
  });
  const json = {
    key_bytes: "Zm9v",
    size: "1099511627776",
    owner: "18446744073709551615",
    order: "ASCEND",
    parts: [{ label: "a" }, {}],
    version: "0",
  };
  assert.deepEqual(toJson(sample, value, names), json);
  assert.deepEqual(fromJson(sample, json, names), value);
  assert.deepEqual(toJson(sample, sample.create(), names), {});
});

test("numbers, names in lowerCamelCase and negative identifiers are accepted, unknown members ignored", () => {
  const json = { keyBytes: "Zm9v", size: 3, owner: -1, order: 1, other: { label: "b" }, more: [] };
  const value = fromJson(sample, json, names);
  assert.equal(Buffer.from(value.keyBytes).toString(), "foo");
  assert.deepEqual([value.size, value.owner, value.order], [3, "ffffffffffffffff", 1]);
  assert.deepEqual(value.target, { type: "other", value: { label: "b" } });
});

test("values of other types are malformed", () => {
  const wrong = [
    [],
    "x",
    null,
    { size: "1.5" },
    { size: {} },
    { owner: "0x1" },
    { order: "UP" },
    { done: 1 },
    { parts: {} },
    { parts: [1] },
    { keyBytes: 1 },
    { other: "b" },
  ];
  for (const json of wrong) assert.throws(() => fromJson(sample, json, names), ProtobufError);
});
