/**
 * The version of a chain's store, and the migration from the earlier one. The version covers every key and value in the
 * store, and so also the content of a backup. docs/internals/storage.md lists the keys.
 */

import { HostError } from "@quorate/host";

import { decodeExecuted, numberOf } from "../chain/executed-block.ts";
import type { Rules } from "../execution/rules.ts";
import { logKeys, sortable } from "./log-index.ts";
import type { Change, Store } from "./store.ts";

const KEY = "mversion";
const VERSION = "2";
/** The length of a hash as text: `0x` and 64 hex digits. */
const HASH_LENGTH = 66;
const BLOCKS_AT_ONCE = 500;

/**
 * Checks that this release can read a store, and writes nothing.
 * @throws HostError if a later release has written the store.
 */
export async function checkVersion(store: Store): Promise<void> {
  const stored = await store.get(KEY);
  // Version 1 did not record its number.
  const version = stored === undefined ? "1" : Buffer.from(stored).toString();
  if (version === "1" || version === VERSION) return;
  const reason = `the Ethereum chain's data has version ${version}, but this release reads only up to version ${VERSION}: use a later release of Quorate`;
  throw new HostError({ code: "configuration", reason });
}

/**
 * Brings a store that has passed {@link checkVersion} to this release's version. The version is written last, so the
 * next start repeats a migration that was interrupted.
 * @param onMigration - Called before the blocks of an earlier version are read, which takes a while on a long chain.
 */
export async function upgradeStore(store: Store, rules: Rules, onMigration?: () => void): Promise<void> {
  if ((await store.get(KEY)) !== undefined && !(await hasEarlierHead(store, rules))) return;
  const heightsFrom = (gte: string) => store.keys({ gte, lt: "o", limit: BLOCKS_AT_ONCE });
  let keys = await heightsFrom("n");
  if (keys.length > 0) onMigration?.();
  for (; keys.length > 0; keys = await heightsFrom(`${keys.at(-1)}\0`)) {
    const changes: Change[][] = [];
    for (const key of keys) changes.push(await upgradeHeight(store, rules, key));
    await store.write(changes.flat());
  }
  await store.write([[KEY, Buffer.from(VERSION)]]);
}

/** Whether the first release has added blocks after a rollback. It knows no versions, so it opens any store. */
async function hasEarlierHead(store: Store, rules: Rules): Promise<boolean> {
  const hash = await store.get("mhead");
  const head = hash && (await store.get(`b${Buffer.from(hash).toString()}`));
  const entry = head && (await store.get(`n${sortable(numberOf(decodeExecuted(head, rules)))}`));
  return entry !== undefined && entry.length !== HASH_LENGTH;
}

/**
 * Returns the changes that bring one height of the canonical chain from version 1 to 2. Version 1 had no index of logs.
 * In its place, the height of the last block with logs followed each block's hash.
 */
async function upgradeHeight(store: Store, rules: Rules, key: string): Promise<Change[]> {
  const entry = (await store.get(key))!;
  // An interrupted migration has already done this height.
  if (entry.length === HASH_LENGTH) return [];
  const hash = entry.subarray(0, HASH_LENGTH);
  // A node that started from a downloaded state has only the hashes of the blocks that it has not executed.
  const block = await store.get(`b${Buffer.from(hash).toString()}`);
  const logs = block === undefined ? [] : logKeys(decodeExecuted(block, rules));
  return [[key, hash], ...logs.map((each): Change => [each, new Uint8Array(0)])];
}
