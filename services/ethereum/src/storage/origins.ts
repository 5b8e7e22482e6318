/**
 * Decides which web pages may use a node that has no `--ethereum-origins`. None may, unless the store comes from a
 * release that answered every page, because the applications of such a chain rely on that.
 */

import type { AllowedOrigins } from "@quorate/http";

import type { Store } from "./store.ts";

const CLOSED = "mclosed-origins";

/** Marks a store that has no chain yet. Call it before block 0 is written. */
export async function closeIfNew(store: Store): Promise<void> {
  if ((await store.get("mhead")) === undefined) await store.write([[CLOSED, new Uint8Array(0)]]);
}

export async function defaultOrigins(store: Store): Promise<AllowedOrigins> {
  return (await store.get(CLOSED)) === undefined ? "*" : [];
}
