import assert from "node:assert/strict";
import { createHash, createPublicKey, verify } from "node:crypto";
import { test } from "node:test";

import { ed25519Crypto, ed25519Signer } from "./ed25519.ts";

const [ada, bob] = [1, 2].map((byte) => ed25519Signer(new Uint8Array(32).fill(byte)));
const hash = ed25519Crypto.hash(Uint8Array.of(42));
const signature = ada!.sign(hash);
const NEUTRAL = "01".padEnd(64, "0");

test("hashes and signatures agree with those of OpenSSL", () => {
  assert.equal(hash, createHash("sha256").update(Uint8Array.of(42)).digest("hex"));
  const x = Buffer.from(ada!.address, "hex").toString("base64url");
  const key = createPublicKey({ format: "jwk", key: { kty: "OKP", crv: "Ed25519", x } });
  assert.ok(verify(null, Buffer.from(hash), key, Buffer.from(signature, "hex")));
});

test("a signature is valid only for its signer and its hash, and in one spelling", () => {
  assert.ok(ed25519Crypto.verify(ada!.address, hash, signature));
  for (const [signer, signed, given] of [
    [bob!.address, hash, signature],
    [ada!.address, `${hash}0`, signature],
    [ada!.address, hash, signature.toUpperCase()],
    [ada!.address.toUpperCase(), hash, signature],
    [ada!.address, hash, "f".repeat(128)],
    ["f".repeat(64), hash, signature],
    ["ada", hash, "signed"],
    // The neutral element is not the public key of any secret key.
    [NEUTRAL, hash, NEUTRAL + "0".repeat(64)],
  ] as const) {
    assert.equal(ed25519Crypto.verify(signer, signed, given), false);
  }
});

test("a signer needs 32 bytes, and keeps its own copy of them", () => {
  for (const key of [new Uint8Array(31), "0".repeat(32), undefined]) {
    assert.throws(() => ed25519Signer(key as Uint8Array), /TypeError: the secret key must be/);
  }
  const key = new Uint8Array(32).fill(1);
  const signer = ed25519Signer(key);
  key.fill(0);
  assert.equal(signer.sign(hash), signature);
});
