/**
 * Tracks the snapshots that followers send on this leader's behalf. The leader delegates them because it has the
 * highest load (replica-S7).
 */

import type { NodeId } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { LogOutput, LogRequest } from "../log/ordered-log.ts";
import type { PartContext, ReplicaPeerMessage } from "./messages.ts";

/** If the sender is silent for this many ticks of the retry timer, the leader sends the snapshot itself. */
const MAX_QUIET_TURNS = 4;

interface Delegated {
  readonly sender: NodeId;
  /** The snapshot's last index. The leader keeps the entries after it for the receiver. */
  index: Index;
  /** Ticks of the retry timer since the sender's last message. */
  quietTurns: number;
}

export class SnapshotDelegation {
  /** Delegated transfers by receiver. */
  private readonly delegated: Map<NodeId, Delegated> = new Map();

  /** The lowest index of any delegated snapshot. Its receiver still needs the entries after that index. */
  get oldestIndex(): Index {
    return Math.min(...[...this.delegated.values()].map(({ index }) => index));
  }

  /** Asks a follower to send a snapshot. Returns false if this node has to send it itself. */
  delegate(
    ctx: PartContext,
    { to, atLeast, sources }: Extract<LogOutput, { type: "snapshotWanted" }>,
  ): boolean {
    // After a failed delegated transfer, the leader sends the snapshot itself.
    const [sender = ctx.self] = this.delegated.has(to) ? [] : sources;
    this.delegated.delete(to);
    if (sender === ctx.self) return false;
    this.delegated.set(to, { sender, index: atLeast, quietTurns: 0 });
    ctx.sendEagerly(sender, { type: "sendSnapshot", to, atLeast });
    return true;
  }

  /**
   * Handles a sender's status message. If the transfer has ended, returns the request that tells the log its outcome.
   */
  onStatus(
    from: NodeId,
    { to, state, index }: Extract<ReplicaPeerMessage, { type: "snapshotStatus" }>,
  ): LogRequest | undefined {
    const delegated = this.delegated.get(to);
    if (delegated?.sender !== from) return undefined;
    delegated.quietTurns = 0;
    if (state === "failed") return failed(to, delegated);
    if (state === "sending") {
      delegated.index = index;
      return undefined;
    }
    this.delegated.delete(to);
    return { type: "snapshotSent", to, index };
  }

  /**
   * Called on each tick of the retry timer. Returns a failure report for the log for each sender that has gone silent.
   */
  repeat(): readonly LogRequest[] {
    return [...this.delegated]
      .filter(([, delegated]) => ++delegated.quietTurns > MAX_QUIET_TURNS)
      .map(([to, delegated]) => failed(to, delegated));
  }

  /** Forgets all delegated transfers, because this node no longer leads. The followers continue to send them. */
  clear(): void {
    this.delegated.clear();
  }
}

/** Returns the failure report for the log, and stops keeping entries for the receiver, which may never return. */
function failed(to: NodeId, delegated: Delegated): LogRequest {
  delegated.index = Infinity;
  return { type: "snapshotFailed", to };
}
