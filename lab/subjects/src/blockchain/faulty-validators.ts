/** Validators that break the protocol on purpose: Byzantine faults. They cannot forge signatures. */

import { type Block, type EngineVocabulary, hashOf, ProofOfStake, type StakeSeal } from "@quorate/blockchain";
import type { Context, NodeId } from "@quorate/kernel";

import { HostileNode } from "./hostile-nodes.ts";
import type { StakeSettings } from "./settings.ts";

type Ctx = Context<EngineVocabulary>;
type Message = EngineVocabulary["Message"];
type Proposal = Extract<Message, { readonly type: "proposal" }>["proposal"];

/**
 * Equivocates: proposes one block to half of the correct validators and another to the rest, and votes for both. All
 * faulty validators cooperate.
 */
class EquivocatingValidator extends ProofOfStake {
  /** The number of faulty nodes. They are the nodes with the lowest numbers. */
  private readonly faulty: number;

  constructor(config: StakeSettings, faulty: number) {
    super(config);
    this.faulty = faulty;
  }

  protected override broadcast(ctx: Ctx, message: Message): void {
    if (message.type !== "proposal") return;
    const { proposal } = message;
    const twin = this.signedProposal(twinOf(proposal));
    for (const each of [proposal, twin]) {
      this.sendTo(ctx, each.block, { type: "proposal", proposal: each });
      this.support(ctx, each);
    }
  }

  override onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    if (message.type === "proposal") this.support(ctx, message.proposal);
    super.onMessage(ctx, from, message);
  }

  /** Sends a prevote and a precommit for a block. */
  private support(ctx: Ctx, { height, round, block }: Proposal): void {
    const hash = hashOf(this.config.crypto, block);
    const votes = (["prevote", "precommit"] as const).map((kind) => this.signedVote({ kind, height, round, hash }));
    this.sendTo(ctx, block, { type: "votes", height, votes });
  }

  /**
   * Sends a message about one of the two conflicting blocks. It goes to the half of the correct validators that should
   * see this block, and to all faulty ones.
   */
  private sendTo(ctx: Ctx, { timestamp }: Block, message: Message): void {
    for (const peer of this.peers) {
      const place = Number(peer.slice(1));
      if (place <= this.faulty || place % 2 === timestamp % 2) ctx.send(peer, message);
    }
  }
}

/**
 * A Byzantine validator that proposes a different block to every second validator. It sends its prevotes for both
 * blocks to everyone, which is evidence of double signing.
 */
export class DoubleSigner extends ProofOfStake {
  protected override broadcast(ctx: Ctx, message: Message): void {
    if (message.type !== "proposal") return super.broadcast(ctx, message);
    const twin = this.signedProposal(twinOf(message.proposal));
    for (const [i, peer] of this.peers.entries()) {
      ctx.send(peer, i % 2 === 0 ? message : { type: "proposal", proposal: twin });
    }
    const { height, round, block } = twin;
    const hash = hashOf(this.config.crypto, block);
    const vote = this.signedVote({ kind: "prevote", height, round, hash });
    super.broadcast(ctx, { type: "votes", height, votes: [vote] });
  }
}

/** Returns a proposal for the same height and round, but with a different block. */
function twinOf(proposal: Proposal): Proposal {
  const { block } = proposal;
  return { ...proposal, block: { ...block, timestamp: block.timestamp + 1 } };
}

/** A Byzantine validator that never sends its proposals. */
class WithholdingValidator extends ProofOfStake {
  protected override broadcast(ctx: Ctx, message: Message): void {
    if (message.type !== "proposal") super.broadcast(ctx, message);
  }
}

/** A Byzantine validator that proposes invalid payloads, and sends a different random vote to each node. */
class LyingValidator extends ProofOfStake {
  protected override broadcast(ctx: Ctx, message: Message): void {
    for (const peer of this.peers) ctx.send(peer, this.lie(ctx, message));
  }

  private lie(ctx: Ctx, message: Message): Message {
    if (message.type === "proposal") {
      const payload = Uint8Array.of(ctx.choose(256));
      const payloadHash = this.config.crypto.hash(payload);
      const block = { ...message.proposal.block, payload, payloadHash };
      return { type: "proposal", proposal: this.signedProposal({ ...message.proposal, block }) };
    }
    if (message.type !== "votes") return message;
    const votes = message.votes.map((vote) =>
      this.signedVote({ ...vote, hash: ["", vote.hash, "a lie"][ctx.choose(3)]! }),
    );
    return { ...message, votes };
  }
}

/** A Byzantine validator that votes for an intruder in every block that it proposes. */
export class VotesForIntruder extends ProofOfStake {
  protected override nextSeal(): StakeSeal {
    return { ...super.nextSeal(), vote: { candidate: "intruder", authorize: true } };
  }
}

/** The kinds of Byzantine validators. The `attack` parameter is an index into this list. */
export const ATTACKS: readonly ((config: StakeSettings, faulty: number) => ProofOfStake)[] = [
  (config, faulty) => new EquivocatingValidator(config, faulty),
  (config) => new WithholdingValidator(config),
  (config) => new LyingValidator(config),
  (config) => new HostileNode(config, "mutating"),
  (config) => new HostileNode(config, "oversizing"),
  (config) => new HostileNode(config, "flooding"),
];

export const ATTACKS_SUMMARY: string =
  "behaviour of faulty validators: 0 equivocation, 1 no proposals, 2 invalid proposals and random votes, " +
  "3 mutated and withheld messages, 4 oversized messages, 5 false heights and repeated requests";
