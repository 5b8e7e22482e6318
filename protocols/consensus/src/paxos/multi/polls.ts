/**
 * Polls before phase one, after the ballot leader election of OmniPaxos (Ng, Haridi & Carbone 2023). A node without a
 * leader asks the others whether they have one, and prepares a ballot only if the nodes without a leader include a
 * quorum of each phase. Polls change no durable state, and only liveness depends on them.
 */

import type { NodeId } from "@quorate/kernel";

import { QUICK_ROUNDS } from "../../leader/settings.ts";
import type { Configuration } from "../../log/entry.ts";
import { isQuorumFor, type QuorumSizes } from "./quorums.ts";

/** A candidate that is far behind lets others win at most this many polls in a row. */
const MAX_DEFERRALS = 4;

export class Polls {
  /** Number of the latest poll, which its answers contain. */
  round = 0;
  /** Nodes that have no leader, according to their answers to the latest poll. */
  private supporters: Set<NodeId> = new Set();
  /** Whether a supporter that could lead is ahead of this node by more chosen values than fit in one message. */
  private isFarBehind = false;
  /** Number of consecutive polls with `isFarBehind` since this node last followed a leader. */
  private deferrals = 0;

  /** Begins a poll. */
  begin(): void {
    this.round++;
    this.supporters = new Set();
    this.deferrals = this.isFarBehind ? this.deferrals + 1 : 0;
    this.isFarBehind = false;
  }

  /**
   * Whether the next poll must wait for a full election timeout, because this node has deferred to a more advanced one
   * or has used up its quick polls.
   */
  get mustWait(): boolean {
    return this.deferrals > 0 || this.round > QUICK_ROUNDS;
  }

  /**
   * Counts a node that has answered that it has no leader either.
   * @param isFarAhead - Whether the supporter could lead and this node is far behind it.
   */
  addSupporter(node: NodeId, isFarAhead: boolean): void {
    this.supporters.add(node);
    if (isFarAhead) this.isFarBehind = true;
  }

  /**
   * Whether to prepare a ballot now, because quorums of both phases have no leader (paxos-M12). A node that lacks
   * many values would delay all others, so it defers to them a few times (paxos-M25).
   */
  isWon(configuration: Configuration, quorums: QuorumSizes): boolean {
    if (this.isFarBehind && this.deferrals < MAX_DEFERRALS) return false;
    const supports = (node: NodeId) => this.supporters.has(node);
    return (["prepare", "accept"] as const).every((phase) =>
      isQuorumFor(phase, configuration, quorums, supports),
    );
  }

  /** Resets the count of deferrals, because this node has found a leader. */
  end(): void {
    this.deferrals = 0;
  }
}
