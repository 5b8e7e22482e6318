/** Keeps the browser's address at the shown moment. */

import { IS_EMBEDDED } from "./embedding.ts";

/** While time passes, the address follows at this interval. Browsers limit the number of its changes. */
const FOLLOW_MS = 1_000;

/** `push` adds an entry to the history. `follow` is for frequent changes, and may take effect a little later. */
export type Saving = "push" | "replace" | "follow";

let latest = "";
let timer: number | undefined;

/** An embedded page shares the history of the page around it, and leaves it alone. */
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

/** The reader has gone to another address. */
export function cancelSaving(): void {
  clearTimeout(timer);
  timer = undefined;
}
