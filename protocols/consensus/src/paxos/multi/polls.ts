/**
 * Polls before phase one, after the ballot leader election of OmniPaxos (Ng, Haridi & Carbone 2023). A node without a
 * leader asks the others whether they have one, and prepares a ballot only if the nodes without a leader include a
 * quorum of each phase. Polls change no durable state, and only liveness depends on them.
 */

import type { NodeId } from "@quorate/kernel";

import { QUICK_ROUNDS } from "../../leader/settings.ts";
import type { Configuration } from "../../log/entry.ts";
import { isQuorumFor, type QuorumSizes } from "./quorums.ts";

/**
 * A candidate that is far behind holds back after a successful pre-vote (poll), so that a more up-to-date node can
 * lead. It does so at most this many times in a row.
 */
const MAX_DEFERRALS = 4;

export class Polls {
  /** Number of the latest poll, which its answers contain. */
  round = 0;
  /** Nodes that have no leader, according to their answers to the latest poll. */
  private supporters: Set<NodeId> = new Set();
  /**
   * Whether the latest poll found a better candidate. That is a node that may lead, and knows so many more chosen
   * values than this node that they would not fit in one message.
   */
  private isFarBehind = false;
  /** How many polls in a row have found this node far behind. Reset when it follows a leader. */
  private deferrals = 0;

  /** Begins a poll. */
  begin(): void {
    this.round++;
    this.supporters = new Set();
    this.deferrals = this.isFarBehind ? this.deferrals + 1 : 0;
    this.isFarBehind = false;
  }

  /**
   * Whether the next poll must wait for a full election timeout. It must if this node is far behind, so that a more
   * up-to-date node can campaign first. It also must once the node has made all the quick polls that are allowed after
   * a start.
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
   * Whether to start phase 1 now. The nodes without a leader must form a quorum for both phases (paxos-M12). Even then,
   * a node that is far behind lets others go first a few times. If it were elected, the cluster would have to wait for
   * it to catch up (paxos-M25).
   */
  isWon(configuration: Configuration, quorums: QuorumSizes): boolean {
    if (this.isFarBehind && this.deferrals < MAX_DEFERRALS) return false;
    const supports = (node: NodeId) => this.supporters.has(node);
    return (["prepare", "accept"] as const).every((phase) => isQuorumFor(phase, configuration, quorums, supports));
  }

  /** Called when this node has found a leader. Resets the count of polls in which it let others go first. */
  end(): void {
    this.deferrals = 0;
  }
}
