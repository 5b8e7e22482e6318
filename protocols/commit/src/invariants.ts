/** The invariants of all commit protocols, numbered in protocols/commit/PROTOCOL.md. */

import { BoundedMap, type Invariant, type NodeId } from "@quorate/kernel";

import type { CommitVocabulary } from "./atomic-commit.ts";
import type { Outcome, TxId } from "./outcome.ts";
import type { CommitNode } from "./commit-node.ts";

/** A node of any protocol, or a process that contains one. */
type Observed = Pick<CommitNode, "branches" | "ended">;

/** How many transactions' outcomes are remembered for comparison. It exceeds the number that can be active at once. */
const TRANSACTIONS_MAX = 4096;

/**
 * Checks that all clients and resources receive the same outcome for a transaction. It looks only at outcomes that
 * nodes have reported, because a crash may undo an outcome that a node has only in memory.
 */
export class Agreement {
  static readonly invariant: Invariant<unknown> = {
    name: "commit-AC1",
    sentence: "all nodes that decide on a transaction reach the same decision, which never changes",
  };

  /** A description of the first contradiction. */
  broken: string | undefined;
  private readonly outcomes: BoundedMap<TxId, Outcome> = new BoundedMap(TRANSACTIONS_MAX);

  /** Records that a client or resource has received an outcome. A resource's refusal to commit counts as an abort. */
  record(tx: TxId, outcome: Outcome): void {
    const known = this.outcomes.get(tx);
    if (known === undefined) this.outcomes.set(tx, outcome);
    else if (known !== outcome) this.broken ??= `${tx} was ${known} at one node and ${outcome} at another`;
  }
}

/** A participant that loses its yes vote in a crash may abort a transaction that others commit. */
class YesIsDurable implements Invariant<Observed> {
  readonly name = "commit-P1";
  readonly sentence = "a participant persists its yes vote before it sends it";

  checkMessage(node: NodeId, message: CommitVocabulary["Message"], { branches, ended }: Observed): string | undefined {
    if (message.type !== "vote" || message.vote !== "yes") return undefined;
    if (branches.has(message.tx) || ended.fateOf(message.tx) !== undefined) return undefined;
    return `${node} votes yes on ${message.tx}, which is not on its disk`;
  }
}

/**
 * In three-phase commit, a participant must have its state on disk before it reports that state. The leader counts
 * quorums from these reports, so a crash must not undo one.
 */
class StateIsDurable implements Invariant<Observed> {
  readonly name = "commit-T3";
  readonly sentence = "a participant persists its state before it reports it";

  checkMessage(node: NodeId, message: CommitVocabulary["Message"], { branches }: Observed): string | undefined {
    if (message.type !== "state" || message.state === "prepared") return undefined;
    // The participant may have reached an outcome since it sent this report, so any later state on disk is fine. Only
    // `prepared` shows that the reported state was not saved.
    if (branches.get(message.tx)?.state !== "prepared") return undefined;
    return `${node} reports ${message.tx} as ${message.state}, which is not on its disk`;
  }
}

/**
 * Creates the invariants for one simulation. The first one, commit-AC1, has only a name and checks nothing itself; an
 * {@link Agreement} does that check.
 */
export function commitInvariants(): readonly Invariant<Observed>[] {
  return [Agreement.invariant, new YesIsDurable(), new StateIsDurable()];
}
