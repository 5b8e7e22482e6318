/**
 * The version of a chain's store. It covers every key and value in the store, and so also the content of a backup.
 * docs/internals/storage.md lists the keys.
 */

import { HostError } from "@quorate/host";

import type { Store } from "./store.ts";

const KEY = "mversion";
/** Version 1 was never released. It had no index of logs, and did not record its version. */
const VERSION = "2";

/**
 * Checks that this release can read a store, and records the version in a new one.
 * @throws HostError if the store has another version.
 */
export async function checkVersion(store: Store): Promise<void> {
  const keys = await store.keys({ gte: "", lt: "~", limit: 1 });
  if (keys.length === 0) return store.write([[KEY, Buffer.from(VERSION)]]);
  const version = Buffer.from((await store.get(KEY)) ?? Buffer.from("1")).toString();
  if (version === VERSION) return;
  const remedy =
    version === "1"
      ? "start with an empty data directory, and the node gets the chain from its peers"
      : "use a later release of Quorate";
  const reason = `the Ethereum chain's data has version ${version}, but this release reads only version ${VERSION}: ${remedy}`;
  throw new HostError({ code: "configuration", reason });
}
