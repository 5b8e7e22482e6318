/**
 * The master's view of one session: its lease, and the notices (invalidations and events) that the client has not
 * acknowledged yet.
 */

import type { Notice } from "./calls.ts";

/** A KeepAlive without an answer yet. */
export interface PendingKeepAlive {
  readonly call: number;
  /** When the KeepAlive arrived. */
  readonly at: number;
}

export class Lease {
  end: number;
  /** Whether the session is being ended, in which case its lease is not renewed. */
  isEnding = false;
  keepAlive: PendingKeepAlive | undefined;
  /**
   * Whether the log is being asked to confirm that this node is still the master, so that the KeepAlive can be
   * answered.
   */
  isConfirming = false;
  /**
   * Since when the client has left notices unacknowledged: the time of the oldest notice, or of its last
   * acknowledgement if that is later.
   */
  private since = 0;
  /** Number of the last acknowledged notice. */
  private acknowledged = 0;
  private notices: Notice[] = [];
  /** Files that the client must drop from its cache, with the number of the notice. */
  private readonly dropped: Map<string, number> = new Map();

  constructor(end: number) {
    this.end = end;
  }

  get pending(): readonly Notice[] {
    return this.notices;
  }

  /** Number of the last notice. */
  get last(): number {
    return this.acknowledged + this.notices.length;
  }

  /**
   * Extends the lease. While notices are unacknowledged, the lease counts from when the client last made progress, so a
   * client that never acknowledges cannot block changes for ever.
   */
  renew(at: number, leaseMs: number): void {
    const from = this.notices.length === 0 ? at : Math.min(at, this.since);
    this.end = Math.max(this.end, from + leaseMs);
  }

  push(now: number, notice: Notice): void {
    if (this.notices.length === 0) this.since = now;
    this.notices.push(notice);
  }

  /** Whether a notice to drop a file was sent to the client and is not acknowledged yet. */
  isDropping(path: string): boolean {
    return this.dropped.has(path);
  }

  /**
   * Queues a notice that tells the client to drop a file, unless one is already pending. Returns that notice's number.
   */
  drop(now: number, path: string): number {
    const earlier = this.dropped.get(path);
    if (earlier !== undefined) return earlier;
    this.push(now, { type: "stale", path });
    this.dropped.set(path, this.last);
    return this.last;
  }

  /** Records that the client has processed all notices up to `seen`. Returns the files that it has dropped. */
  acknowledge(now: number, seen: number): readonly string[] {
    const count = Math.min(seen, this.last) - this.acknowledged;
    if (count <= 0) return [];
    this.acknowledged += count;
    this.since = now;
    this.notices = this.notices.slice(count);
    const paths = [...this.dropped].filter(([, number]) => number <= this.acknowledged);
    for (const [path] of paths) this.dropped.delete(path);
    return paths.map(([path]) => path);
  }
}
