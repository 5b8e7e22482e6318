/** Keeps the browser's URL pointing at the moment on screen. */

import { IS_EMBEDDED } from "./embedding.ts";

/** During playback the URL is updated only at this interval, because browsers limit how often a page may change it. */
const FOLLOW_MS = 1_000;

/**
 * How to update the URL. `push` adds a history entry, and `replace` overwrites the current one. `follow` is a throttled
 * `replace` for frequent changes, and may take effect a little later.
 */
export type Saving = "push" | "replace" | "follow";

let latest = "";
let timer: number | undefined;

/**
 * Writes `address` after the `#` of the URL. An embedded page skips this, because it shares the host page's history.
 */
export function saveAddress(address: string, how: Saving): void {
  if (IS_EMBEDDED) return;
  latest = address;
  if (how === "follow") {
    timer ??= window.setTimeout(() => saveAddress(latest, "replace"), FOLLOW_MS);
    return;
  }
  cancelSaving();
  if (how === "push") history.pushState(null, "", `#${address}`);
  else history.replaceState(null, "", `#${address}`);
}

/** Cancels a pending update of the URL. Call this when the reader navigates elsewhere. */
export function cancelSaving(): void {
  clearTimeout(timer);
  timer = undefined;
}
