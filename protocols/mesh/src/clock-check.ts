/**
 * Notices that this member's time of day is far from the others' (mesh-R15). Expiry times are times of day, so such a
 * member drops data too early or too late, and so do the others with the data that it writes.
 */

import type { NodeId } from "@quorate/kernel";

import type { Ctx } from "./vocabulary.ts";

/** Clocks that differ by more than this are far apart. */
export const CLOCK_TOLERANCE_MS = 1000;
/** The decision rests on this many other members, or on all in a smaller mesh. */
const SAMPLED_MEMBERS = 3;

export class ClockCheck {
  /**
   * Whether one of the members that answered most recently has a clock far from ours. If so, we cannot compare our
   * timestamps with theirs.
   */
  hasSkew = false;
  /**
   * For the members that have answered most recently, by how much our clock is at least ahead of theirs. It is negative
   * if ours is behind, and 0 if the round trip explains the difference.
   */
  private readonly offsets: Map<NodeId, number> = new Map();
  private isReported = false;

  /**
   * Records that `from` read `theirsMs` on its clock at some moment between our `askedMs` and `nowMs`. Reports a wrong
   * clock once, if most samples agree, so that one member with a wrong clock does not alarm all the others.
   */
  onSample(ctx: Ctx, from: NodeId, askedMs: number, theirsMs: number, nowMs: number, others: number): void {
    const { offsets } = this;
    offsets.delete(from);
    offsets.set(from, Math.max(0, askedMs - theirsMs) + Math.min(0, nowMs - theirsMs));
    if (offsets.size > SAMPLED_MEMBERS) offsets.delete([...offsets.keys()][0]!);
    this.hasSkew = [...offsets.values()].some((ms) => Math.abs(ms) > CLOCK_TOLERANCE_MS);
    if (offsets.size < Math.min(SAMPLED_MEMBERS, others)) return;
    const sorted = [...offsets.values()].toSorted((a, b) => a - b);
    const [low, high] = [sorted[(sorted.length - 1) >> 1]!, sorted[sorted.length >> 1]!];
    const aheadMs = Math.max(0, low) + Math.min(0, high);
    const isFar = Math.abs(aheadMs) > CLOCK_TOLERANCE_MS;
    if (isFar && !this.isReported) ctx.outputEagerly({ type: "clock", aheadMs });
    // A clock that wavers around the tolerance is reported only once.
    this.isReported = isFar || (this.isReported && Math.abs(aheadMs) > CLOCK_TOLERANCE_MS / 2);
  }

  onLeave(address: NodeId): void {
    this.offsets.delete(address);
  }
}
