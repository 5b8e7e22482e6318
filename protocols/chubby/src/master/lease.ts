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
   * Whether the master is waiting for the replicated log to confirm that no other master has taken over. Only then may
   * it answer the session's KeepAlive.
   */
  isConfirming = false;
  /**
   * The time since which the client has owed an acknowledgement: when the oldest unacknowledged notice was queued, or
   * when the client last acknowledged one, whichever is later.
   */
  private since = 0;
  /** Sequence number of the last invalidation or event that the client has acknowledged. */
  private acknowledged = 0;
  private notices: Notice[] = [];
  /**
   * The files that the client must drop from its cache, each with the sequence number of the invalidation that says so.
   */
  private readonly dropped: Map<string, number> = new Map();

  constructor(end: number) {
    this.end = end;
  }

  get pending(): readonly Notice[] {
    return this.notices;
  }

  /** Sequence number of the last invalidation or event that was queued for the client. */
  get last(): number {
    return this.acknowledged + this.notices.length;
  }

  /**
   * Extends the lease to `leaseMs` after `at`. If the client owes an acknowledgement of an invalidation or event, the
   * lease counts instead from when the master began to wait for it. So a client that never acknowledges loses its
   * lease, and cannot block changes for ever.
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
