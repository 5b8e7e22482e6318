/** Planted bugs for proof of stake. Each is a subclass of the production class with one method changed. */

import { type EngineVocabulary, type Hash, ProofOfStake, type VoteKind } from "@quorate/blockchain";
import type { Context } from "@quorate/kernel";
import { EagerSends } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";
import type { StakeSettings } from "./settings.ts";

type Ctx = Context<EngineVocabulary>;
type Message = EngineVocabulary["Message"];
type Record = EngineVocabulary["Record"];

class VotesBeforeDurable extends ProofOfStake {
  protected override broadcast(ctx: Ctx, message: Message): void {
    super.broadcast(new EagerSends(ctx, "votes"), message);
  }
}

/** Planted bug: does not persist the records of one type. */
class SkipsRecord extends ProofOfStake {
  private readonly skipped: Record["type"];

  constructor(config: StakeSettings, skipped: Record["type"]) {
    super(config);
    this.skipped = skipped;
  }

  protected override write(ctx: Ctx, record: Record): void {
    if (record.type !== this.skipped) super.write(ctx, record);
  }
}

/** Planted bug: votes for every valid proposal, even if it is locked on another block. */
class IgnoresItsLock extends ProofOfStake {
  protected override lockAllows(): boolean {
    return true;
  }
}

/** Planted bug: accepts a simple majority of the validators as a quorum, instead of more than two thirds. */
class DecidesByMajority extends ProofOfStake {
  protected override hasQuorum(round: number, kind: VoteKind, hash?: Hash): boolean {
    const voters = new Set(this.votes.for(round, kind, hash).map(({ voter }) => voter));
    return 2 * voters.size > this.validators.length;
  }
}

const CRASHES = ["crash-unsynced", "swarm"];

export const stakeBugs: readonly Planted<StakeSettings, ProofOfStake>[] = [
  planted(
    "votes-before-durable",
    "a validator persists its vote before it sends it (stake-S2)",
    ["stake-S2"],
    CRASHES,
    (config) => new VotesBeforeDurable(config),
  ),
  planted(
    "forgets-votes",
    "a validator votes at most once in each step of a round, even after a crash (stake-S1)",
    ["stake-S1", "stake-S2"],
    CRASHES,
    (config) => new SkipsRecord(config, "vote"),
  ),
  planted(
    "ignores-locks",
    "a validator that has locked a block prevotes for another one only if that had a quorum in a later round (stake-S3)",
    ["stake-S3", "blockchain-F1"],
    ["partitions", "swarm"],
    (config) => new IgnoresItsLock(config),
  ),
  planted(
    "decides-by-majority",
    "a decision needs more than two thirds of the power, so that two quorums have a correct validator in common",
    ["blockchain-F1"],
    ["calm", "swarm"],
    (config) => new DecidesByMajority(config),
    { nodes: 5, faulty: 1, attack: 0 },
  ),
];
