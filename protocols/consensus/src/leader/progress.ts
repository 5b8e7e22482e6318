/**
 * The leader's view of one member: how far the member's log matches (Raft's `matchIndex` and `nextIndex`), and which
 * messages are in flight to it. A member is in one of three states:
 *
 * - `probe`: the last matching entry is unknown, so the leader sends one message at a time.
 * - `replicate`: the last matching entry is known, so messages are pipelined within a window.
 * - `snapshot`: the next entry is compacted, so no entries are sent until a snapshot is installed.
 */

import type { Index } from "../log/entry.ts";

interface Inflight {
  readonly index: Index;
  readonly bytes: number;
}

export class Progress {
  state: "probe" | "replicate" | "snapshot" = "probe";
  /**
   * Raft's `matchIndex`: the member's durable log matches the leader's up to this index. It decreases only if the
   * member's disk has lost entries.
   */
  match: Index = 0;
  /** Raft's `nextIndex`: the index of the next entry to send to the member. Always above `match`. */
  next: Index;
  /** Whether a probe is in flight. The next heartbeat allows another one. */
  probing = false;
  /**
   * The number of the leader's latest heartbeat at the time of the last `rewind`, which resends missing entries.
   * Answers to heartbeats up to this number were given before the resend. They still report the same entries as
   * missing, and must not trigger another resend.
   */
  rewoundAt = 0;
  /** Whether the member has answered since the last quorum check. */
  active = true;
  /** The value that `active` had just before the last quorum check. */
  private wasActive = true;
  /** The latest round of heartbeats that the member has answered. */
  round = 0;
  /** The highest commit index sent to the member. */
  sentCommit: Index = 0;
  /** Whether the member reports that its disk or event loop is slow. */
  slow = false;
  /** Whether the member is among those that get new entries at once during a stream of commands (log-L11). */
  isInQuorum = true;
  /**
   * Whether the member confirmed the last batch of reads. During a stream of reads, only such members are asked
   * (log-L11).
   */
  confirmsReads = true;
  /** Until this time nothing is held back from the member, because its users wait for answers (log-L11). */
  waitsUntil: number = -Infinity;
  /**
   * A member catches up in rounds (Ongaro's dissertation, §4.2.1). Each round ends when the member has all entries that
   * the leader had at the round's beginning. This is the last of those entries, or undefined while the member has the
   * whole log.
   */
  private roundEnd: Index | undefined;
  private roundBegan: number;
  /** Duration of the last completed catch-up round. */
  private roundMs = Infinity;
  private inflight: Inflight[] = [];
  private inflightBytes = 0;

  /** @param next - The first entry to send. */
  constructor(next: Index, now: number) {
    this.next = next;
    this.roundEnd = next - 1;
    this.roundBegan = now;
  }

  /** The latest heartbeat round in which this member has confirmed the leader's authority. */
  get confirmedRound(): number {
    return this.round;
  }

  /** Called at each quorum check. The member has to answer again to count as active in the new period. */
  beginPeriod(): void {
    this.wasActive = this.active;
    this.active = false;
  }

  /** Whether the member has answered since the last quorum check, or in the period before that check. */
  get isRecent(): boolean {
    return this.active || this.wasActive;
  }

  /**
   * Called when the member acknowledges entries. Ends its catch-up round if that is complete, and starts the next one.
   */
  measureRound(lastIndex: Index, now: number): void {
    if (this.roundEnd !== undefined && this.match >= this.roundEnd) {
      // If the member has the whole log, record a duration of 0, because it has nothing left to catch up on.
      this.roundMs = this.match >= lastIndex ? 0 : now - this.roundBegan;
      this.roundEnd = undefined;
    }
    if (this.roundEnd !== undefined || this.match >= lastIndex) return;
    this.roundEnd = lastIndex;
    this.roundBegan = now;
  }

  /**
   * Whether the member could vote without delaying commits. Both its last catch-up round and the current one must have
   * taken less than `withinMs`, an election timeout (raft-R30).
   */
  isCaughtUp(now: number, withinMs: number): boolean {
    const keepsUp = this.roundEnd === undefined || now - this.roundBegan < withinMs;
    return this.isRecent && this.state === "replicate" && this.roundMs < withinMs && keepsUp;
  }

  /** Whether the flow control window has room for another message with entries. */
  hasRoom(messages: number, bytes: number): boolean {
    if (this.state === "probe") return !this.probing;
    return this.inflight.length < messages && this.inflightBytes < bytes;
  }

  /** Records that the member's users wait for answers, so that nothing is held back from it until `time`. */
  waitUntil(time: number): void {
    this.waitsUntil = time;
  }

  /** Whether appends are in flight. */
  get hasInflight(): boolean {
    return this.inflight.length > 0;
  }

  sent(last: Index, bytes: number): void {
    if (this.state === "probe") {
      this.probing = true;
      return;
    }
    this.next = last + 1;
    this.inflight.push({ index: last, bytes });
    this.inflightBytes += bytes;
  }

  /**
   * Records that the member's log matches up to `index`. Returns whether `match` has advanced.
   * @param base - The last compacted index of the leader's log. A member that waits for a snapshot keeps waiting until
   *   it has acknowledged this index.
   */
  matched(index: Index, base: Index): boolean {
    const news = index > this.match;
    if (news) this.match = index;
    this.next = Math.max(this.next, this.match + 1);
    if (this.state === "snapshot" && this.match < base) return news;
    if (this.state !== "replicate") {
      this.state = "replicate";
      this.next = this.match + 1;
      this.clear();
    }
    let answered = 0;
    while (answered < this.inflight.length && this.inflight[answered]!.index <= index) {
      this.inflightBytes -= this.inflight[answered++]!.bytes;
    }
    if (answered > 0) this.inflight.splice(0, answered);
    return news;
  }

  /**
   * Records that the member rejected an append because it lacks the entry at `prevIndex`. The logs can match up to
   * `hint` at most. Returns false if the rejection is outdated.
   */
  rejected(prevIndex: Index, hint: Index): boolean {
    const stale = this.state === "replicate" ? prevIndex <= this.match : prevIndex !== this.next - 1;
    if (this.state === "snapshot" || stale) return false;
    this.probeFrom(Math.max(this.match + 1, Math.min(prevIndex, hint + 1)));
    return true;
  }

  /** Records that the member's disk has lost its entries from `index` on, so that they are sent again. */
  lost(index: Index): void {
    this.match = Math.min(this.match, index - 1);
    this.sentCommit = Math.min(this.sentCommit, index - 1);
    if (this.state !== "snapshot") this.probeFrom(index);
  }

  probeFrom(next: Index): void {
    this.state = "probe";
    this.next = next;
    this.clear();
  }

  /**
   * Sends the entries from `next` on again, because the member lacks them, perhaps after damage to its disk. The
   * messages in flight are forgotten.
   */
  rewind(next: Index): void {
    this.next = next;
    this.match = Math.min(this.match, next - 1);
    this.clear();
  }

  awaitSnapshot(): void {
    this.state = "snapshot";
    this.clear();
  }

  private clear(): void {
    this.probing = false;
    this.inflight = [];
    this.inflightBytes = 0;
  }
}
