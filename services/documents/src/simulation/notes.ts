/**
 * The simulated document, which has a few paragraphs. Each letter is typed only once, so a letter identifies its edit.
 */

import { Doc, type Nested, SharedArray, SharedText } from "@quorate/crdt/document";

export const NAME = "notes";
const ROOT = "paragraphs";
/** Id of the client that has created the paragraphs. */
export const FIRST_CLIENT = 1;

/** Returns the update with which every replica begins: two empty paragraphs. */
export function emptyNotes(): Uint8Array {
  const doc = new Doc({ client: FIRST_CLIENT });
  doc.root(ROOT, SharedArray).push(SharedText.draft(), SharedText.draft());
  return doc.encode();
}

export function paragraphsOf(doc: Doc): readonly SharedText[] {
  // The cast is safe, because the root array contains only texts.
  return doc
    .root(ROOT, SharedArray)
    .toArray()
    .map((each) => (each as Nested).as(SharedText));
}

export function lettersOf(doc: Doc): string {
  return paragraphsOf(doc)
    .map((each) => each.toJSON())
    .join("");
}

/** Returns a distinct letter, one UTF-16 unit long, for each number below 35,000. */
export function letterOf(number: number): string {
  return String.fromCharCode(0x4e00 + number);
}
