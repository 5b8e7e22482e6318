/** Planted bugs for Paxos Commit. Each is named after the rule in protocols/commit/PROTOCOL.md that it breaks. */

import {
  type Accepted,
  Acceptor,
  type CommitVocabulary,
  PaxosCommit,
  type PaxosCommitConfig,
  type TxId,
} from "@quorate/commit";
import type { Context, NodeId } from "@quorate/kernel";
import { EagerSends } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";

type Ctx = Context<CommitVocabulary>;
type Message = CommitVocabulary["Message"];

class AcceptsLowerBallots extends Acceptor {
  override accept(tx: TxId, participants: readonly NodeId[], accepted: Accepted): Accepted | undefined {
    const instances = this.transactions.get(tx);
    if (instances !== undefined) instances.promised = accepted.ballot;
    return super.accept(tx, participants, accepted);
  }
}

class BreaksPromises extends PaxosCommit {
  protected override readonly acceptor: Acceptor = new AcceptsLowerBallots();
}

class DropsUnfinished extends Acceptor {
  override get orphans(): readonly TxId[] {
    for (const tx of super.orphans) this.transactions.delete(tx);
    return [];
  }
}

class ForgetsOrphans extends PaxosCommit {
  protected override readonly acceptor: Acceptor = new DropsUnfinished();
}

class SendsBeforeDurable extends PaxosCommit {
  private readonly kind: Message["type"];

  constructor(config: PaxosCommitConfig, kind: Message["type"]) {
    super(config);
    this.kind = kind;
  }

  override onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    super.onMessage(new EagerSends(ctx, this.kind), from, message);
  }
}

class IgnoresAccepted extends PaxosCommit {
  protected override preparedIn(): readonly NodeId[] {
    return [];
  }
}

class MixesBallots extends PaxosCommit {
  protected override preparedIn(promises: readonly Accepted[]): readonly NodeId[] {
    return [...new Set(promises.flatMap(({ prepared }) => prepared))].toSorted();
  }
}

class MinorityDecides extends PaxosCommit {
  protected override get quorum(): number {
    return Math.max(1, super.quorum - 1);
  }
}

const CRASHES = ["crash-unsynced", "swarm"];
const CUTS = ["partitions", "swarm"];
const THREE_ACCEPTORS = { faults: 1, nodes: 3 };

export const paxosCommitBugs: readonly Planted<PaxosCommitConfig, PaxosCommit>[] = [
  planted(
    "breaks-promises",
    "an acceptor accepts nothing in a lower ballot than it has promised (commit-X1)",
    ["commit-AC1"],
    CUTS,
    (config) => new BreaksPromises(config),
    THREE_ACCEPTORS,
  ),
  planted(
    "accepts-before-durable",
    "an acceptor persists what it accepts before it informs a learner (commit-X2)",
    ["commit-AC1"],
    CRASHES,
    (config) => new SendsBeforeDurable(config, "phase2b"),
    THREE_ACCEPTORS,
  ),
  planted(
    "ignores-accepted-votes",
    "the leader of a ballot proposes the value that may have been chosen (commit-X3)",
    ["commit-AC1"],
    CUTS,
    (config) => new IgnoresAccepted(config),
    THREE_ACCEPTORS,
  ),
  planted(
    "mixes-ballots",
    "the value accepted in the highest ballot counts (commit-X3)",
    ["commit-AC1"],
    CUTS,
    (config) => new MixesBallots(config),
    THREE_ACCEPTORS,
  ),
  planted(
    "minority-decides",
    "an instance is decided by F+1 acceptors (commit-X4)",
    ["commit-AC1"],
    CUTS,
    (config) => new MinorityDecides(config),
    THREE_ACCEPTORS,
  ),
  planted(
    "forgets-orphans",
    "an acceptor removes votes once the transaction has ended at all participants (commit-X5)",
    ["commit-AC1"],
    CRASHES,
    (config) => new ForgetsOrphans(config),
    THREE_ACCEPTORS,
  ),
];
