/**
 * The version of a chain's store. It covers every key and value in the store, and so also the content of a backup.
 * docs/internals/storage.md lists the keys.
 */

import { HostError } from "@quorate/host";

import type { Rules } from "../execution/rules.ts";
import { BlockStore } from "./block-store.ts";
import type { Store } from "./store.ts";

const KEY = "mversion";
/** Version 1 had no index of logs, and did not record its version. */
const VERSION = "2";

/**
 * Brings a new or an older store to this release's version. If that is interrupted, the next start repeats it.
 * @throws HostError if a later release has written the store.
 */
export async function upgradeStore(store: Store, rules: Rules): Promise<void> {
  const stored = await store.get(KEY);
  if (stored === undefined) {
    await new BlockStore(store, rules).indexLogs();
    return store.write([[KEY, Buffer.from(VERSION)]]);
  }
  const version = Buffer.from(stored).toString();
  if (version === VERSION) return;
  const reason = `the Ethereum chain's data has version ${version}, but this release reads only up to version ${VERSION}: use a later release of Quorate`;
  throw new HostError({ code: "configuration", reason });
}
