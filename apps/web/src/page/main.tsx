/** Starts the part of the page that the address names. */

import { embed, IS_EMBEDDED } from "./embedding.ts";
import { Lab } from "./lab.tsx";
import { cancelSaving } from "./location.ts";

interface Part {
  open(hash: string): Promise<void>;
  close(): void;
  /** Returns whether the key has a meaning. */
  press(key: string): boolean;
}

const root = document.querySelector<HTMLElement>("#lab")!;
const lab: Part = new Lab(root);
/** The other parts by the first word of their addresses. Each is loaded when it is shown. */
const PARTS: ReadonlyMap<string, () => Promise<Part>> = new Map<string, () => Promise<Part>>([
  ["#lessons", async () => new (await import("./book.tsx")).Book(root)],
  ["#side-by-side", async () => new (await import("./beside-page.tsx")).Beside(root)],
  ["#explore", async () => new (await import("./explore-page.tsx")).Explorer(root)],
  ["#run", async () => new (await import("./run-page.tsx")).RunViewer(root)],
]);
let shown: Part | undefined;
/** Addresses are opened one after the other, so that the last one is shown. */
let opened = Promise.resolve();

/** Elements that handle all keys themselves, and the keys of the others. */
const OWN_KEYS = "select, textarea, input:not([type=range]), [contenteditable]";
const SLIDER_KEYS = /^(Arrow|Page|Home|End)/;

async function open(): Promise<void> {
  shown?.close();
  const { hash } = location;
  shown = (await PARTS.get(hash.split("/")[0]!)?.()) ?? lab;
  await shown.open(hash);
}

function onAddress(): void {
  // At once, or a run that is playing would replace the new address by its own.
  shown?.close();
  cancelSaving();
  opened = opened.then(open).catch(reportError);
}

addEventListener("popstate", onAddress);
addEventListener("keydown", (event) => {
  const { target, key, ctrlKey, altKey, metaKey, defaultPrevented } = event;
  if (ctrlKey || altKey || metaKey || defaultPrevented) return;
  if (target instanceof Element) {
    if (target.closest(OWN_KEYS) !== null) return;
    if (target.matches("input") && SLIDER_KEYS.test(key)) return;
    if (key === " " && target.closest("button, summary") !== null) return;
  }
  if (shown?.press(key) === true) event.preventDefault();
});
if (IS_EMBEDDED) embed();
onAddress();
