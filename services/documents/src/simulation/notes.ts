/** The simulated document: some paragraphs, into which each letter is typed only once. */

import { Doc, type Nested, SharedArray, SharedText } from "@quorate/crdt/document";

export const NAME = "notes";
const ROOT = "paragraphs";
/** Id of the client that has created the paragraphs. */
export const FIRST_CLIENT = 1;

/** The update with which every copy begins. */
export function emptyNotes(): Uint8Array {
  const doc = new Doc({ client: FIRST_CLIENT });
  doc.root(ROOT, SharedArray).push(SharedText.draft(), SharedText.draft());
  return doc.encode();
}

export function paragraphsOf(doc: Doc): readonly SharedText[] {
  // The root has only texts.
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

/** A letter for each number below 35,000, of one UTF-16 unit. */
export function letterOf(number: number): string {
  return String.fromCharCode(0x4e00 + number);
}
