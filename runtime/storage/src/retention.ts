/**
 * Tracks which segments each group still needs, and writes the manifest: a record of the log that
 * lists the segments and checkpoints that must exist. A file is deleted only after a manifest
 * without it is durable, so recovery can distinguish deleted files from lost ones.
 */

import { readUint53, writeUint53 } from "./frame.ts";

/** A segment file of the log. */
export interface Segment {
  readonly path: string;
  /** Sequence number of the segment's first record. */
  readonly first: number;
  /**
   * For each group with records in this segment, an upper bound on those records' sequence numbers. Filled in when the
   * segment is full.
   */
  readonly lastOf: Map<number, number>;
}

/** What the log tracks about one group. */
export interface GroupState {
  /** Bytes that the group has appended since its last checkpoint began. */
  bytes: number;
  /** Sequence number of the group's last record, or 0 if it has none. */
  last: number;
  /** Sequence number of the last finished checkpoint, 0 if there is none. */
  checkpoint: number;
}

/** The content of a manifest, the log record that lists which segments and checkpoints must exist. */
export interface Manifest {
  /** All records from this sequence number on must exist. Earlier segments may have been deleted. */
  readonly first: number;
  /**
   * For each group, the sequence number of its required checkpoint. Recovery must find that checkpoint or a later one.
   */
  readonly checkpoints: ReadonlyMap<number, number>;
}

/** Tracks which groups have records in which segments, to find the segments that can be deleted. */
export class Retention {
  readonly groups: Map<number, GroupState> = new Map<number, GroupState>();
  /** The log's segments, oldest first. The last one is being written. */
  readonly segments: Segment[] = [];

  /** The state of a group, created on first use. */
  group(group: number): GroupState {
    let state = this.groups.get(group);
    if (state === undefined) {
      state = { bytes: 0, last: 0, checkpoint: 0 };
      this.groups.set(group, state);
    }
    return state;
  }

  /** Adds a new segment, and records which groups have records in the previous one, which is now full. */
  addSegment(path: string, first: number): void {
    const full = this.segments.at(-1);
    if (full !== undefined) {
      for (const [group, { last }] of this.groups) {
        if (last >= full.first) full.lastOf.set(group, Math.min(last, first - 1));
      }
    }
    this.segments.push({ path, first, lastOf: new Map() });
  }

  /** Number of the oldest segments that no group needs. The segment that is being written is never included. */
  get deletable(): number {
    const count = this.segments.findIndex((segment) => this.holdersOf(segment).length > 0);
    return count === -1 ? this.segments.length - 1 : Math.min(count, this.segments.length - 1);
  }

  /** The groups that still need the oldest segment. */
  get holders(): readonly number[] {
    const oldest = this.segments[0];
    return oldest === undefined || this.segments.length === 1 ? [] : this.holdersOf(oldest);
  }

  /**
   * Encodes the manifest, the record that lists which files recovery needs. It omits the `deletable` segments and each
   * group's older checkpoints, so that those can be deleted.
   */
  encodeManifest(): Uint8Array {
    const entries = [...this.groups].filter(([, state]) => state.checkpoint > 0);
    const bytes = new Uint8Array(12 + entries.length * 12);
    const view = new DataView(bytes.buffer);
    writeUint53(view, 0, this.segments[this.deletable]?.first ?? 1);
    view.setUint32(8, entries.length, true);
    let at = 12;
    for (const [group, { checkpoint }] of entries) {
      view.setUint32(at, group, true);
      writeUint53(view, at + 4, checkpoint);
      at += 12;
    }
    return bytes;
  }

  private holdersOf({ lastOf }: Segment): readonly number[] {
    return [...lastOf.keys()].filter((group) => lastOf.get(group)! >= this.group(group).checkpoint);
  }
}

/** Decodes a manifest; undefined if these bytes are not one. */
export function decodeManifest(bytes: Uint8Array): Manifest | undefined {
  if (bytes.length < 12) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const count = view.getUint32(8, true);
  if (bytes.length !== 12 + count * 12) return undefined;
  const checkpoints = new Map<number, number>();
  for (let at = 12; at < bytes.length; at += 12) {
    checkpoints.set(view.getUint32(at, true), readUint53(view, at + 4));
  }
  return { first: readUint53(view, 0), checkpoints };
}
