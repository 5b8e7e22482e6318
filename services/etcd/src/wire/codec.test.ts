import assert from "node:assert/strict";
import { test } from "node:test";

import { binaryOfJson, jsonOfBinary, ProtobufError } from "@quorate/grpc";

import { METHODS } from "./methods.ts";

const { leaseGrant, memberRemove, txn } = METHODS;

test("an id keeps all 64 bits, and is signed in JSON only where etcd's field is", () => {
  for (const id of ["", "1", "7fffffffffffffff", "8000000000000000", "ffffffffffffffff"]) {
    assert.equal(leaseGrant.request.decode(leaseGrant.request.toBytes({ id, ttl: 1 })).id, id);
    assert.equal(memberRemove.request.decode(memberRemove.request.toBytes({ id })).id, id);
  }
  const id = "ffffffffffffffff";
  assert.deepEqual(jsonOfBinary(leaseGrant.schema.input, leaseGrant.request.toBytes({ id, ttl: 0 })), { ID: "-1" });
  assert.deepEqual(jsonOfBinary(memberRemove.schema.input, memberRemove.request.toBytes({ id })), {
    ID: "18446744073709551615",
  });
});

test("a number beyond the safe integers is reduced to their limit", () => {
  const ttlOf = (TTL: string) => leaseGrant.request.decode(binaryOfJson(leaseGrant.schema.input, { TTL })).ttl;
  assert.equal(ttlOf("9223372036854775807"), Number.MAX_SAFE_INTEGER);
  assert.equal(ttlOf("-9223372036854775808"), Number.MIN_SAFE_INTEGER);
  assert.equal(ttlOf("-5"), -5);
});

test("a member of a oneof is kept even if it is 0, and an unset oneof is undefined", () => {
  const bytes = binaryOfJson(txn.schema.input, { compare: [{ mod_revision: 0 }, {}] });
  const request = txn.request.decode(bytes);
  const operands = request.compare.map(({ targetUnion }) => targetUnion);
  assert.deepEqual(operands, [{ type: "modRevision", value: 0 }, undefined]);
  assert.deepEqual(txn.request.toBytes(request), bytes);
});

test("malformed bytes and malformed JSON throw the error that ends only their call", () => {
  assert.throws(() => txn.request.decode(Uint8Array.of(0x0a, 0x7f)), ProtobufError);
  assert.throws(() => METHODS.userGet.request.decode(Uint8Array.of(0x0a, 1, 0xff)), ProtobufError);
  assert.throws(() => binaryOfJson(txn.schema.input, { compare: 1 }), ProtobufError);
});

test("JSON may have unknown fields, but no unknown enum value", () => {
  const bytes = binaryOfJson(txn.schema.input, { new: 1, compare: [{ target: "MOD", new: {} }] });
  assert.deepEqual(jsonOfBinary(txn.schema.input, bytes), { compare: [{ target: "MOD" }] });
  assert.throws(() => binaryOfJson(txn.schema.input, { compare: [{ target: "MOD_REVISION" }] }), ProtobufError);
});

test("JSON may spell names in lowerCamelCase, and may have null for the unused members of a oneof", () => {
  const success = [{ requestRange: { key: "YQ==", keysOnly: true }, requestTxn: null }];
  const json = jsonOfBinary(txn.schema.input, binaryOfJson(txn.schema.input, { success }));
  assert.deepEqual(json, { success: [{ request_range: { key: "YQ==", keys_only: true } }] });
});

test("a value that the sender forgot to encode as base64 is refused", () => {
  assert.throws(() => binaryOfJson(METHODS.put.schema.input, { key: "YQ==", value: "hello world" }), ProtobufError);
});

test("the client may repeat reads, but not writes", () => {
  const isRead = (name: keyof typeof METHODS) => METHODS[name].isRead;
  assert.ok((["range", "watch", "leaseTimeToLive", "memberList", "authenticate"] as const).every(isRead));
  assert.ok(!(["put", "deleteRange", "txn", "compact", "leaseGrant", "leaseRevoke"] as const).some(isRead));
});
