/**
 * Saves messages and disk writes while commands follow each other quickly (log-L11).
 *
 * A command is committed as soon as the fastest quorum has it. Sending it to the other members at once does not make it
 * faster, and neither does a message that only announces its commit. Yet with one client, these are half of all the
 * work. So during a stream of commands, the leader is *thrifty* (Moraru et al., "There Is More Consensus in Egalitarian
 * Parliaments", SOSP 2013). It sends each entry at once only to the members that committed the last one, and lets the
 * commit index travel with the next entry.
 *
 * Every few milliseconds an entry goes to all members, together with what they have missed. That is also a race, whose
 * winners form the next quorum. If one of them stops answering, a timer sends everything to everybody.
 *
 * Linearizable reads are paced in the same way, by a second pacer that counts rounds of heartbeats instead of entries.
 *
 * The pacer only delays messages, as the network may, so the safety of an engine does not depend on it.
 */

import type { Index } from "../log/entry.ts";
import type { LeaderContext } from "./context.ts";
import type { Progress } from "./progress.ts";

type HoldTimer = "hold" | "holdReads";

export class Pacer {
  /** Whether the latest entries have followed earlier ones so closely that messages are being held back. */
  isStreaming = false;
  /** The end of the leader's log when it was last seen, and the time at which it had grown to that. */
  private lastIndex: Index = 0;
  private grownAt = -Infinity;
  /** When entries were last sent to all members. */
  private sharedAt = -Infinity;
  /** Whether the entries of the present turn go to all members. */
  private isSharing = true;
  /** The commit index for which the quorum was last chosen. */
  chosenAt: Index = 0;
  private readonly timer: HoldTimer;

  constructor(timer: HoldTimer) {
    this.timer = timer;
  }

  /** Whether the present turn sends only to a quorum. */
  get isThrifty(): boolean {
    return this.isStreaming && !this.isSharing;
  }

  /** Decides what the present turn of the event loop may send. Call it after the turn's entries have been appended. */
  plan(ctx: LeaderContext, lastIndex: Index, holdMs: number): void {
    this.isSharing = false;
    if (lastIndex === this.lastIndex) return;
    const { now } = ctx;
    // Use half of `holdMs`, so that a steady stream sends its entries to all members before the timer fires.
    const periodMs = holdMs / 2;
    const isClose = now - this.grownAt < periodMs;
    [this.lastIndex, this.grownAt] = [lastIndex, now];
    this.isSharing = !this.isStreaming || now - this.sharedAt >= periodMs;
    this.isStreaming = isClose;
    if (!this.isSharing) return;
    this.sharedAt = now;
    if (isClose) ctx.setTimer(this.timer, holdMs);
  }

  /** Called when entries have been held back for as long as they may be. */
  onTimer(): void {
    this.isStreaming = false;
  }

  /** Whether the leader may now send a member the entries and the commit index that it lacks. */
  maySend(progress: Progress, now: number): boolean {
    if (!this.isThrifty || progress.state !== "replicate" || now < progress.waitsUntil) return true;
    return progress.isInQuorum && progress.next <= this.lastIndex;
  }
}
