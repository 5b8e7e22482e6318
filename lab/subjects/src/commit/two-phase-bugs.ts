/**
 * Planted bugs for two-phase commit. Each is a subclass of the production class with one method changed, and is named
 * after the rule in protocols/commit/PROTOCOL.md that it breaks.
 */

import {
  type Branch,
  type CommitVocabulary,
  type Outcome,
  type Parties,
  TwoPhaseCommit,
  type TwoPhaseConfig,
  type TxId,
  type Vote,
} from "@quorate/commit";
import type { Context, NodeId, RequestId } from "@quorate/kernel";
import { EagerSends } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";

type Ctx = Context<CommitVocabulary>;
type Record = CommitVocabulary["Record"];

class VotesBeforeDurable extends TwoPhaseCommit {
  protected override voteYes(ctx: Ctx, tx: TxId, branch: Branch, isRepeated: boolean): void {
    super.voteYes(new EagerSends(ctx, "vote"), tx, branch, isRepeated);
  }
}

class AnnouncesBeforeDurable extends TwoPhaseCommit {
  protected override decide(ctx: Ctx, tx: TxId, outcome: Outcome, parties: Parties): void {
    super.decide(new EagerSends(ctx, "decide"), tx, outcome, parties);
  }
}

class AcknowledgesBeforeDurable extends TwoPhaseCommit {
  protected override onApplied(ctx: Ctx, id: RequestId, tx: TxId): void {
    super.onApplied(new EagerSends(ctx, "ack"), id, tx);
  }
}

class DecidesInDoubt extends TwoPhaseCommit {
  protected override onDoubt(ctx: Ctx, tx: TxId): void {
    this.onDecide(ctx, ctx.self, tx, "aborted");
  }
}

class MissingVoteIsYes extends TwoPhaseCommit {
  protected override onVotesTimeout(ctx: Ctx, tx: TxId): void {
    this.decide(ctx, tx, "committed", this.tallies.get(tx)!);
  }
}

class NoIsReadOnly extends TwoPhaseCommit {
  protected override onVote(ctx: Ctx, from: NodeId, tx: TxId, vote: Vote): void {
    super.onVote(ctx, from, tx, vote === "no" ? "readOnly" : vote);
  }
}

/**
 * Planted bug: treats the first acknowledgement as if all participants had sent one, and so forgets the outcome too
 * early.
 */
class ForgetsCommits extends TwoPhaseCommit {
  protected override onAck(ctx: Ctx, _from: NodeId, tx: TxId): void {
    for (const node of this.announcements.get(tx)?.waiting ?? []) super.onAck(ctx, node, tx);
  }
}

class PreparesAgain extends TwoPhaseCommit {
  protected override end(ctx: Ctx, tx: TxId, fate: Outcome | "readOnly"): void {
    this.write(ctx, { type: "ended", tx, fate });
  }
}

class ReadOnlyVotesAreVolatile extends TwoPhaseCommit {
  protected override leavesReadOnly(): boolean {
    return true;
  }
}

/** Planted bug: does not persist the records of one type. */
class SkipsRecord extends TwoPhaseCommit {
  private readonly skipped: Record["type"];

  constructor(config: Partial<TwoPhaseConfig>, skipped: Record["type"]) {
    super(config);
    this.skipped = skipped;
  }

  protected override write(ctx: Ctx, record: Record): void {
    if (record.type !== this.skipped) super.write(ctx, record);
  }
}

const CRASHES = ["crash-unsynced", "swarm"];
const COOPERATIVE = { cooperative: 1 };

export const twoPhaseBugs: readonly Planted<Partial<TwoPhaseConfig>, TwoPhaseCommit>[] = [
  planted(
    "repeats-names",
    "no transaction name is used twice (commit-C1)",
    ["commit-AC1"],
    CRASHES,
    (config) => new SkipsRecord(config, "incarnation"),
  ),
  planted(
    "announces-before-durable",
    "a commit is durable before any message about it is sent (commit-C2)",
    ["commit-AC1"],
    CRASHES,
    (config) => new AnnouncesBeforeDurable(config),
  ),
  planted(
    "forgets-commits",
    "a commit is stored until every participant has acknowledged it (commit-C4)",
    ["commit-AC1"],
    CRASHES,
    (config) => new ForgetsCommits(config),
    { presumption: 0 },
  ),
  planted(
    "collects-without-record",
    "presumed commit: the participants are on disk before the first message (commit-C5)",
    ["commit-AC1"],
    CRASHES,
    (config) => new SkipsRecord(config, "collecting"),
    { presumption: 1 },
  ),
  planted(
    "missing-vote-is-yes",
    "a transaction commits only if every participant has voted yes (commit-AC3)",
    ["commit-AC1"],
    ["swarm", "partitions"],
    (config) => new MissingVoteIsYes(config),
  ),
  planted(
    "overrules-a-no",
    "a single no vote aborts the transaction (commit-AC3)",
    ["commit-AC1"],
    ["calm"],
    (config) => new NoIsReadOnly(config),
  ),
  planted(
    "votes-before-durable",
    "a participant persists its yes vote before it sends it (commit-P1)",
    ["commit-P1"],
    CRASHES,
    (config) => new VotesBeforeDurable(config),
  ),
  planted(
    "decides-in-doubt",
    "a participant that has voted yes does not decide alone (commit-P1)",
    ["commit-AC1"],
    ["partitions", "swarm"],
    (config) => new DecidesInDoubt(config),
  ),
  planted(
    "acknowledges-before-durable",
    "a participant persists the outcome before it acknowledges it (commit-P3)",
    ["commit-AC1"],
    CRASHES,
    (config) => new AcknowledgesBeforeDurable(config),
    { presumption: 0 },
  ),
  planted(
    "prepares-again",
    "a transaction that has ended is not prepared again (commit-P4)",
    ["commit-AC1"],
    ["swarm", "partitions"],
    (config) => new PreparesAgain(config),
  ),
  planted(
    "refuses-without-record",
    "a participant that has aborted without a vote never votes yes later (commit-P5)",
    ["commit-AC1"],
    CRASHES,
    (config) => new SkipsRecord(config, "refused"),
    { ...COOPERATIVE, impatient: 1 },
  ),
  planted(
    "readers-leave-no-record",
    "with cooperative termination, read-only votes are persisted (commit-P6)",
    ["commit-AC1"],
    CRASHES,
    (config) => new ReadOnlyVotesAreVolatile(config),
    COOPERATIVE,
  ),
];
