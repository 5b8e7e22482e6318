/**
 * Remembers which batches a leader has proposed, so that it can drop duplicates. Nodes resend unacknowledged batches,
 * and if the leader proposed every copy, a slow log would grow faster than it commits.
 */

import type { NodeId } from "@quorate/kernel";

import type { BatchId } from "./batch.ts";

interface Proposed {
  readonly incarnation: number;
  /** The leader has proposed all of the node's batches up to this sequence number. */
  last: number;
  /**
   * The highest sequence number that the leader has proposed although an earlier batch from the same node was missing.
   */
  ahead: number;
  /**
   * The value of `last` when the leader most recently proposed a batch out of order. The missing batch is the one after
   * this number.
   */
  gapAfter: number;
}

export class ProposedBatches {
  private readonly proposed: Map<NodeId, Proposed> = new Map();

  /**
   * Whether the leader should propose a batch that a node has sent.
   *
   * If an earlier batch from that node is missing, this one will be committed but not executed. That is still useful,
   * because the node sees the commit and resends from the missing batch on (replica-S3). So the leader proposes such a
   * batch, but drops further copies while the same batch is missing.
   * @param executed - Sequence number of the last executed batch from that node and incarnation.
   */
  admits({ client, incarnation, sequence }: BatchId, executed: number): boolean {
    const proposed = this.of(client, incarnation);
    const last = Math.max(executed, proposed.last);
    if (sequence <= last) return false;
    if (sequence === last + 1) {
      proposed.last = sequence;
      return true;
    }
    // An earlier batch seems to be missing. It may also be in the log already, because this leader may have executed
    // less of the log than the sender has.
    if (sequence <= proposed.ahead && proposed.gapAfter === last) return false;
    proposed.ahead = Math.max(proposed.ahead, sequence);
    proposed.gapAfter = last;
    return true;
  }

  /** Whether all batches up to `sequence` are proposed or executed. */
  hasAll(client: NodeId, incarnation: number, sequence: number, executed: number): boolean {
    const proposed = this.proposed.get(client);
    return sequence <= Math.max(executed, proposed?.incarnation === incarnation ? proposed.last : 0);
  }

  /**
   * Forgets all proposals. Called when the leader changes or the log rejects a batch, because any proposed batch may
   * then be missing from the log.
   */
  clear(): void {
    this.proposed.clear();
  }

  private of(client: NodeId, incarnation: number): Proposed {
    const known = this.proposed.get(client);
    if (known?.incarnation === incarnation) return known;
    const fresh = { incarnation, last: 0, ahead: 0, gapAfter: -1 };
    this.proposed.set(client, fresh);
    return fresh;
  }
}
