/**
 * Remembers which batches a leader has proposed, so that it can drop duplicates. Nodes resend unacknowledged batches,
 * and if the leader proposed every copy, a slow log would grow faster than it commits.
 */

import type { NodeId } from "@quorate/kernel";

import type { Batch } from "./batch.ts";

interface Proposed {
  readonly epoch: number;
  /** The last batch proposed without a gap before it. */
  last: number;
  /** The highest batch proposed after a gap. */
  ahead: number;
  /** The value of `last` when a batch was last proposed after a gap. */
  gapAfter: number;
}

export class ProposedBatches {
  private readonly proposed: Map<NodeId, Proposed> = new Map();

  /**
   * Whether to propose a batch.
   *
   * A batch after a gap has no effect, except that its node learns of the gap and resends from
   * there (replica-S3). One such batch per gap is enough.
   *
   * @param executed - The last batch of that epoch of the node that was executed.
   */
  admits(
    { client, epoch, sequence }: Pick<Batch, "client" | "epoch" | "sequence">,
    executed: number,
  ): boolean {
    const proposed = this.of(client, epoch);
    const last = Math.max(executed, proposed.last);
    if (sequence <= last) return false;
    if (sequence === last + 1) {
      proposed.last = sequence;
      return true;
    }
    // The batch follows a gap. The gap may be only apparent, because this node may have executed fewer batches than the
    // sender.
    if (sequence <= proposed.ahead && proposed.gapAfter === last) return false;
    proposed.ahead = Math.max(proposed.ahead, sequence);
    proposed.gapAfter = last;
    return true;
  }

  /** Whether all batches up to `sequence` are proposed or executed. */
  hasAll(client: NodeId, epoch: number, sequence: number, executed: number): boolean {
    const proposed = this.proposed.get(client);
    return sequence <= Math.max(executed, proposed?.epoch === epoch ? proposed.last : 0);
  }

  /**
   * Forgets all proposals. Called when the leader changes or the log rejects a batch, because any proposed batch may
   * then be missing from the log.
   */
  clear(): void {
    this.proposed.clear();
  }

  private of(client: NodeId, epoch: number): Proposed {
    const known = this.proposed.get(client);
    if (known?.epoch === epoch) return known;
    const fresh = { epoch, last: 0, ahead: 0, gapAfter: -1 };
    this.proposed.set(client, fresh);
    return fresh;
  }
}
