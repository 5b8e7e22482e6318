/** The lab's entry point and router: it opens the view that the URL names. */

import { embed, IS_EMBEDDED } from "./embedding.ts";
import { Lab } from "./lab.tsx";
import { cancelSaving } from "./location.ts";
import { followSiteAppearance } from "./site.ts";

interface Page {
  open(hash: string): Promise<void>;
  close(): void;
  /** Handles a key press, and returns whether the key is one of the view's shortcuts. */
  press(key: string): boolean;
}

const root = document.querySelector<HTMLElement>("#lab")!;
const lab: Page = new Lab(root);
/** The views other than Play, by the first segment of their URL. Each view's code is loaded on demand. */
const PAGES: ReadonlyMap<string, () => Promise<Page>> = new Map<string, () => Promise<Page>>([
  ["#stories", storyViewer],
  ["#story", storyViewer],
  ["#lessons", async () => new (await import("./lesson-viewer.tsx")).LessonViewer(root)],
  ["#side-by-side", async () => new (await import("./side-by-side-page.tsx")).SideBySide(root)],
  ["#explore", async () => new (await import("./explore-page.tsx")).Explorer(root)],
  ["#run", async () => new (await import("./run-page.tsx")).RunViewer(root)],
  ["#trace", async () => new (await import("./trace-page.tsx")).TraceViewer(root)],
]);
let shown: Page | undefined;
/** URLs are opened one after the other on this promise chain, so that the most recent one ends up on screen. */
let opened = Promise.resolve();

/**
 * The lab's shortcuts do not apply inside these elements, which handle all keys themselves. A slider handles only
 * `SLIDER_KEYS`.
 */
const OWN_KEYS = "select, textarea, input:not([type=range]), [contenteditable]";
const SLIDER_KEYS = /^(Arrow|Page|Home|End)/;

async function storyViewer(): Promise<Page> {
  return new (await import("./story-viewer.tsx")).StoryViewer(root);
}

async function open(): Promise<void> {
  shown?.close();
  const { hash } = location;
  shown = (await PAGES.get(hash.split("/")[0]!)?.()) ?? lab;
  await shown.open(hash);
}

function onAddress(): void {
  // Close the current view immediately. A simulation that is still playing keeps writing its position to the URL, and
  // would overwrite the new URL.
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
onAddress();
if (IS_EMBEDDED) embed();
else followSiteAppearance();
