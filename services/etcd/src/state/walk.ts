/** Reads the whole log in steps, for hashes and for etcd's snapshots. */

import type { Keyspace } from "./keyspace.ts";
import type { LogPosition } from "./log.ts";
import { type Segment, STEP_COST } from "./segment.ts";

/**
 * What a long read yields between two steps. A promise means that the next values are being loaded from disk, and the
 * caller must wait for it before continuing.
 */
export type Pause = Promise<void> | undefined;

/** Large values are loaded from disk ahead of time, in batches of this many bytes. */
const AHEAD_BYTES = 4 << 20;

export function isPause(step: object | undefined): step is Pause {
  return step === undefined || step instanceof Promise;
}

/**
 * Iterates over the wanted changes up to a revision, in order. The caller must have a {@link Keyspace.hold}.
 * @param readsValues - Whether the caller reads the values, so that they should be loaded ahead.
 */
export function* walk(
  keyspace: Keyspace,
  revision: number,
  isWanted: (segment: Segment, slot: number) => boolean,
  readsValues: boolean = true,
): Generator<LogPosition | Pause, void> {
  for (const segment of keyspace.log.segments) {
    for (let slot = 0; slot < segment.count && segment.modAt(slot) <= revision;) {
      const places: LogPosition[] = [];
      for (let bytes = 0; bytes < AHEAD_BYTES && slot < segment.count; slot++) {
        if (segment.modAt(slot) > revision || !isWanted(segment, slot)) continue;
        places.push({ segment, slot });
        bytes += segment.valueLengthAt(slot);
      }
      yield readsValues ? keyspace.readAhead(places) : undefined;
      let cost = 0;
      for (const place of places) {
        yield place;
        cost += segment.readCostAt(place.slot);
        if (cost < STEP_COST) continue;
        cost = 0;
        yield undefined;
      }
    }
  }
}
