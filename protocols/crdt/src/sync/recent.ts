/**
 * A buffer of the deltas that a replica has merged most recently, each with the version before it. A peer at that
 * version needs this delta and all later ones. The buffer is bounded, so a peer that is further behind receives the
 * full state instead.
 */

import { type VersionVector } from "@quorate/clocks";

export interface Change {
  /** The version that a replica must have reached before it merges this change. */
  readonly after: VersionVector;
  /** The encoded delta. */
  readonly bytes: Uint8Array;
}

/** The most recent changes, oldest first, up to a limit in bytes. It is mutable, plain data. */
export class Recent {
  private readonly changes: Change[] = [];
  private size = 0;
  private readonly limitBytes: number;

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  add(change: Change): void {
    this.changes.push(change);
    this.size += change.bytes.length;
    while (this.size > this.limitBytes) this.size -= this.changes.shift()!.bytes.length;
  }

  /** The deltas that a replica at `version` lacks, or `undefined` if some were dropped. */
  since(version: VersionVector): readonly Change[] | undefined {
    // Search from the newest delta backwards, so that the peer gets as few deltas as possible that it already has.
    for (let start = this.changes.length - 1; start >= 0; start--) {
      if (version.includes(this.changes[start]!.after)) return this.changes.slice(start);
    }
    return undefined;
  }
}
