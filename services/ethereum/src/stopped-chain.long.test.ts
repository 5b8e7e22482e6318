import assert from "node:assert/strict";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { addressOf } from "./consensus/identity.ts";
import { localKey } from "./local-chain.ts";
import { derivedValidators, forgetSigning } from "./stopped-chain.ts";
import { chainDirectory } from "./storage/directory.ts";
import { LevelStore } from "./storage/level-store.ts";
import { SigningGuard } from "./sync/signing-guard.ts";

const ADDRESS = addressOf(localKey("n1"));

async function withGuard(dataDir: string, use: (guard: SigningGuard) => unknown): Promise<void> {
  const store = await LevelStore.open(chainDirectory(dataDir));
  try {
    await use(await SigningGuard.open(store, ADDRESS, 0));
  } finally {
    await store.close();
  }
}

test("the keys of a chain without blocks count as derived only if the node has run with one of them", async (t) => {
  const dataDir = temporaryDirectory(t);
  await withGuard(dataDir, () => {});
  assert.equal((await derivedValidators(chainDirectory(dataDir), ["n1", "n2"])).length, 2);
  assert.deepEqual(await derivedValidators(chainDirectory(dataDir), ["a", "b"]), []);
});

test("a validator whose log may be outdated abstains, as on a new disk", async (t) => {
  const dataDir = temporaryDirectory(t);
  await withGuard(dataDir, (guard) => guard.release());
  await forgetSigning(dataDir);
  await withGuard(dataDir, (guard) => assert.ok(guard.isAbstaining));
});
