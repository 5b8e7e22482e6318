import assert from "node:assert/strict";
import { scryptSync } from "node:crypto";
import { test } from "node:test";

import { encryptKeystoreJson, scrypt, Wallet } from "ethers";

import { DEVELOPMENT_KEYS } from "../development/accounts.ts";
import { readKeyFile, readKeystore, writeKeystore } from "./keystore.ts";

const key = Buffer.from(DEVELOPMENT_KEYS[0]!.slice(2), "hex");

test("ethers reads a keystore of this package, and this package one of ethers", async () => {
  // Node's scrypt takes a third of the time of the one in ethers, and gives the same keys.
  scrypt.register(async (password, salt, N, r, p, length) =>
    scryptSync(password, salt, length, { N, r, p, maxmem: 1 << 29 }),
  );
  const own = await writeKeystore(key, "secret");
  const wallet = await Wallet.fromEncryptedJson(own, "secret");
  assert.equal("privateKey" in wallet && wallet.privateKey, DEVELOPMENT_KEYS[0]);
  const { address, privateKey } = new Wallet(DEVELOPMENT_KEYS[0]!);
  const options = { scrypt: { N: 1024 } };
  const theirs = await encryptKeystoreJson({ address, privateKey }, "pässword", options);
  assert.deepEqual(Buffer.from(await readKeystore(theirs, "pässword")), key);
  await assert.rejects(readKeyFile(theirs, "other"), /password is wrong/);
  // Earlier releases encrypted a key with the byte order mark of the password's file.
  const marked = await encryptKeystoreJson({ address, privateKey }, "\uFEFFsecret", options);
  assert.deepEqual(Buffer.from(await readKeyFile(marked, "secret")), key);
  await assert.rejects(readKeystore(theirs, "other"), /password is wrong/);
});

test("other files are refused with a reason", async () => {
  await assert.rejects(readKeystore("{", ""), /not JSON/);
  await assert.rejects(readKeystore("{}", ""), /not a keystore/);
});

test("a validator's key may also be in Besu's plain format", async () => {
  assert.deepEqual(await readKeyFile(`${DEVELOPMENT_KEYS[0]}\n`, ""), key);
  await assert.rejects(readKeyFile("0x1234", ""), /not JSON/);
});
