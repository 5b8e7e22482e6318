/**
 * Remembers which batches a leader has proposed, so that it can drop duplicates. Nodes resend unacknowledged batches,
 * and if the leader proposed every copy, a slow log would grow faster than it commits.
 */

import type { NodeId } from "@quorate/kernel";

import type { Batch } from "./batch.ts";

interface Proposed {
  readonly epoch: number;
  /** The leader has proposed all of the node's batches up to this sequence number. */
  last: number;
  /** The highest sequence number that was proposed out of order, while an earlier batch was missing. */
  ahead: number;
  /** The value of `last` when a batch was most recently proposed out of order. It identifies the gap. */
  gapAfter: number;
}

export class ProposedBatches {
  private readonly proposed: Map<NodeId, Proposed> = new Map();

  /**
   * Whether the leader should propose a batch that a node has sent.
   *
   * A batch whose predecessor is missing will not be executed. Proposing it only tells its node to resend from the gap
   * on (replica-S3), so one such batch per gap is enough.
   * @param executed - Sequence number of the last executed batch from that node and epoch.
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
    // An earlier batch seems to be missing. It may not really be, because this leader may be behind the sender in
    // executing the log.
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
