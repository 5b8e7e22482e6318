/**
 * Proof of stake by Tendermint (Buchman, Kwon & Milosevic 2018, arXiv 1807.04938). Validators decide on one block after
 * another. More than two thirds of the voting power commit a block, which is then final. Methods cite the lines of the
 * paper's Algorithm 1, and have its names.
 *
 * A height has rounds. In each, one validator proposes a block; the validators _prevote_ for it, or for none (nil). After a
 * quorum of prevotes for a block, a validator _locks_ it and _precommits_. A quorum of precommits decides. A lock is given up
 * only for a block that has a quorum in a later round: so two rounds cannot decide differently.
 *
 * The paper assumes that what one correct node receives reaches all at last. So validators repeat their votes and those of
 * others. Nodes that miss a decision receive the block with its commit, like any node that is behind.
 */

import type { NodeId } from "@quorate/kernel";

import {
  ChainNode,
  type Ctx,
  type OwnRequest,
  type OwnTimer,
  type Verdict,
} from "../chain-node.ts";
import { checkSettings } from "../config.ts";
import type { EngineResponse } from "../engine.ts";
import type { Block, Header } from "../block.ts";
import type { Address, Hash } from "../crypto.ts";
import { hashOf, stateHashOf } from "../hashing.ts";
import type { Message, Proposal, Record } from "../messages.ts";
import type { StakeSeal, Vote, VoteKind } from "../seals.ts";
import { STAKE_DEFAULTS, type StakeConfig } from "./config.ts";
import { EarlyMessages, type HeightMessage } from "./early-messages.ts";
import { isSameUpdates, offendersOf, StakeRules } from "./rules.ts";
import type { StakeState } from "../state.ts";
import { EvidenceBook } from "./evidence-book.ts";
import { ProposalBook } from "./proposal-book.ts";
import { isQuorum, proposerOf, type Seat } from "./validators.ts";
import { VoteBook } from "./vote-book.ts";
import { isProposal, isSigned, signProposal, signVote } from "./votes.ts";

/** A block, and the round in which it had a quorum of prevotes. */
interface Backed {
  readonly hash: Hash;
  readonly round: number;
}

type Given = Pick<StakeConfig, "crypto" | "genesis" | "peers"> & Partial<StakeConfig>;

/** Proposals are kept for the next few rounds. */
const PROPOSALS_AHEAD = 3;
/** Of one validator in a message. More than correct nodes keep. */
const VOTES_EACH = 200;

/**
 * Validators decide on each block by two rounds of votes, weighted by stake (Tendermint).
 *
 * @example
 * const validators = [{ address: "a", power: 10 }];
 * const genesis = stakeGenesis(fakeCrypto, validators, { timestamp: 0, payload: new Uint8Array() });
 * new ProofOfStake({ crypto: fakeCrypto, signer: fakeSigner("a"), genesis, peers: [] });
 */
export class ProofOfStake extends ChainNode<StakeState, StakeConfig> {
  /** Names the chain in votes. */
  private readonly chain: Hash;
  private readonly evidence: EvidenceBook = new EvidenceBook();
  /** Received before this node had decided on the block before. */
  private readonly early: EarlyMessages = new EarlyMessages();

  // Of one height: the variables of the paper, and what they refer to.

  height = 0;
  round = 0;
  /** `waiting`: the first round has not begun. `decided`: the block is on its way into the chain. */
  private step: "waiting" | "propose" | "prevote" | "precommit" | "decided" = "waiting";
  private locked: Backed | undefined;
  private valid: Backed | undefined;
  proposals: ProposalBook = new ProposalBook();
  votes: VoteBook = new VoteBook();
  /** Timeouts that have begun in this round. */
  private timing: Set<VoteKind> = new Set();
  /** Whether the timeout for a proposal has expired in this round. */
  private isOverdue = false;
  /** Of the block that execution is building. */
  private draft: StakeSeal | undefined;

  constructor(config: Given) {
    const all = { ...STAKE_DEFAULTS, ...config, finalityDepth: 0 };
    checkSettings(all);
    const { crypto, evidenceBlocks, downtimeBlocks, genesis } = all;
    const chain = hashOf(crypto, genesis);
    super(all, new StakeRules({ crypto, chain, evidenceBlocks, downtimeBlocks }));
    this.chain = chain;
  }

  // Heights.

  protected schedule(ctx: Ctx): void {
    if (this.unixMs(ctx) === undefined || this.tree.isWaiting) return;
    this.enter(this.tree.head.block.height + 1);
    if (this.step !== "waiting") return;
    ctx.setTimer("propose", this.untilNext(ctx, this.config.periodS));
    for (const { from, message } of this.early.take()) this.onHeightMessage(ctx, from, message);
  }

  /** Begins a height, unless the disk already had votes for it. */
  private enter(height: number): void {
    if (height === this.height) return;
    this.height = height;
    this.round = 0;
    this.step = "waiting";
    this.locked = undefined;
    this.valid = undefined;
    this.proposals = new ProposalBook();
    this.votes = new VoteBook();
  }

  /** Whether this node can take part in its height: it has the block before, and knows the time. */
  private isReady(ctx: Ctx): boolean {
    const { head, isWaiting } = this.tree;
    return !isWaiting && head.block.height + 1 === this.height && this.unixMs(ctx) !== undefined;
  }

  private get seats(): readonly Seat[] {
    return this.tree.head.state.validators;
  }

  /** This node's address, if it is a validator. */
  private get voter(): Address | undefined {
    const address = this.config.signer?.address;
    return this.seats.some((seat) => seat.address === address) ? address : undefined;
  }

  protected override handle(ctx: Ctx, from: NodeId, message: Message): void {
    if (message.type !== "proposal" && message.type !== "votes") {
      return super.handle(ctx, from, message);
    }
    this.onHeightMessage(ctx, from, message);
  }

  private onHeightMessage(ctx: Ctx, from: NodeId, message: HeightMessage): void {
    const height = message.type === "votes" ? message.height : message.proposal.height;
    const next = this.tree.head.block.height + 1;
    if (height === next && this.isReady(ctx)) {
      if (message.type === "proposal") this.consider(ctx, message.proposal);
      else if (!this.countAll(ctx, message.votes)) this.blame(ctx, from);
      this.progress(ctx);
    } else if (height === next || height === next + 1) {
      this.early.add(from, message);
    }
  }

  // Rounds.

  /** Lines 11 to 21. */
  private startRound(ctx: Ctx, round: number): void {
    const { proposeMs, growthMs, resendMs } = this.config;
    if (round > 0) ctx.note({ type: "round", height: this.height, round });
    this.round = round;
    this.step = "propose";
    this.timing.clear();
    this.isOverdue = false;
    this.draft = undefined;
    // A block that may still be decided is locked by a correct validator.
    this.proposals.forget(round, [this.valid?.hash, this.locked?.hash]);
    for (const timer of ["propose", "prevoteTimeout", "precommitTimeout"] as const) {
      ctx.cancelTimer(timer);
    }
    ctx.setTimer("proposeTimeout", proposeMs + round * growthMs);
    ctx.setTimer("resend", resendMs, resendMs);
    this.validateCandidates(ctx);
    if (proposerOf(this.seats, round) === this.voter) this.makeProposal(ctx);
    this.progress(ctx);
  }

  /** Applies those rules of the paper that have their conditions fulfilled. */
  private progress(ctx: Ctx): void {
    if (!this.isReady(ctx) || this.decide(ctx)) return;
    // Lines 55 and 56.
    const reached = this.votes.reached(this.seats);
    if (reached > this.round) return this.startRound(ctx, reached);
    if (this.step === "waiting") return;
    this.prevote(ctx);
    this.lock(ctx);
    this.precommitNone(ctx);
    this.startTimeouts(ctx);
    this.decide(ctx);
  }

  /** Lines 22 to 33, and 57 to 60. The timeout has no effect while this node's execution is at work (stake-L1). */
  private prevote(ctx: Ctx): void {
    if (this.step !== "propose") return;
    const known = this.proposals.of(this.round);
    if (known === undefined) {
      if (this.isOverdue && this.draft === undefined) this.cast(ctx, "prevote", "");
      return;
    }
    const { hash } = known;
    const { validRound } = known.proposal;
    const isValid = this.proposals.isValid(hash);
    const isBacked = validRound < 0 || this.hasQuorum(validRound, "prevote", hash);
    if (isValid === undefined || !(isBacked || this.isOverdue)) return;
    this.cast(ctx, "prevote", isValid && isBacked && this.isFree(hash, validRound) ? hash : "");
  }

  /** Whether the lock allows a prevote for a block that had a quorum in `validRound`. */
  protected isFree(hash: Hash, validRound: number): boolean {
    const { locked } = this;
    return locked === undefined || locked.hash === hash || locked.round <= validRound;
  }

  /** Lines 36 to 43. */
  private lock(ctx: Ctx): void {
    const { round, step, votes } = this;
    const hash = this.proposals.of(round)?.hash;
    if (step !== "prevote" && step !== "precommit") return;
    if (hash === undefined || this.valid?.round === round) return;
    if (this.proposals.isValid(hash) !== true || !this.hasQuorum(round, "prevote", hash)) return;
    this.valid = { hash, round };
    if (step !== "prevote") return;
    this.locked = { hash, round };
    const block = this.proposals.block(hash)!;
    this.write(ctx, { type: "lock", block, votes: votes.for(round, "prevote", hash) });
    this.cast(ctx, "precommit", hash);
  }

  /** Lines 44 to 46. */
  private precommitNone(ctx: Ctx): void {
    if (this.step !== "prevote") return;
    if (!this.hasQuorum(this.round, "prevote", "")) return;
    this.cast(ctx, "precommit", "");
  }

  /** Lines 34, 35, 47 and 48. */
  private startTimeouts(ctx: Ctx): void {
    const { voteMs, growthMs } = this.config;
    for (const kind of ["prevote", "precommit"] as const) {
      if (this.timing.has(kind) || (kind === "prevote" && this.step !== "prevote")) continue;
      if (!this.hasQuorum(this.round, kind)) continue;
      this.timing.add(kind);
      ctx.setTimer(`${kind}Timeout`, voteMs + this.round * growthMs);
    }
  }

  /** Lines 49 to 54. Returns whether the height is decided. */
  private decide(ctx: Ctx): boolean {
    if (this.step === "decided") return true;
    const decision = this.votes.precommitted().find(({ hash, round }) => {
      return this.hasQuorum(round, "precommit", hash);
    });
    // A node without the block receives it with its proof, like one that is behind.
    if (decision === undefined || this.proposals.isValid(decision.hash) !== true) return false;
    this.step = "decided";
    const { hash, round } = decision;
    const signatures = this.votes.for(round, "precommit", hash).map(({ voter, signature }) => ({
      signer: voter,
      signature,
    }));
    this.insert(ctx, { ...this.proposals.block(hash)!, proof: { round, signatures } }, hash);
    return true;
  }

  /** Whether more than two thirds of the power have voted for a block in this round, or have voted at all. */
  protected hasQuorum(round: number, kind: VoteKind, hash?: Hash): boolean {
    const voters = new Set(this.votes.for(round, kind, hash).map(({ voter }) => voter));
    return isQuorum(this.seats, ({ address }) => voters.has(address));
  }

  /** The timeouts are lines 57 to 67. */
  protected onOwnTimer(ctx: Ctx, timer: OwnTimer): void {
    if (!this.isReady(ctx) || this.step === "decided") return;
    // Others are of the height before.
    if (this.step === "waiting" && timer !== "propose") return;
    switch (timer) {
      case "propose":
        return this.startRound(ctx, this.lastRound());
      case "proposeTimeout":
        if (this.step !== "propose") return;
        this.isOverdue = true;
        // The proposer may still be building: it gets as much time as this node needs for a block.
        if (this.proposals.of(this.round) === undefined) this.build(ctx);
        return this.progress(ctx);
      case "prevoteTimeout":
        if (this.step !== "prevote") return;
        this.cast(ctx, "precommit", "");
        return this.progress(ctx);
      case "precommitTimeout":
        return this.startRound(ctx, this.round + 1);
      case "resend":
        this.resend(ctx);
        return ctx.setTimer("resend", this.config.resendMs, this.config.resendMs);
    }
  }

  /** The round in which this node voted before it restarted, or the first. */
  private lastRound(): number {
    const own = this.votes.by(this.voter ?? "");
    return Math.max(0, ...own.map(({ round }) => round));
  }

  // Proposals.

  private makeProposal(ctx: Ctx): void {
    const { valid, round } = this;
    // Made before a restart.
    if (this.proposals.of(round)?.isOwn === true) return this.resend(ctx);
    if (valid === undefined) return this.build(ctx);
    this.propose(ctx, this.proposals.block(valid.hash)!, valid.round);
  }

  private build(ctx: Ctx): void {
    const { height, voter } = this;
    if (voter === undefined || this.draft !== undefined) return;
    const { hash: parent, block } = this.tree.head;
    const now = Math.floor(this.unixMs(ctx)! / 1000);
    const timestamp = Math.max(block.timestamp + this.config.periodS, now);
    this.draft = this.evidence.seal(this.tree.head, this.config.evidenceBlocks);
    const offenders = offendersOf(this.draft);
    // Eager: a question depends on no record.
    ctx.outputEagerly({ type: "build", parent, height, timestamp, proposer: voter, offenders });
  }

  protected onOwnRequest(ctx: Ctx, request: OwnRequest): EngineResponse {
    const { draft: seal, voter: proposer, height } = this;
    if (request.type !== "built" || seal === undefined || proposer === undefined) return "refused";
    const { parent, timestamp, payload } = request;
    if (parent !== this.tree.head.hash || this.step === "decided") return "refused";
    this.draft = undefined;
    const { crypto } = this.config;
    const payloadHash = crypto.hash(payload);
    const stateHash = stateHashOf(crypto, this.tree.head.state);
    const header = { parent, height, timestamp, proposer, payloadHash, stateHash, seal };
    const block = { ...header, proof: { round: 0, signatures: [] }, payload };
    if (proposerOf(this.seats, this.round) === proposer) this.propose(ctx, block, -1);
    this.progress(ctx);
    return "done";
  }

  private propose(ctx: Ctx, block: Block, validRound: number): void {
    const { height, round } = this;
    const hash = hashOf(this.config.crypto, block);
    const proposal = this.signedProposal({ height, round, block, validRound });
    // Before the record: a checkpoint that is due has the proposal as well.
    this.proposals.add(proposal, hash, true);
    this.write(ctx, { type: "proposal", proposal });
    ctx.note({ type: "proposed", height, hash });
    this.validateCandidates(ctx);
    this.resend(ctx);
  }

  protected signedProposal(proposal: Omit<Proposal, "signature">): Proposal {
    return signProposal(this.config.crypto, this.chain, this.config.signer!, proposal);
  }

  /** A proposal that breaks a rule is ignored, so the round ends without a block. */
  private consider(ctx: Ctx, proposal: Proposal): void {
    const { round, block, validRound } = proposal;
    const isLate = round < this.round || round > this.round + PROPOSALS_AHEAD;
    if (isLate || this.proposals.of(round) !== undefined || validRound >= round) return;
    const proposer = proposerOf(this.seats, round);
    if (!isProposal(this.config.crypto, this.chain, proposal, proposer)) return;
    if ((validRound < 0 && block.proposer !== proposer) || !this.isAcceptable(ctx, block)) return;
    this.proposals.add(proposal, hashOf(this.config.crypto, block), false);
    this.validateCandidates(ctx);
  }

  private isAcceptable(ctx: Ctx, block: Block): boolean {
    const { head } = this.tree;
    if (block.parent !== head.hash || this.isEarly(ctx, block)) return false;
    if (typeof this.stateAfter(head, block) === "string") return false;
    return block.seal.type === "stake" && isSameUpdates(block.seal.updates, head.updates);
  }

  private validateCandidates(ctx: Ctx): void {
    for (const [hash, block] of this.proposals.takeUnasked()) {
      // Eager: a question depends on no record.
      ctx.outputEagerly({ type: "validate", hash, block, offenders: this.offendersOf(block) });
    }
  }

  protected override onVerdict(ctx: Ctx, verdict: Verdict): void {
    this.proposals.judge(verdict.hash, verdict.isValid);
    super.onVerdict(ctx, verdict);
    this.progress(ctx);
  }

  protected override offendersOf({ seal }: Header): readonly Address[] {
    return seal.type === "stake" ? offendersOf(seal) : [];
  }

  // Votes.

  /** Enters a step, and votes once in it: after a restart, the vote on the disk is sent again. */
  private cast(ctx: Ctx, kind: VoteKind, hash: Hash): void {
    const { voter, height, round } = this;
    this.step = kind;
    if (voter === undefined) return;
    let [vote] = this.votes.of(round, kind, voter);
    if (vote === undefined) {
      vote = this.signedVote({ kind, height, round, hash });
      this.votes.add(vote);
      this.write(ctx, { type: "vote", vote });
    }
    this.broadcast(ctx, { type: "votes", height, votes: [vote] });
  }

  protected signedVote(vote: Omit<Vote, "voter" | "signature">): Vote {
    return signVote(this.config.crypto, this.chain, this.config.signer!, vote);
  }

  /** Returns false if no correct node sends these votes: it has verified them, and keeps few of each validator. */
  private countAll(ctx: Ctx, votes: readonly Vote[]): boolean {
    if (votes.length > VOTES_EACH * this.seats.length) return false;
    return votes.every((vote) => this.count(ctx, vote));
  }

  /** Returns false if the signature is wrong. */
  private count(ctx: Ctx, vote: Vote): boolean {
    const { round, kind, voter, hash } = vote;
    if (vote.height !== this.height) return true;
    if (round > this.round && this.votes.hasManyAfter(this.round, voter)) return true;
    if (!this.seats.some(({ address }) => address === voter)) return true;
    const known = this.votes.of(round, kind, voter);
    if (known.some((each) => each.hash === hash)) return true;
    const [first] = known;
    // A faulty validator can sign any number of votes, but not propose so many blocks.
    const isKept = first === undefined || this.proposals.block(hash) !== undefined;
    if (!isKept && this.evidence.has(voter)) return true;
    if (!isSigned(this.config.crypto, this.chain, vote)) return false;
    if (first !== undefined && this.evidence.add({ first, second: vote })) {
      ctx.note({ type: "equivocated", voter });
    }
    if (isKept) this.votes.add(vote);
    return true;
  }

  /** Repeats an own proposal, and votes of all validators: a faulty one may have sent its vote to this node alone. */
  private resend(ctx: Ctx): void {
    const { valid, round, height } = this;
    const recent = this.votes.since(round - 1);
    const quorum = valid === undefined ? [] : this.votes.for(valid.round, "prevote", valid.hash);
    const votes = [...recent, ...quorum];
    const known = this.proposals.of(round);
    if (known?.isOwn === true) this.broadcast(ctx, { type: "proposal", proposal: known.proposal });
    if (votes.length > 0) this.broadcast(ctx, { type: "votes", height, votes });
  }

  /** Waits until own votes are on stable storage: no other vote may follow them after a crash. */
  protected broadcast(ctx: Ctx, message: Message): void {
    for (const peer of this.peers) ctx.send(peer, message);
  }

  /** Other validators decide by themselves. */
  protected override publish(): void {}

  /** Sends nothing: nodes that have not decided would request the block in vain. The next regular status has it. */
  protected override announce(): void {}

  // Stable storage.

  override recover(record: Record): void {
    switch (record.type) {
      case "vote":
        this.enter(record.vote.height);
        return this.votes.add(record.vote);
      case "proposal": {
        const { proposal } = record;
        this.enter(proposal.height);
        return this.proposals.add(proposal, hashOf(this.config.crypto, proposal.block), true);
      }
      case "lock": {
        const { block, votes } = record;
        const { hash, round, height } = votes[0]!;
        this.enter(height);
        for (const vote of votes) this.votes.add(vote);
        this.locked = { hash, round };
        this.valid = { hash, round };
        this.proposals.addBlock(hash, block);
        return;
      }
      default:
        return super.recover(record);
    }
  }

  protected override image(): readonly Record[] {
    const { locked, votes } = this;
    const records: Record[] = [...super.image()];
    const own = votes.by(this.config.signer?.address ?? "");
    for (const vote of own) records.push({ type: "vote", vote });
    for (const proposal of this.proposals.own) records.push({ type: "proposal", proposal });
    if (locked === undefined) return records;
    const block = this.proposals.block(locked.hash)!;
    return [
      ...records,
      { type: "lock", block, votes: votes.for(locked.round, "prevote", locked.hash) },
    ];
  }
}
