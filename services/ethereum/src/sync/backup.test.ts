import assert from "node:assert/strict";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { checkpointing } from "../consensus/engine-blocks.ts";
import { createEngine } from "../consensus/engines.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { backupPieces, restartFault, restore } from "./backup.ts";
import { GUARD_PREFIX, RESTORED } from "./signing-guard.ts";

test("a restored validator may sign only if a restart is declared for the block after its backup", async () => {
  const store = new MemoryStore();
  await store.write([[RESTORED, Buffer.from("10 x")]]);
  const faultWith = (block: number) => restartFault(store, 10, [{ block, restart: "x" }]);
  assert.equal(await faultWith(11), "");
  assert.match(await restartFault(store, 10, [{ block: 11, restart: "earlier" }]), /"restart": "x"/);
  for (const block of [10, 12]) assert.match(await faultWith(block), /"block": 11/);
});

test("a backup leaves out the record that allows a validator's key to sign", async () => {
  const value = Uint8Array.of(1);
  const batches = [["mkept", `${GUARD_PREFIX}validator`].map((key) => ({ key, value }))];
  const entries = { next: () => Promise.resolve(batches.pop() ?? []), close: () => Promise.resolve() };
  const founding = { flags: "", genesisFile: "", isByzantine: true };
  let saved = "";
  for await (const piece of backupPieces(founding, entries, ["mcheckpoint", value])) {
    saved += Buffer.from(piece).toString();
  }
  assert.match(saved, /mkept/);
  assert.doesNotMatch(saved, /validator/);
});

test("two restores of one backup name different restarts", async (t) => {
  const first = { timestamp: 0, payload: new Uint8Array() };
  const { genesis, engine } = createEngine({ kind: "bft", validators: ["a"], signer: undefined, first });
  const checkpoint = checkpointing({ block: genesis, state: engine.tree.head.state, updates: [] });
  const entries = { next: () => Promise.resolve([]), close: () => Promise.resolve() };
  const founding = { flags: "", genesisFile: "", isByzantine: true };
  const restoredName = async () => {
    const advice = await restore(temporaryDirectory(t), backupPieces(founding, entries, checkpoint));
    return /"block": 1, "restart": "(\w+)"/.exec(advice)?.[1];
  };
  assert.notEqual(await restoredName(), await restoredName());
});
