/**
 * Tracks the snapshots that followers send on this leader's behalf. The leader delegates them because it has the
 * highest load (replica-S7).
 */

import type { NodeId } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { LogOutput, LogRequest } from "../log/ordered-log.ts";
import type { PartContext, ReplicaPeerMessage } from "./messages.ts";

/**
 * The leader can delegate a snapshot transfer to a follower. If that follower is silent for this many ticks of the
 * retry timer, the leader sends the snapshot itself.
 */
const MAX_QUIET_TICKS = 4;

interface Delegated {
  readonly sender: NodeId;
  /** The snapshot's last index. The leader keeps the entries after it for the receiver. */
  index: Index;
  /** Ticks of the retry timer since the sender's last message. */
  quietTicks: number;
}

export class SnapshotDelegation {
  /** Delegated transfers by receiver. */
  private readonly delegated: Map<NodeId, Delegated> = new Map();

  /**
   * The lowest log index at which any of the delegated snapshots ends. The leader must keep the entries after it,
   * because the snapshot's receiver will need them next.
   */
  get oldestIndex(): Index {
    return Math.min(...[...this.delegated.values()].map(({ index }) => index));
  }

  /** Asks a follower to send a snapshot. Returns false if this node has to send it itself. */
  delegate(ctx: PartContext, { to, atLeast, sources }: Extract<LogOutput, { type: "snapshotWanted" }>): boolean {
    // After a failed delegated transfer, the leader sends the snapshot itself.
    const [sender = ctx.self] = this.delegated.has(to) ? [] : sources;
    this.delegated.delete(to);
    if (sender === ctx.self) return false;
    this.delegated.set(to, { sender, index: atLeast, quietTicks: 0 });
    ctx.sendEagerly(sender, { type: "sendSnapshot", to, atLeast });
    return true;
  }

  /**
   * Handles a status message from a follower that sends a snapshot for this leader. If the transfer has ended, returns
   * the request that reports the outcome to the log.
   */
  onStatus(
    from: NodeId,
    { to, state, index }: Extract<ReplicaPeerMessage, { type: "snapshotStatus" }>,
  ): LogRequest | undefined {
    const delegated = this.delegated.get(to);
    if (delegated?.sender !== from) return undefined;
    delegated.quietTicks = 0;
    if (state === "failed") return failed(to, delegated);
    if (state === "sending") {
      delegated.index = index;
      return undefined;
    }
    this.delegated.delete(to);
    return { type: "snapshotSent", to, index };
  }

  /**
   * Called on each tick of the retry timer. Finds the transfers whose sending follower has gone silent, and returns a
   * `snapshotFailed` request to the log for each.
   */
  repeat(): readonly LogRequest[] {
    return [...this.delegated]
      .filter(([, delegated]) => ++delegated.quietTicks > MAX_QUIET_TICKS)
      .map(([to, delegated]) => failed(to, delegated));
  }

  /** Forgets all delegated snapshot transfers, because this node no longer leads. The transfers themselves continue. */
  clear(): void {
    this.delegated.clear();
  }
}

/**
 * Marks a delegated transfer as failed, and returns the request that tells the log so. The leader stops keeping entries
 * for the receiver, which may never come back.
 */
function failed(to: NodeId, delegated: Delegated): LogRequest {
  delegated.index = Infinity;
  return { type: "snapshotFailed", to };
}
