/**
 * Planted bugs for three-phase commit. Each is named after the rule in protocols/commit/PROTOCOL.md that it
 * breaks.
 */

import {
  type CommitVocabulary,
  type NextStep,
  type PendingState,
  quorumStep,
  type States,
  ThreePhaseCommit,
  type ThreePhaseConfig,
  type TxId,
  type Tally,
} from "@quorate/commit";
import type { Context, NodeId } from "@quorate/kernel";
import { EagerSends } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";

type Ctx = Context<CommitVocabulary>;

class CommitsInTwoPhases extends ThreePhaseCommit {
  protected override onAllPrepared(ctx: Ctx, tx: TxId, tally: Tally): void {
    this.decide(ctx, tx, "committed", tally);
  }
}

class ChangesSides extends ThreePhaseCommit {
  protected override onPreDecision(ctx: Ctx, from: NodeId, tx: TxId, state: PendingState): void {
    const branch = this.branches.get(tx);
    if (branch?.state === "preCommitted" || branch?.state === "preAborted") {
      branch.state = "prepared";
    }
    super.onPreDecision(ctx, from, tx, state);
  }
}

class ReportsBeforeDurable extends ThreePhaseCommit {
  protected override onPreDecision(ctx: Ctx, from: NodeId, tx: TxId, state: PendingState): void {
    super.onPreDecision(new EagerSends(ctx, "state"), from, tx, state);
  }
}

class DisjointQuorums extends ThreePhaseCommit {
  protected override nextStep(states: States, participants: number, isComplete: boolean): NextStep {
    return quorumStep(states, Math.max(1, participants - 1), isComplete);
  }
}

const CRASHES = ["crash-unsynced", "swarm"];
const CUTS = ["partitions", "swarm"];

export const threePhaseBugs: readonly Planted<Partial<ThreePhaseConfig>, ThreePhaseCommit>[] = [
  planted(
    "commits-in-two-phases",
    "a commit quorum is pre-committed before any node commits (commit-T1)",
    ["commit-AC1"],
    CUTS,
    (config) => new CommitsInTwoPhases(config),
  ),
  planted(
    "changes-sides",
    "a pre-committed participant never becomes pre-aborted, and vice versa (commit-T2)",
    ["commit-AC1"],
    CUTS,
    (config) => new ChangesSides(config),
  ),
  planted(
    "reports-before-durable",
    "a participant persists its state before it reports it (commit-T3)",
    ["commit-T3"],
    CRASHES,
    (config) => new ReportsBeforeDurable(config),
  ),
  planted(
    "quorums-do-not-meet",
    "a commit quorum and an abort quorum have a participant in common (commit-T4)",
    ["commit-AC1"],
    CUTS,
    (config) => new DisjointQuorums(config),
  ),
  planted(
    "missing-response-is-a-crash",
    "a participant that does not answer may still be running in another partition (commit-T5)",
    ["commit-AC1"],
    CUTS,
    (config) => new ThreePhaseCommit({ ...config, quorum: false }),
  ),
];
