/**
 * Snapshots, as in Yjs. A snapshot identifies a version of a document in a few bytes. If the document keeps its deleted
 * content, that version can be rebuilt from it.
 */

import { Reader } from "@quorate/kernel";

import { contains, sortRanges } from "../core/changes.ts";
import { GC, TOMBSTONE } from "../core/content.ts";
import { Doc } from "../core/doc.ts";
import {
  byIdDescending,
  clocksOf,
  type DeleteSet,
  deletedRanges,
  writeClocks,
  writeDeleteSet,
  writeLog,
  written,
} from "../wire/encode.ts";
import { DocumentError, refusal } from "../core/errors.ts";
import { type Bytes, bytesOf } from "../wire/input.ts";
import type { Store } from "../core/store.ts";
import type { ClientLog } from "../core/client-log.ts";
import { takeClocks } from "../wire/updates.ts";
import { takeCount, takeSmall, takeUint, writeUint } from "../wire/wire.ts";

/** A version of a document: its state vector and delete set. */
export interface Snapshot {
  readonly clocks: ReadonlyMap<number, number>;
  readonly deletes: DeleteSet;
}

/**
 * Returns a snapshot of the document's current version.
 * @example
 * const version = snapshotOf(new Doc({ client: 1, collects: false }));
 */
export function snapshotOf(doc: Doc): Snapshot {
  return { clocks: clocksOf(doc.store), deletes: deletedRanges(doc.store) };
}

/** The encoding of a version, as in `Y.encodeSnapshot`. */
export function encodeSnapshot({ clocks, deletes }: Snapshot): Uint8Array {
  return written((writer) => {
    writeDeleteSet(writer, deletes);
    writeClocks(writer, clocks);
  });
}

/**
 * Decodes the result of {@link encodeSnapshot}.
 * @throws DocumentError `malformed`, `too-large`.
 */
export function decodeSnapshot(bytes: Bytes): Snapshot {
  const reader = new Reader(bytesOf(bytes));
  try {
    const deletes = new Map<number, number[]>();
    for (let left = takeCount(reader); left > 0; left--) {
      const client = takeUint(reader);
      const ranges: number[] = [];
      for (let n = takeCount(reader); n > 0; n--) ranges.push(takeSmall(reader), takeSmall(reader));
      deletes.set(client, ranges);
    }
    const clocks = takeClocks(reader);
    if (reader.left > 0) throw new DocumentError("malformed", "bytes after the version");
    return { clocks, deletes };
  } catch (error) {
    throw refusal(error);
  }
}

/**
 * Rebuilds the document as it was at `version`, as a new document with the client id `client`.
 * @throws DocumentError `collected` if `doc` collects garbage, or if another replica had freed content of that version
 *   before `doc` received it. `out-of-range` if `doc` has not merged all changes of that version.
 * @example
 * const doc = new Doc({ client: 1, collects: false });
 * const version = snapshotOf(doc);
 * doc.root("body", SharedText).insert(0, "draft");
 * docAt(doc, version, 2).root("body", SharedText).toString(); // ""
 */
export function docAt(doc: Doc, version: Snapshot, client: number): Doc {
  if (doc.collects) {
    throw new DocumentError("collected", "history needs a document made with collects: false");
  }
  const { store } = doc;
  const logs = [...version.clocks].flatMap(([id, clock]) => {
    const log = store.knownLog(id);
    if (clock === 0) return [];
    if (log !== undefined && log.next >= clock) return [log];
    throw new DocumentError("out-of-range", `this document lacks clock ${clock} of client ${id}`);
  });
  logs.sort(byIdDescending);
  for (const log of logs) checkContent(store, log, version);
  const past = new Doc({ client, collects: false });
  // Split the items that extend beyond the version's state vector. They are merged again when the transaction ends.
  doc.transact(() => {
    for (const log of logs) store.endingAt(log.index, version.clocks.get(log.id)! - 1);
    past.apply(
      written((writer) => {
        writeUint(writer, logs.length);
        for (const log of logs) writeLog(store, writer, log, 0, version.clocks.get(log.id)!);
        writeDeleteSet(writer, version.deletes);
      }),
    );
  });
  return past;
}

/**
 * Throws `collected` if the version needs content that has been freed. An item may lack its content only if it was
 * already deleted in that version.
 */
function checkContent(store: Store, log: ClientLog, { clocks, deletes }: Snapshot): void {
  const end = clocks.get(log.id)!;
  const ranges = [...(deletes.get(log.id) ?? [])];
  sortRanges(ranges);
  for (let at = 0; at < log.count; at++) {
    const item = log.items[at]!;
    const clock = store.clock[item]!;
    if (clock >= end) return;
    const kind = store.kind(item);
    if (kind !== GC && kind !== TOMBSTONE) continue;
    const length = Math.min(store.length[item]!, end - clock);
    if (contains(ranges, clock, length)) continue;
    throw new DocumentError("collected", "another replica has garbage-collected content of this version");
  }
}
