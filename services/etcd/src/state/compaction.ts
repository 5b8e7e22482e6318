/**
 * The sweeper, which removes compacted history. A compaction takes effect immediately by setting the first readable
 * revision. The sweeper removes the unreadable changes later, segment by segment, in bounded steps. Responses, digests
 * and hashes do not depend on how far it has come.
 *
 * For each key, the newest version at or before the compacted revision is kept unless it is a deletion, and so are all
 * later changes. All changes *at* the compacted revision are kept until the next compaction, so that a watch that
 * resumes exactly there misses no deletion (etcd's issues 18089 and 19179).
 */

import { type Keyspace } from "./keyspace.ts";
import { type LogPosition } from "./log.ts";
import { Segment, SEGMENT_BYTES, SEGMENT_SLOTS } from "./segment.ts";

/**
 * A segment of the history is rewritten only if that frees at least a quarter of it. This holds if a quarter of its
 * changes are superseded. It also holds if the superseded values on disk add up to a quarter of the segment's size in
 * memory.
 */
const REWRITE_RATIO = 4;

export class Sweeper {
  /** Index of the next segment to examine. */
  private next = 0;
  /** Whether there may be changes to remove. */
  private pending = false;
  /** Number of changes that may be examined before the next pause. */
  private credit = 0;

  /** Whether to rewrite every segment that has a superseded change, even if that frees little. */
  private isThorough = false;

  /** Starts again at the first segment, after a compaction. */
  restart(isThorough: boolean = false): void {
    this.isThorough = isThorough || (this.isThorough && this.pending);
    this.next = 0;
    this.pending = true;
    this.credit = 0;
  }

  /** Whether removal has finished. Compacted changes may remain in segments where rewriting would free too little. */
  get idle(): boolean {
    return !this.pending;
  }

  /**
   * Continues the removal. It does nothing while a snapshot is open or a `Pin` still needs the compacted history.
   * @param budget - Number of changes to examine. Unused budget is saved for later calls, since a segment of up to 1024
   *   changes is processed as a whole.
   */
  sweep(keyspace: Keyspace, budget: number): void {
    if (!this.pending) return;
    this.credit += budget;
    if (keyspace.isPinned) {
      this.credit = 0;
      return;
    }
    while (this.credit > 0) {
      const segment = keyspace.log.segments[this.next];
      const bound = keyspace.compactRevision;
      if (segment === undefined || segment.count === 0 || segment.modAt(0) >= bound) {
        this.pending = false;
        return;
      }
      if (!(this.isThorough ? segment.superseded > 0 : isWorthwhile(segment))) {
        this.credit--;
        this.next++;
        continue;
      }
      if (this.credit < segment.count) return;
      this.credit -= segment.count;
      this.rewrite(keyspace, segment);
    }
  }

  /**
   * Replaces a segment of the history by a copy without the compacted changes. The copy is merged with the preceding
   * segment if both are small.
   */
  private rewrite(keyspace: Keyspace, segment: Segment): void {
    const { log, compactRevision } = keyspace;
    const kept: LogPosition[] = [];
    for (const place of placesOf(segment)) {
      const { slot } = place;
      if (isReadable(segment, slot, compactRevision)) kept.push(place);
      else if (segment.refAt(slot) !== 0) keyspace.values.release(segment.refAt(slot));
      // Compaction removes a key's newest change only if that change is a deletion. Nothing of the key is left then, so
      // remove it from the indexes too.
      else if (segment.isNewestAt(slot, Infinity)) keyspace.forget(segment.keyAt(slot));
    }
    if (kept.length === 0) return log.replace(this.next, 1, undefined);
    const before = log.segments[this.next - 1];
    const isCompacted = segment.modAt(segment.count - 1) < compactRevision;
    if (before !== undefined && isCompacted && fits(before, kept)) {
      log.replace(this.next - 1, 2, segmentOf([...placesOf(before), ...kept], compactRevision));
    } else log.replace(this.next++, 1, segmentOf(kept, compactRevision));
  }
}

function isWorthwhile({ superseded, supersededBytes, count, footprint }: Segment): boolean {
  return superseded * REWRITE_RATIO >= count || supersededBytes * REWRITE_RATIO >= footprint;
}

function placesOf(segment: Segment): readonly LogPosition[] {
  return Array.from({ length: segment.count }, (_, slot) => ({ segment, slot }));
}

function fits(before: Segment, places: readonly LogPosition[]): boolean {
  return (
    before.sequences !== undefined &&
    before.count + places.length <= SEGMENT_SLOTS &&
    before.byteLength + byteLengthOf(places) <= SEGMENT_BYTES
  );
}

/**
 * Copies changes into a new segment of exactly their size. Growing the buffers step by step would leave several times
 * as much garbage.
 */
function segmentOf(places: readonly LogPosition[], compactRevision: number): Segment {
  const copy = new Segment(places[0]!.segment.first, places.length, byteLengthOf(places));
  for (const { segment, slot } of places) copy.adopt(segment, slot, compactRevision);
  return copy;
}

function byteLengthOf(places: readonly LogPosition[]): number {
  let bytes = 0;
  for (const { segment, slot } of places) {
    bytes += segment.keyLengthAt(slot) + segment.smallLengthAt(slot);
  }
  return bytes;
}

/**
 * Whether a change survives compaction. It does if it is at or after the compacted revision, or if it holds the value
 * that its key had at that revision.
 */
export function isReadable(segment: Segment, slot: number, compactRevision: number): boolean {
  if (segment.modAt(slot) >= compactRevision) return true;
  return segment.versionAt(slot) !== 0 && segment.isNewestAt(slot, compactRevision);
}
