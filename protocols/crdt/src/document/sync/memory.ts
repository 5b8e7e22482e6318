/**
 * Estimates how much memory an open document takes, and how much an update needs. This depends more on their structure
 * than on their size: a text takes about its stored size, while small maps take forty times as much.
 */

import { type Doc } from "../core/doc.ts";
import { CLIENT_BYTES, contentWeightOf, ITEM_BYTES, LIST_BYTES, weightOf } from "./weight.ts";

/**
 * Each stored byte counts as at least this many bytes of memory, because a server makes several copies of a document's
 * content while it stores and sends it.
 */
const STORED_RATIO = 10;

/** The memory that an update needs, in bytes. */
export interface UpdateMemory {
  /** Memory for the decoded update, which is needed even to find out that the document has all of it. */
  readonly decodedBytes: number;
  /** What the update adds to {@link memoryOf}. Known structs and deletions add nothing. */
  readonly addedBytes: number;
  /** What the update adds to {@link contentMemoryOf}. */
  readonly contentBytes: number;
}

/**
 * Returns the estimated memory of an open document in bytes.
 * @param storedBytes - Size of the document as last encoded by `save`, plus the size of all updates since.
 * @param contentBytes - The result of {@link contentMemoryOf}, plus the `contentBytes` of all updates since.
 */
export function memoryOf({ store }: Doc, storedBytes: number, contentBytes: number): number {
  const structure = store.used * ITEM_BYTES + store.sequences.length * LIST_BYTES + store.logs.length * CLIENT_BYTES;
  return structure + Math.max(storedBytes * STORED_RATIO, contentBytes);
}

/** Returns the estimated memory of a document's texts and plain values. It takes time in proportion to their number. */
export function contentMemoryOf(doc: Doc): number {
  let bytes = contentWeightOf(doc.store);
  // Updates that wait for missing ones are still encoded, but a tiny update can release them at any time.
  for (const update of doc.waiting()) bytes += weightOf(doc.store, update).decodedBytes;
  return bytes;
}

/**
 * Estimates the memory that an update needs, without decoding or validating it.
 * @param maxBytes - If `decodedBytes` is above this, the estimate has stopped early, and all its numbers are too low.
 */
export function memoryFor(doc: Doc, update: Uint8Array, maxBytes?: number): UpdateMemory {
  const weight = weightOf(doc.store, update, maxBytes);
  const { decodedBytes, newContentBytes: contentBytes } = weight;
  const structure = weight.newStructs * (ITEM_BYTES + LIST_BYTES) + weight.newClients * CLIENT_BYTES;
  const addedBytes = structure + Math.max(weight.newEncodedBytes * STORED_RATIO, contentBytes);
  return { decodedBytes, addedBytes, contentBytes };
}
