/**
 * Encodes a whole document again and again, at a cost that depends on what has changed. An update has a section for
 * each client, and an edit touches few clients of a document with a long history. So the sections are kept, and only
 * joined.
 */

import type { ClientLog } from "../core/client-log.ts";
import type { Doc } from "../core/doc.ts";
import type { Store } from "../core/store.ts";
import { byIdDescending, deletedRangesOf, writeLog, writeRanges, written } from "./encode.ts";
import { writeUint } from "./wire.ts";

/**
 * A client's part of an update, with the state of its log at that time. Each insertion or deletion changes that state.
 */
interface Section extends Pick<ClientLog, "id" | "next" | "count" | "deleteStamp"> {
  /** The client's encoded structs, and its part of the encoded delete set. */
  readonly structs: Uint8Array;
  readonly deletes: Uint8Array;
}

/** A document with fewer items is encoded in about a millisecond, which is not worth a second copy in memory. */
const MIN_ITEMS = 10_000;

const sections = new WeakMap<ClientLog, Section>();

/**
 * Returns the whole document as an update. A large document
 * then holds a copy of the update for as long as it lives. Use this only for a document that changes through `apply`
 * alone, because local edits take shortcuts that leave no trace in a log.
 *
 * The update has the same effect as `doc.encode()`, but not always the same bytes. A tombstone keeps its neighbours
 * here after its parent was deleted, and whoever applies the update discards them.
 * @example
 * const update = encodeCached(doc);
 */
export function encodeCached(doc: Doc): Uint8Array {
  const { store } = doc;
  if (store.used < MIN_ITEMS || doc.isWaiting) return doc.encode();
  const logs = store.logs.filter(({ next }) => next > 0).toSorted(byIdDescending);
  const all = logs.map((log) => sectionOf(store, log));
  const deleting = all.filter(({ deletes }) => deletes.length > 0);
  const counts = [all, deleting].map(({ length }) => written((writer) => writeUint(writer, length)));
  const pieces = [counts[0]!, ...all.map((each) => each.structs), counts[1]!, ...deleting.map((each) => each.deletes)];
  const update = new Uint8Array(pieces.reduce((sum, { length }) => sum + length, 0));
  let filled = 0;
  for (const piece of pieces) {
    update.set(piece, filled);
    filled += piece.length;
  }
  return update;
}

function sectionOf(store: Store, log: ClientLog): Section {
  const { id, next, count, deleteStamp } = log;
  const known = sections.get(log);
  if (known?.next === next && known.count === count && known.deleteStamp === deleteStamp) return known;
  const deleted = deletedRangesOf(store, log);
  let structBytes = 0;
  const bytes = written((writer) => {
    writeLog(store, writer, log, 0, next);
    structBytes = writer.length;
    if (deleted.length > 0) writeRanges(writer, id, deleted);
  });
  const [structs, deletes] = [bytes.subarray(0, structBytes), bytes.subarray(structBytes)];
  const section = { id, next, count, deleteStamp, structs, deletes };
  sections.set(log, section);
  return section;
}
