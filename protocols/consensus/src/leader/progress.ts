/**
 * The replication state of one member, as tracked by the leader: how far its log matches, and which
 * messages are in flight.
 *
 * - `probe`: the last matching entry is not known; one message at a time.
 * - `replicate`: it is known; messages are pipelined within a window.
 * - `snapshot`: the next entry is compacted; no entries are sent before a snapshot is installed.
 */

import type { Index } from "../log/entry.ts";

interface Inflight {
  readonly index: Index;
  readonly bytes: number;
}

export class Progress {
  state: "probe" | "replicate" | "snapshot" = "probe";
  /**
   * The last entry up to which the member's durable log matches the leader's. Decreases only if the member's disk has
   * lost entries.
   */
  match: Index = 0;
  /** The first entry of the next append. Always above `match`. */
  next: Index;
  /** Whether a probe is in flight. The next heartbeat allows another one. */
  probing = false;
  /** The leader's last round of heartbeats when it rewound. Answers up to that round report the same loss. */
  rewoundAt = 0;
  /** Whether the member has answered since the last quorum check. */
  active = true;
  /** `active` before the last quorum check. */
  private wasActive = true;
  /** The latest round of heartbeats that the member has answered. */
  round = 0;
  /** The highest commit index sent to the member. */
  sentCommit: Index = 0;
  /** Whether the member reports that its disk or event loop is slow. */
  slow = false;
  /**
   * Catching up is divided into rounds (dissertation, §4.2.1). A round ends when the member has this entry, which was
   * the leader's last one when the round began. Undefined while the member has the whole log.
   */
  private roundEnd: Index | undefined;
  private roundBegan: number;
  /** Duration of the last complete round. */
  private roundMs = Infinity;
  private inflight: Inflight[] = [];
  private inflightBytes = 0;

  /** @param next - The first entry to send. */
  constructor(next: Index, now: number) {
    this.next = next;
    this.roundEnd = next - 1;
    this.roundBegan = now;
  }

  /** The latest round of heartbeats that confirms the leader. */
  get confirmedRound(): number {
    return this.round;
  }

  /** The leader checks its quorum and starts another period. */
  beginPeriod(): void {
    this.wasActive = this.active;
    this.active = false;
  }

  /** The member has answered in this period or in the one before. */
  get isRecent(): boolean {
    return this.active || this.wasActive;
  }

  /** The member has acknowledged entries: ends and starts rounds of catching up. */
  measureRound(lastIndex: Index, now: number): void {
    if (this.roundEnd !== undefined && this.match >= this.roundEnd) {
      // For a member with the whole log, the next round would take no time.
      this.roundMs = this.match >= lastIndex ? 0 : now - this.roundBegan;
      this.roundEnd = undefined;
    }
    if (this.roundEnd !== undefined || this.match >= lastIndex) return;
    this.roundEnd = lastIndex;
    this.roundBegan = now;
  }

  /**
   * Whether the member would not delay commits as a voter: its last round, and the present one so far, took less than
   * an election timeout (raft-R30).
   */
  isCaughtUp(now: number, withinMs: number): boolean {
    const keepsUp = this.roundEnd === undefined || now - this.roundBegan < withinMs;
    return this.isRecent && this.state === "replicate" && this.roundMs < withinMs && keepsUp;
  }

  /** Whether the window allows another append. */
  hasRoom(messages: number, bytes: number): boolean {
    if (this.state === "probe") return !this.probing;
    return this.inflight.length < messages && this.inflightBytes < bytes;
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
   * The member's log matches up to `index`. Returns whether that is more than before.
   * @param base - The last compacted entry of the leader's log. An old acknowledgement below it does not mean that a
   * snapshot was installed.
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
   * The member does not hold the entry at `prevIndex`; the logs can match up to `hint`. Returns false if the refusal is
   * outdated.
   */
  rejected(prevIndex: Index, hint: Index): boolean {
    const stale =
      this.state === "replicate" ? prevIndex <= this.match : prevIndex !== this.next - 1;
    if (this.state === "snapshot" || stale) return false;
    this.probeFrom(Math.max(this.match + 1, Math.min(prevIndex, hint + 1)));
    return true;
  }

  /** The member's disk has lost its entries from `index` on. */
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
   * The member lacks the entries from `next` on, perhaps because its disk has lost them: they are sent again.
   * Acknowledgements in flight no longer count.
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
