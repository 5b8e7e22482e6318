import assert from "node:assert/strict";
import { createCipheriv } from "node:crypto";
import { test } from "node:test";

import * as fc from "fast-check";

import { Keyring, KeyringError } from "./keyring.ts";

const key = (byte: number, length = 32): Uint8Array => new Uint8Array(length).fill(byte);
const plain = Buffer.from("a packet");

test("every ring with the key decrypts a message", () => {
  for (const length of [16, 24, 32]) {
    const encrypted = new Keyring([key(1, length)]).encrypt(plain);
    assert.equal(encrypted.length, plain.length + 29);
    const other = new Keyring([key(2), key(1, length)]);
    assert.deepEqual(Buffer.from(other.decrypt(encrypted)!), plain);
  }
});

test("another key, other associated data or a changed bit prevents decryption", () => {
  const ring = new Keyring([key(1)]);
  const encrypted = ring.encrypt(plain, Buffer.from("head"));
  assert.ok(ring.decrypt(encrypted, Buffer.from("head")));
  assert.equal(ring.decrypt(encrypted), undefined);
  assert.equal(new Keyring([key(2)]).decrypt(encrypted, Buffer.from("head")), undefined);
  for (let bit = 0; bit < encrypted.length * 8; bit += 5) {
    const changed = encrypted.slice();
    changed[bit >> 3]! ^= 1 << (bit & 7);
    assert.equal(ring.decrypt(changed, Buffer.from("head")), undefined);
  }
});

test("version 0 with padding is decrypted", () => {
  const nonce = new Uint8Array(12).fill(9);
  const cipher = createCipheriv("aes-256-gcm", key(1), nonce);
  const padded = Buffer.concat([plain, Buffer.alloc(8, 8)]);
  const body = Buffer.concat([cipher.update(padded), cipher.final()]);
  const encrypted = Buffer.concat([Buffer.from([0]), nonce, body, cipher.getAuthTag()]);
  assert.deepEqual(Buffer.from(new Keyring([key(1)]).decrypt(encrypted)!), plain);
});

test("decryption of arbitrary bytes throws nothing", async () => {
  const ring = new Keyring([key(1), key(2)]);
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 100 }), (input) => ring.decrypt(input) === undefined));
});

test("a cluster changes its key member by member: install, use, remove", () => {
  const a = new Keyring([key(1)]);
  const b = new Keyring([key(1)]);
  for (const ring of [a, b]) ring.install(key(2));
  a.use(key(2));
  assert.ok(b.decrypt(a.encrypt(plain)), "b has installed the key");
  assert.ok(a.decrypt(b.encrypt(plain)), "a still has the old key");
  b.use(key(2));
  for (const ring of [a, b]) ring.remove(key(1));
  assert.ok(b.decrypt(a.encrypt(plain)));
  assert.equal(a.decrypt(new Keyring([key(1)]).encrypt(plain)), undefined);
});

test("a ring rejects keys of other lengths, the use of unknown keys, and the removal of the primary key", () => {
  const ring = new Keyring([key(1)]);
  assert.throws(() => ring.install(key(2, 20)), KeyringError);
  assert.throws(() => ring.use(key(2)), /not in the keyring/);
  assert.throws(() => ring.remove(key(1)), /primary key is not allowed/);
  ring.remove(key(3));
  ring.install(key(1));
  assert.equal(ring.list().length, 1);
  assert.throws(() => new Keyring([]), KeyringError);
});
