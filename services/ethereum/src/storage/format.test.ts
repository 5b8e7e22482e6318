import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { createTx } from "@ethereumjs/tx";

import { keys, rules } from "../execution-client.fixture.ts";
import { SteppedNode } from "../sync/stepped-node.fixture.ts";
import { checkVersion, upgradeStore } from "./format.ts";
import { sortable } from "./log-index.ts";
import { MemoryStore } from "./memory-store.ts";
import type { Change, Store } from "./store.ts";

async function entriesOf(store: Store): Promise<ReadonlyMap<string, string>> {
  const entries = new Map<string, string>();
  for (const key of await store.keys({ gte: "", lt: "~", limit: Infinity })) {
    entries.set(key, (await store.get(key))!.toHex());
  }
  return entries;
}

/** Returns a store with a block that has a log, and with more heights than a migration writes at once. */
async function longChain(t: TestContext): Promise<Store> {
  const store = new MemoryStore();
  await upgradeStore(store, rules);
  const node = await SteppedNode.start({ kind: "bft", store });
  atEnd(t, () => node.close());
  const fields = { type: 2, gasLimit: 200_000n, maxFeePerGas: 3_000_000_000n, data: "0x600260015f5fa2" } as const;
  await node.mine(createTx(fields, { common: rules }).sign(keys[0]!));
  // These heights have only a hash, like those that a node with a downloaded state has skipped.
  const hash = Buffer.from(`0x${"0".repeat(64)}`);
  await store.write(Array.from({ length: 1200 }, (_, at): Change => [`n${sortable(at + 2)}`, hash]));
  return store;
}

/** Returns a copy of a store in version 1. The upgrade tests migrate the stores that a release has really written. */
async function inVersion1(entries: ReadonlyMap<string, string>): Promise<Store> {
  const store = new MemoryStore();
  for (const [key, value] of entries) {
    if (/^(l|mversion)/.test(key)) continue;
    await store.write([[key, Uint8Array.fromHex(key.startsWith("n") ? `${value}31` : value)]]);
  }
  return store;
}

test("a migration that is interrupted at any write is completed by the next one", async (t) => {
  const expected = await entriesOf(await longChain(t));
  assert.ok(expected.keys().some((key) => key.startsWith("l")));
  // The migration makes three writes for the heights, and one for the version.
  for (const writes of [0, 1, 2, 3]) {
    const store = await inVersion1(expected);
    await checkVersion(store);
    const write = t.mock.method(store, "write");
    write.mock.mockImplementationOnce(() => Promise.reject(new Error("killed")), writes);
    await assert.rejects(upgradeStore(store, rules), /killed/);
    await upgradeStore(store, rules);
    assert.deepEqual(await entriesOf(store), expected);
  }
});

test("blocks that the first release has added after a rollback are migrated too", async (t) => {
  const expected = await entriesOf(await longChain(t));
  const store = await inVersion1(expected);
  await store.write([["mversion", Buffer.from("2")]]);
  await upgradeStore(store, rules);
  assert.deepEqual(await entriesOf(store), expected);
});

test("a store of a later version is refused", async () => {
  const store = new MemoryStore();
  await store.write([["mversion", Buffer.from("3")]]);
  await assert.rejects(checkVersion(store), /has version 3, .* use a later release/);
});
