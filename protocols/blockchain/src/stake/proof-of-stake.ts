/**
 * Proof of stake with Tendermint BFT consensus (Buchman, Kwon & Milosevic, "The latest gossip on BFT consensus", 2018,
 * arXiv 1807.04938). Validators decide on one block after another. A block is final as soon as more than two thirds of
 * the voting power (a quorum) commit it. The methods cite the lines of the paper's Algorithm 1.
 *
 * Each height takes one or more rounds. In a round, one validator proposes a block, and every validator _prevotes_ for
 * that block or for nil. A validator that sees a quorum of prevotes for the block _locks_ it and _precommits_. A quorum
 * of precommits decides the block. A validator gives up its lock only for a block that gets a quorum of prevotes in a
 * later round, so two rounds cannot decide differently.
 *
 * The paper assumes that a message received by one correct node eventually reaches all. To provide that, validators
 * retransmit their own votes and relay those of others. A node that misses a decision fetches the block with its commit
 * signatures, like any node that is behind.
 *
 * The validators also vote to admit and remove validators, with the same ballots as in proof of authority. With
 * `hasStakes: false`, nothing else changes the validator set, which suits a consortium.
 */

import { invariant, type NodeId } from "@quorate/kernel";

import { nextVote, withOwnVote } from "../ballots.ts";
import { ChainNode, type Ctx, type OwnRequest, type OwnTimer, type Verdict } from "../chain-node.ts";
import { checkedSettings } from "../config.ts";
import type { EngineResponse } from "../engine.ts";
import { type Block, hasEmptyProof, type Header } from "../block.ts";
import { type Address, type Hash, LONGEST_TEXT } from "../crypto.ts";
import { hashOf, stateHashOf } from "../hashing.ts";
import type { Message, Proposal, Record } from "../messages.ts";
import type { Equivocation, SignerVote, StakeSeal, Vote, VoteKind } from "../seals.ts";
import { sizeOf } from "../wire.ts";
import { BALLOTS_PER_VOTER, isPossible, decidedChange } from "./validator-changes.ts";
import { STAKE_DEFAULTS, type StakeConfig } from "./config.ts";
import { EarlyMessages, type HeightMessage } from "./early-messages.ts";
import { absentFrom, isSameUpdates, offendersOf, StakeRules } from "./rules.ts";
import type { StakeState } from "../state.ts";
import { EvidencePool } from "./evidence-pool.ts";
import { Overtime } from "./overtime.ts";
import { HeightProposals } from "./height-proposals.ts";
import { chainNameAt, withTransition, timingAt } from "./transitions.ts";
import { isQuorum, proposerOf, type ActiveValidator } from "./validators.ts";
import { HeightVoteSet } from "./height-vote-set.ts";
import { isBounded, isProposal, isSigned, signProposal, signVote } from "./votes.ts";

/** A block, and the round in which it had a quorum of prevotes. */
interface PrevotedBlock {
  readonly hash: Hash;
  readonly round: number;
}

type Given = Pick<StakeConfig, "crypto" | "genesis" | "peers"> & Partial<StakeConfig>;

/** A proposal for a future round is kept only if it is at most this many rounds ahead. */
const PROPOSALS_AHEAD = 3;
/** A message may carry at most this many votes per validator. A correct node never holds that many. */
const VOTES_PER_VALIDATOR = 32;

/**
 * Validators decide on each block by two rounds of votes, weighted by stake (Tendermint).
 *
 * @example
 * const validators = [{ address: "a", power: 10 }];
 * const genesis = stakeGenesis(fakeCrypto, validators, { timestamp: 0, payload: new Uint8Array() });
 * new ProofOfStake({ crypto: fakeCrypto, signer: fakeSigner("a"), genesis, peers: [] });
 */
export class ProofOfStake extends ChainNode<StakeState, StakeConfig> {
  private readonly genesisHash: Hash;
  private readonly evidence: EvidencePool = new EvidencePool();
  private readonly overtime: Overtime = new Overtime();
  /** Proposals and votes that arrived before this node had decided the previous block. */
  private readonly early: EarlyMessages = new EarlyMessages();
  /** The operator's votes to admit or remove validators. Each is kept until the change has happened. */
  private ownVotes: readonly SignerVote[] = [];

  // The state of the current height. `height`, `round` and `step` are the paper's h, round and step. `locked` holds its
  // lockedValue and lockedRound, and `valid` its validValue and validRound.

  height = 0;
  round = 0;
  /**
   * The paper's three steps, plus two of our own. `waiting` means that the first round has not begun, and `decided`
   * that the block is being added to the chain.
   */
  private step: "waiting" | "propose" | "prevote" | "precommit" | "decided" = "waiting";
  private locked: PrevotedBlock | undefined;
  private valid: PrevotedBlock | undefined;
  proposals: HeightProposals = new HeightProposals();
  votes: HeightVoteSet = new HeightVoteSet();
  /** The kinds of vote whose timeout has already been started in this round. */
  private startedTimeouts: Set<VoteKind> = new Set();
  /** Whether the timeout for a proposal has expired in this round. */
  private isOverdue = false;
  /**
   * The proof-of-stake header fields of the block that the execution layer is building. Undefined if it is not building
   * one.
   */
  private pendingSeal: StakeSeal | undefined;

  constructor(config: Given) {
    const all = { ...checkedSettings(STAKE_DEFAULTS, config), finalityDepth: 0 };
    const chain = hashOf(all.crypto, all.genesis);
    super(all, new StakeRules({ ...all, chain }));
    this.genesisHash = chain;
  }

  /** The chain's name at the current height. Signatures cover it, so that a vote is valid on this chain only. */
  private get chain(): string {
    return chainNameAt(this.config.transitions, this.genesisHash, this.height);
  }

  /** The consensus state that governs the next block: the head's, with any transition for that block applied. */
  get state(): StakeState {
    return withTransition(this.config.transitions, this.tree.head.state);
  }

  /** The double votes that this node has recently seen, one for each validator. */
  get equivocations(): readonly Equivocation[] {
    return this.evidence.all;
  }

  // Heights.

  private get periodMs(): number {
    return timingAt(this.config.transitions, this.head.height + 1, "periodMs") ?? this.config.periodMs;
  }

  private get proposeMs(): number {
    return timingAt(this.config.transitions, this.head.height + 1, "proposeMs") ?? this.config.proposeMs;
  }

  protected override get emptyPeriodMs(): number | undefined {
    return timingAt(this.config.transitions, this.head.height + 1, "emptyPeriodMs") ?? this.config.emptyPeriodMs;
  }

  protected schedule(ctx: Ctx): void {
    if (this.unixMs(ctx) === undefined || this.tree.isWaiting) return;
    this.enter(this.tree.head.block.height + 1);
    if (this.step !== "waiting") return;
    ctx.setTimer("propose", this.untilNext(ctx, this.periodMs));
    for (const { from, message } of this.early.take()) this.onHeightMessage(ctx, from, message);
  }

  /**
   * Restarts the current height when this node stops abstaining. It has gone through that height's steps without
   * voting, and the other validators may be waiting for its votes. They retransmit the proposal and their own votes, so
   * it can catch up.
   */
  protected override resumeSigning(ctx: Ctx): void {
    this.step = "waiting";
    this.schedule(ctx);
  }

  /**
   * Resets the voting state for a new height. It does nothing if this node is already at that height, which happens
   * when it has recovered that height's votes from disk.
   */
  private enter(height: number): void {
    if (height === this.height) return;
    this.height = height;
    this.round = 0;
    this.step = "waiting";
    this.locked = undefined;
    this.valid = undefined;
    this.proposals = new HeightProposals();
    this.votes = new HeightVoteSet();
    // Forget the votes that have had their effect. Otherwise this node would vote to undo a later, opposite decision.
    const { state } = this;
    this.ownVotes = this.ownVotes.filter((vote) => {
      return isPossible(state, vote) || this.toCast([vote]) !== undefined;
    });
  }

  /**
   * Whether this node can take part in the current height: it has validated the previous block, and it knows the time.
   */
  private isReady(ctx: Ctx): boolean {
    const { head, isWaiting } = this.tree;
    return !isWaiting && head.block.height + 1 === this.height && this.unixMs(ctx) !== undefined;
  }

  private get validatorSet(): readonly ActiveValidator[] {
    return this.state.validators;
  }

  /** This node's address, if it is a validator and may sign. */
  private get voter(): Address | undefined {
    if (this.isAbstaining) return undefined;
    const address = this.config.signer?.address;
    return this.validatorSet.some((each) => each.address === address) ? address : undefined;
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
    if (height !== next && height !== next + 1) return;
    if (!this.isWithinLimits(message)) return this.blame(ctx, from);
    const isPeer = this.peers.includes(from);
    const votesMax = VOTES_PER_VALIDATOR * this.validatorSet.length;
    if (height > next || !this.isReady(ctx)) return isPeer ? this.early.add(from, message, votesMax) : undefined;
    // A peer has begun this height, so the chain is not idle.
    if (isPeer) this.wake(ctx, height);
    // A correct node verifies votes before it relays them, so a forged vote is the sender's fault.
    const isCorrect =
      message.type === "proposal"
        ? this.receiveProposal(ctx, message.proposal)
        : message.votes.length <= votesMax && message.votes.every((vote) => this.receiveVote(ctx, vote));
    if (!isCorrect) this.blame(ctx, from);
    this.progress(ctx);
  }

  /** Whether a message may be verified or kept, because none of its parts is too large (blockchain-B1). */
  protected isWithinLimits(message: HeightMessage): boolean {
    if (message.type === "votes") return message.votes.every(isBounded);
    const { block, signature } = message.proposal;
    return hasEmptyProof(block) && signature.length <= LONGEST_TEXT && sizeOf(block) <= this.config.proposalBytes;
  }

  // Rounds.

  /**
   * The paper's StartRound (lines 11 to 21): starts the propose timeout, and proposes a block if it is this node's
   * turn.
   */
  private startRound(ctx: Ctx, round: number): void {
    const { growthMs, resendMs } = this.config;
    if (round > 0) ctx.note({ type: "round", height: this.height, round });
    this.round = round;
    this.step = "propose";
    this.startedTimeouts.clear();
    this.isOverdue = false;
    this.pendingSeal = undefined;
    this.dropFormerLock();
    // Drop the blocks of earlier rounds, except Tendermint's lockedValue and validValue. No block that can still be
    // decided is lost, because some correct validator is locked on it and so keeps it.
    this.proposals.forget(round, [this.valid?.hash, this.locked?.hash]);
    for (const timer of ["propose", "prevoteTimeout", "precommitTimeout"] as const) {
      ctx.cancelTimer(timer);
    }
    ctx.setTimer("proposeTimeout", this.proposeMs + round * growthMs);
    ctx.setTimer("resend", resendMs, resendMs);
    this.validateCandidates(ctx);
    if (proposerOf(this.validatorSet, round) === this.voter) this.makeProposal(ctx);
    this.progress(ctx);
  }

  /**
   * Gives up a lock that was taken before a transition replaced this height's validators, unless a quorum of the new
   * ones backs it too. The others could never be convinced of such a block, so keeping it would stop the chain for
   * good.
   */
  private dropFormerLock(): void {
    const { locked } = this;
    if (locked === undefined || this.state === this.tree.head.state) return;
    if (this.hasQuorum(locked.round, "prevote", locked.hash)) return;
    this.locked = undefined;
    this.valid = undefined;
  }

  /** Applies each of the paper's "upon" rules whose condition now holds. */
  private progress(ctx: Ctx): void {
    if (!this.isReady(ctx) || this.decide(ctx)) return;
    // Skip ahead to a later round that at least one correct validator has reached (lines 55 and 56).
    const reached = this.votes.reached(this.validatorSet);
    if (reached > this.round) return this.startRound(ctx, reached);
    if (this.step === "waiting") return;
    this.prevote(ctx);
    this.lock(ctx);
    this.precommitNil(ctx);
    this.startTimeouts(ctx);
    this.decide(ctx);
  }

  /**
   * Prevotes for the round's proposal if it is valid and this node's lock allows it, and otherwise for nil (lines 22 to
   * 33 of the Tendermint paper). It also prevotes nil if no proposal came in time (OnTimeoutPropose, lines 57 to 60).
   * That timeout has no effect while this node's execution layer is still building or validating a block (stake-L1).
   */
  private prevote(ctx: Ctx): void {
    if (this.step !== "propose") return;
    const known = this.proposals.of(this.round);
    if (known === undefined) {
      if (this.isOverdue && this.pendingSeal === undefined) this.cast(ctx, "prevote", "");
      return;
    }
    const { hash } = known;
    const { validRound } = known.proposal;
    const isValid = this.proposals.isValid(hash);
    const isBacked = validRound < 0 || this.hasQuorum(validRound, "prevote", hash);
    if (isValid === undefined || !(isBacked || this.isOverdue)) return;
    this.cast(ctx, "prevote", isValid && isBacked && this.lockAllows(hash, validRound) ? hash : "");
  }

  /**
   * Whether Tendermint's locking rule lets this node prevote for a block that had a quorum of prevotes in `validRound`.
   */
  protected lockAllows(hash: Hash, validRound: number): boolean {
    const { locked } = this;
    return locked === undefined || locked.hash === hash || locked.round <= validRound;
  }

  /**
   * Once the round's proposal has a quorum of prevotes, records it as validValue. If this node is still in the prevote
   * step, it also locks the block (lockedValue) and precommits it (lines 36 to 43).
   */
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

  /** Precommits nil once a quorum has prevoted nil (lines 44 to 46). */
  private precommitNil(ctx: Ctx): void {
    if (this.step !== "prevote") return;
    if (!this.hasQuorum(this.round, "prevote", "")) return;
    this.cast(ctx, "precommit", "");
  }

  /** Starts the prevote or precommit timeout once a quorum has cast any vote of that kind (lines 34, 35, 47 and 48). */
  private startTimeouts(ctx: Ctx): void {
    const { voteMs, growthMs } = this.config;
    for (const kind of ["prevote", "precommit"] as const) {
      if (this.startedTimeouts.has(kind) || (kind === "prevote" && this.step !== "prevote")) continue;
      if (!this.hasQuorum(this.round, kind)) continue;
      this.startedTimeouts.add(kind);
      ctx.setTimer(`${kind}Timeout`, voteMs + this.round * growthMs);
    }
  }

  /**
   * Decides a block once it has a quorum of precommits in any round (lines 49 to 54). Returns whether the height is
   * decided.
   */
  private decide(ctx: Ctx): boolean {
    if (this.step === "decided") return true;
    const decision = this.votes.precommitted().find(({ hash, round }) => {
      return this.hasQuorum(round, "precommit", hash);
    });
    // A node that lacks the decided block fetches it later with its commit signatures, like any node that is behind.
    if (decision === undefined || this.proposals.isValid(decision.hash) !== true) return false;
    this.step = "decided";
    const { hash, round } = decision;
    const signatures = this.votes
      .for(round, "precommit", hash)
      .map(({ voter, signature }) => ({ signer: voter, signature }));
    this.insert(ctx, { ...this.proposals.block(hash)!, proof: { round, signatures } }, hash);
    return true;
  }

  /**
   * Whether more than two thirds of the power have voted for `hash` in this round. Without `hash`, votes for any block
   * or for nil count.
   */
  protected hasQuorum(round: number, kind: VoteKind, hash?: Hash): boolean {
    const voters = new Set(this.votes.for(round, kind, hash).map(({ voter }) => voter));
    return isQuorum(this.validatorSet, ({ address }) => voters.has(address));
  }

  /**
   * Handles the timers, including the paper's OnTimeoutPropose, OnTimeoutPrevote and OnTimeoutPrecommit (lines 57 to
   * 67).
   */
  protected onOwnTimer(ctx: Ctx, timer: OwnTimer): void {
    if (!this.isReady(ctx) || this.step === "decided") return;
    // This height's first round has not begun, so every timer except `propose` is left over from the previous height.
    // Ignore it.
    if (this.step === "waiting" && timer !== "propose") return;
    switch (timer) {
      case "propose":
        return this.startRound(ctx, this.lastRound());
      case "proposeTimeout":
        if (this.step !== "propose") return;
        this.isOverdue = true;
        // No proposal has come, but the proposer may still be building its block. To estimate how long that takes, this
        // node builds a block itself, and prevotes nil only once that build has finished.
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

  /** The highest round in which this node voted before it restarted, or round 0. */
  private lastRound(): number {
    const own = this.votes.by(this.voter ?? "");
    return Math.max(0, ...own.map(({ round }) => round));
  }

  // Proposals.

  private makeProposal(ctx: Ctx): void {
    const { valid, round } = this;
    // This node already proposed in this round before a restart, so it must send the same proposal again.
    if (this.proposals.of(round)?.isOwn === true) return this.resend(ctx);
    if (valid === undefined) return this.build(ctx);
    this.propose(ctx, this.proposals.block(valid.hash)!, valid.round);
  }

  private build(ctx: Ctx): void {
    const { height, voter } = this;
    if (voter === undefined || this.pendingSeal !== undefined) return;
    const { hash: parent, block } = this.tree.head;
    const now = Math.floor(this.unixMs(ctx)! / 1000);
    const timestamp = Math.max(block.timestamp + this.periodMs / 1000, now);
    this.pendingSeal = this.nextSeal();
    const offenders = offendersOf(this.pendingSeal);
    // Output eagerly, without waiting for the disk, because this request depends on no log record.
    ctx.outputEagerly({ type: "build", parent, height, timestamp, proposer: voter, offenders });
  }

  /** Returns the engine's header fields for a block that this node builds on its head. */
  protected nextSeal(): StakeSeal {
    const { head } = this.tree;
    const { hasStakes, evidenceBlocks } = this.config;
    this.evidence.forget(head.state, evidenceBlocks);
    const evidence = hasStakes ? this.evidence.forBlockAfter(head.state, evidenceBlocks) : [];
    const absent = hasStakes ? absentFrom(head) : [];
    const vote = this.toCast(this.ownVotes);
    return { type: "stake", updates: head.updates, evidence, absent, vote };
  }

  protected override needsBlock(): boolean {
    const { state } = this;
    const { updates } = this.tree.head;
    const { hasStakes, evidenceBlocks } = this.config;
    if (this.voter === undefined) return false;
    if (hasStakes && this.evidence.forBlockAfter(state, evidenceBlocks).length > 0) return true;
    const change = this.toCast(this.ownVotes) ?? decidedChange(state, state.ballots);
    return change !== undefined || updates.length > 0;
  }

  /** Returns the first of these votes on validators that this node still has to put into a block. */
  private toCast(votes: readonly SignerVote[]): SignerVote | undefined {
    const { state } = this;
    const address = this.config.signer?.address ?? "";
    return nextVote(votes, state.ballots, address, (vote) => isPossible(state, vote));
  }

  private onVote(ctx: Ctx, vote: SignerVote): EngineResponse {
    const isBarred = vote.authorize && this.tree.head.state.expelled.includes(vote.candidate);
    const isValidator = this.validatorSet.some(({ address }) => address === this.config.signer?.address);
    if (!isValidator || isBarred || vote.candidate.length > LONGEST_TEXT) return "refused";
    this.ownVotes = withOwnVote(this.ownVotes, vote).slice(-BALLOTS_PER_VOTER);
    if (this.needsBlock()) this.wake(ctx, this.head.height + 1);
    return "done";
  }

  protected onOwnRequest(ctx: Ctx, request: OwnRequest): EngineResponse {
    if (request.type === "vote") return this.onVote(ctx, request);
    const { pendingSeal: seal, voter: proposer, height } = this;
    if (request.type !== "built" || seal === undefined || proposer === undefined) return "refused";
    const { parent, timestamp, payload } = request;
    if (parent !== this.tree.head.hash || this.step === "decided") return "refused";
    this.pendingSeal = undefined;
    const { crypto } = this.config;
    const payloadHash = crypto.hash(payload);
    const stateHash = stateHashOf(crypto, this.tree.head.state);
    const header = { parent, height, timestamp, proposer, payloadHash, stateHash, seal };
    const block = { ...header, proof: { round: 0, signatures: [] }, payload };
    if (proposerOf(this.validatorSet, this.round) === proposer) this.propose(ctx, block, -1);
    this.progress(ctx);
    return "done";
  }

  private propose(ctx: Ctx, block: Block, validRound: number): void {
    const { height, round } = this;
    const hash = hashOf(this.config.crypto, block);
    invariant(sizeOf(block) <= this.config.proposalBytes, "execution builds blocks of at most proposalBytes");
    const proposal = this.signedProposal({ height, round, block, validRound });
    // Add the proposal before writing its record, because the write may trigger a checkpoint, which must include the
    // proposal.
    this.proposals.add(proposal, hash, true);
    this.write(ctx, { type: "proposal", proposal });
    ctx.note({ type: "proposed", height, hash });
    this.validateCandidates(ctx);
    this.resend(ctx);
  }

  protected signedProposal(proposal: Omit<Proposal, "signature">): Proposal {
    return signProposal(this.config.crypto, this.chain, this.config.signer!, proposal);
  }

  /**
   * Checks another validator's proposal, and passes its block on for validation. A proposal that breaks a rule is
   * ignored, so the round ends without a block. Its sender may be correct, and only have another clock or other
   * settings. Returns false if the proposal is forged or malformed.
   */
  private receiveProposal(ctx: Ctx, proposal: Proposal): boolean {
    const { round, block, validRound } = proposal;
    const { head } = this.tree;
    const { crypto } = this.config;
    if (round < this.round || round > this.round + PROPOSALS_AHEAD || this.proposals.isTaken(round)) return true;
    if (block.seal.type !== "stake" || validRound < -1 || validRound >= round) return false;
    const proposer = proposerOf(this.validatorSet, round);
    if ((validRound < 0 && block.proposer !== proposer) || this.isEarly(ctx, block)) return true;
    if (!isProposal(crypto, this.chain, proposal, proposer)) return false;
    if (!isSameUpdates(block.seal.updates, head.updates) || typeof this.stateAfter(head, block) === "string") {
      // The signature does not cover the payload, so another node may have replaced that.
      if (crypto.hash(block.payload) !== block.payloadHash) return false;
      this.proposals.refuse(round);
      return true;
    }
    this.proposals.add(proposal, hashOf(this.config.crypto, block), false);
    this.validateCandidates(ctx);
    return true;
  }

  /**
   * Asks the execution layer to validate the blocks that matter in this round. A later round's block must wait.
   * Otherwise a faulty validator could delay every height with a slow block for a round that never comes (stake-L2).
   */
  private validateCandidates(ctx: Ctx): void {
    const { round, validatorSet, valid, overtime } = this;
    const [proposer, limitMs] = [proposerOf(validatorSet, round), this.proposeMs];
    for (const [hash, block] of this.proposals.takeUnasked([this.proposals.of(round)?.hash, valid?.hash])) {
      const isOthers = hash !== valid?.hash && proposer !== this.config.signer?.address;
      // Only the first rounds have a limit, so that a height is decided even if all blocks are slow (stake-L3).
      const isLimited = isOthers && 3 * (round + 1) <= validatorSet.length && overtime.isExhausted(ctx.now, proposer);
      if (isOthers && !isLimited) overtime.begin(hash, proposer, ctx.now + limitMs);
      // Output eagerly, without waiting for the disk, because this request depends on no log record.
      const offenders = this.offendersOf(block);
      ctx.outputEagerly({ type: "validate", hash, block, offenders, ...(isLimited && { limitMs }) });
    }
  }

  /** Treats a proposal that has exceeded its time limit as one that has not come in time. */
  protected override onLate(ctx: Ctx, hash: Hash): void {
    const isCurrent = this.proposals.of(this.round)?.hash === hash;
    this.proposals.abandon(hash);
    if (isCurrent && this.step === "propose") this.isOverdue = true;
    this.progress(ctx);
  }

  protected override onVerdict(ctx: Ctx, verdict: Verdict): void {
    this.overtime.end(ctx.now, verdict.hash, this.validatorSet.length);
    this.proposals.setValidity(verdict.hash, verdict.isValid);
    super.onVerdict(ctx, verdict);
    this.progress(ctx);
  }

  override offendersOf({ seal }: Header): readonly Address[] {
    return seal.type === "stake" ? offendersOf(seal) : [];
  }

  // Votes.

  /**
   * Enters the prevote or precommit step and broadcasts this node's vote. If it already voted in this step before a
   * restart, it sends the logged vote instead of a new one.
   */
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

  /**
   * Records one vote, and keeps evidence if it contradicts an earlier one. Returns false if no correct node sends it.
   */
  private receiveVote(ctx: Ctx, vote: Vote): boolean {
    const { round, kind, voter, hash } = vote;
    if (vote.height !== this.height) return false;
    if (!this.validatorSet.some(({ address }) => address === voter)) return true;
    if (round > this.round && this.votes.hasManyAfter(this.round, voter)) return true;
    const known = this.votes.of(round, kind, voter);
    if (known.some((each) => each.hash === hash)) return true;
    const [first] = known;
    // If a validator votes twice, keep the second vote only if it is for a known block. This bounds memory: a faulty
    // validator can sign any number of votes, but few blocks get proposed.
    const isKept = first === undefined || this.proposals.block(hash) !== undefined;
    if (!isKept && this.evidence.has(voter)) return true;
    if (!isSigned(this.config.crypto, this.chain, vote)) return false;
    if (first !== undefined && this.evidence.add({ first, second: vote })) {
      ctx.note({ type: "equivocated", voter });
    }
    if (isKept) this.votes.add(vote);
    return true;
  }

  /**
   * Retransmits this node's own proposal and the recent votes of all validators. Other validators' votes are included
   * because a faulty one may have sent its vote to this node alone.
   */
  private resend(ctx: Ctx): void {
    const { valid, round, height } = this;
    const recent = this.votes.around(round);
    const quorum = valid === undefined ? [] : this.votes.for(valid.round, "prevote", valid.hash);
    const votes = [...recent, ...quorum];
    const known = this.proposals.of(round);
    // A proposal from before a transition may be for a round that is now another validator's.
    const isOwn = known?.isOwn === true && proposerOf(this.validatorSet, round) === this.config.signer?.address;
    if (isOwn) this.broadcast(ctx, { type: "proposal", proposal: known.proposal });
    if (votes.length > 0) this.broadcast(ctx, { type: "votes", height, votes });
  }

  /**
   * Sends a message to all peers, but only once this node's votes are on disk. Otherwise a crash could make the node
   * forget a vote that it has sent, and cast a different one.
   */
  protected broadcast(ctx: Ctx, message: Message): void {
    for (const peer of this.peers) ctx.send(peer, message);
  }

  /**
   * Unlike the other engines, proof of stake does not send a finished block. The other validators already have its
   * proposal, and decide it from the votes.
   */
  protected override publish(): void {}

  /**
   * Does not announce a new head at once. Peers that are about to decide the same block would react by fetching it
   * needlessly. The next periodic status message carries the head instead.
   */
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
    return [...records, { type: "lock", block, votes: votes.for(locked.round, "prevote", locked.hash) }];
  }
}
