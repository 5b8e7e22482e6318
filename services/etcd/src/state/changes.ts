/**
 * The changes since a revision, for watches.
 *
 * A batch contains complete revisions only, so a watcher never receives a part of a transaction.
 * Both the events of a batch and the examined changes are limited, so that a watch of a rarely
 * changed key takes many short steps instead of a long one.
 */

import { type Binary, endOf } from "../wire/binary.ts";
import { type KeyValue } from "../wire/kv.ts";
import { type Keyspace } from "./keyspace.ts";
import { type Place } from "./log.ts";

/** The requested changes. */
export interface ChangeQuery {
  /** The first revision, from 1. */
  readonly from: number;
  readonly key: Binary;
  /** As in requests: "" for one key, "\0" for no end. */
  readonly rangeEnd: Binary;
  /** Whether events contain the previous value, unless it is compacted. */
  readonly prevKv: boolean;
  /** Selects among the keys of the range. */
  readonly isWanted?: ((key: Binary) => boolean) | undefined;
  /** Number of events after which a batch ends, at the next end of a revision. */
  readonly maxEvents: number;
  /** Number of examined changes after which a batch ends, at the next end of a revision. */
  readonly maxChanges?: number;
  /** Size of keys and values after which a batch ends, at the next end of a revision. */
  readonly maxBytes?: number;
}

export interface Event {
  readonly type: "put" | "delete";
  /** For a deletion, only the key and the mod revision are set. */
  readonly kv: KeyValue;
  readonly prevKv: KeyValue | undefined;
}

export type Changes =
  | {
      readonly type: "changes";
      readonly events: readonly Event[];
      /**
       * The start of the next batch. One more than the current revision if there are no more
       * changes.
       */
      readonly next: number;
    }
  | { readonly type: "compacted"; readonly compactRevision: number };

/**
 * Returns the next batch of events. If `from` is in the future, the batch is empty and `next` is
 * `from`.
 */
export function changesSince(keyspace: Keyspace, query: ChangeQuery): Changes {
  const { compactRevision } = keyspace;
  if (query.from < compactRevision) return { type: "compacted", compactRevision };
  if (query.from > keyspace.revision) return { type: "changes", events: [], next: query.from };
  const { segments } = keyspace.log;
  const { key, prevKv, maxEvents, maxChanges = 4096, maxBytes = Infinity } = query;
  const end = query.rangeEnd === "" ? `${key}\0` : endOf(query.rangeEnd);
  const events: Event[] = [];
  let { index, slot } = keyspace.log.startOf(query.from);
  let looked = 0;
  let bytes = 0;
  let revision = query.from;
  for (; index < segments.length; index++, slot = 0) {
    const segment = segments[index]!;
    for (; slot < segment.count; slot++) {
      const mod = segment.modAt(slot);
      if (mod > revision) {
        // The changes of a command that is being applied in slices.
        if (mod > keyspace.revision) return { type: "changes", events, next: mod };
        if (events.length >= maxEvents || looked >= maxChanges || bytes >= maxBytes) {
          return { type: "changes", events, next: mod };
        }
        revision = mod;
      }
      looked++;
      if (segment.compareKey(slot, key) < 0) continue;
      if (end !== undefined && segment.compareKey(slot, end) >= 0) continue;
      if (query.isWanted?.(segment.keyAt(slot)) === false) continue;
      bytes += segment.keyLengthAt(slot) + segment.valueLengthAt(slot);
      events.push(eventAt(keyspace, { segment, slot }, prevKv));
    }
  }
  return { type: "changes", events, next: keyspace.revision + 1 };
}

function eventAt(keyspace: Keyspace, place: Place, prevKv: boolean): Event {
  const kv = keyspace.keyValueAt(place);
  return {
    type: kv.version === 0 ? "delete" : "put",
    kv,
    // A key that was just created has no previous value, even if it had one earlier in the same
    // transaction.
    prevKv:
      prevKv && kv.createRevision !== kv.modRevision
        ? previousOf(keyspace, place, kv.modRevision)
        : undefined,
  };
}

/** The value of the key before a change, if it existed and is not compacted. */
function previousOf(keyspace: Keyspace, place: Place, revision: number): KeyValue | undefined {
  if (revision - 1 < keyspace.compactRevision) return undefined;
  let previous = keyspace.log.before(place);
  while (previous !== undefined && previous.segment.modAt(previous.slot) === revision) {
    previous = keyspace.log.before(previous);
  }
  if (previous === undefined || previous.segment.versionAt(previous.slot) === 0) return undefined;
  return keyspace.keyValueAt(previous);
}
