/**
 * The common part of the protocols of this package: phase 1, in which a coordinator asks all participants to prepare,
 * and the participant, which prepares and later applies the outcome. Every node coordinates the transactions that its
 * users begin, and participates in those of other nodes.
 *
 * A participant that has voted yes may not decide alone (commit-P1). The protocols differ in how the outcome is decided
 * then, and in the actions of a participant that does not receive it.
 *
 * States of a participant, after Skeen: `working` (q), `prepared` (w), `committed` (c), `aborted` (a). Three-phase
 * commit has two more, between `prepared` and the outcomes.
 */

import {
  type Context,
  invariant,
  MalformedInput,
  type NodeId,
  type RequestId,
  unreachable,
} from "@quorate/kernel";

import { Announcements } from "./announcements.ts";
import type { AtomicCommit, CommitRequest, CommitVocabulary } from "./atomic-commit.ts";
import type { Outcome, TxId, Vote } from "./outcome.ts";
import { checkConfig, type CommitConfig } from "./config.ts";
import { EndedTransactions } from "./ended-transactions.ts";
import type { Message, PendingState, Record, Timer } from "./messages.ts";
import { Poll } from "./poll.ts";
import { parseTxId } from "./tx-id.ts";
import { TxNames } from "./tx-names.ts";

export type Ctx = Context<CommitVocabulary>;

/** This node's part in a transaction that has not ended. */
export interface Branch {
  readonly participants: readonly NodeId[];
  state: "working" | PendingState | Outcome;
  /** The node that announced the outcome, and waits for an acknowledgement. */
  decider: NodeId | undefined;
}

/** The participants of a transaction, and those of them that have to receive the outcome. */
export type Parties = Pick<Poll, "participants" | "bound">;

/** Retries of this many transactions are sent in each `retryMs`. With more, all wait longer. */
const RETRIES_AT_ONCE = 16;

export abstract class CommitNode implements AtomicCommit {
  protected readonly config: CommitConfig;

  // The coordinator.
  private readonly names: TxNames = new TxNames();
  /** Transactions without an outcome. */
  readonly polls: Map<TxId, Poll> = new Map();
  readonly announcements: Announcements = new Announcements();

  // The participant.
  readonly branches: Map<TxId, Branch> = new Map();
  readonly ended: EndedTransactions = new EndedTransactions();

  /** Records since the last checkpoint. */
  private written = 0;

  constructor(config: CommitConfig) {
    checkConfig(config);
    this.config = Object.freeze({ ...config });
  }

  /** Counts the starts of this node. */
  protected get epoch(): number {
    return this.names.epoch;
  }

  /** Time between retries. It grows with the number of unfinished transactions: retries must not fill a slow link. */
  protected get retryMs(): number {
    const retried = this.polls.size + this.announcements.size + this.branches.size;
    return this.config.retryMs * (1 + Math.floor(retried / RETRIES_AT_ONCE));
  }

  /** Number of transactions that this node coordinates. */
  private get unfinished(): number {
    return this.names.size + this.polls.size + this.announcements.size;
  }

  get inDoubt(): ReadonlyMap<TxId, NodeId> {
    const undecided = [...this.branches].filter(([, { state }]) => isPending(state));
    return new Map(undecided.map(([tx]) => [tx, parseTxId(tx)!.coordinator]));
  }

  recover(record: Record): void {
    switch (record.type) {
      case "epoch":
        this.names.epoch = record.epoch;
        return;
      case "decided":
        this.announcements.delete(record.tx);
        if (record.participants.length === 0) return;
        return this.announcements.add(record.tx, record.outcome, record.participants);
      case "acknowledged":
        return this.announcements.delete(record.tx);
      case "prepared":
        return this.enter(record.tx, record.participants, "prepared");
      case "refused":
        return this.enter(record.tx, [], "aborted");
      case "ended":
        this.branches.delete(record.tx);
        return this.ended.add(record.tx, record.fate);
      case "memory":
        return this.ended.recover(record);
      default:
        return invariant(false, `${record.type} is a record of another protocol`);
    }
  }

  onStart(ctx: Ctx): void {
    this.names.epoch++;
    this.write(ctx, { type: "epoch", epoch: this.names.epoch });
    for (const tx of this.announcements.keys()) ctx.setTimer(`resend:${tx}`, 0);
    for (const [tx, { state }] of this.branches) {
      if (isOutcome(state)) ctx.output({ type: "settle", tx, outcome: state });
      else ctx.setTimer(`doubt:${tx}`, 0);
    }
  }

  onRequest(ctx: Ctx, id: RequestId, request: CommitRequest): void {
    switch (request.type) {
      case "begin":
        this.names.expire(ctx.now - this.config.openMs);
        if (this.unfinished >= this.config.maxUnfinished) {
          return ctx.reply(id, { type: "rejected", reason: "overloaded" });
        }
        // Waits until the epoch is durable. Otherwise the name could be used again after a restart (commit-C1).
        return ctx.reply(id, { type: "begun", tx: this.names.begin(ctx.self, ctx.now) });
      case "commit":
        return this.onCommitRequest(ctx, id, request.tx, request.participants);
      case "abort": {
        const closed = this.names.close(request.tx);
        return ctx.reply(id, closed ? { type: "noted" } : { type: "rejected", reason: "unknown" });
      }
      case "vote":
        return this.onOwnVote(ctx, id, request.tx, request.vote);
      case "applied":
        return this.onApplied(ctx, id, request.tx);
      default:
        return unreachable(request);
    }
  }

  onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    const { tx } = message;
    switch (message.type) {
      case "prepare":
        return this.onPrepare(ctx, from, message);
      case "vote":
        return this.onVote(ctx, from, tx, message.vote);
      case "decide":
        return this.onDecide(ctx, from, tx, message.outcome);
      case "ack":
        return this.onAck(ctx, from, tx);
      case "inquire":
        return this.onInquire(ctx, from, tx);
      default:
        throw new MalformedInput(`${message.type} is a message of another protocol`);
    }
  }

  onTimer(ctx: Ctx, timer: Timer): void {
    const at = timer.indexOf(":");
    const tx = timer.slice(at + 1);
    switch (timer.slice(0, at)) {
      case "votes":
        return this.onVotesTimeout(ctx, tx);
      case "resend":
        return this.onResendTimeout(ctx, tx);
      case "doubt":
        return this.onDoubtTimeout(ctx, tx);
      default:
        return invariant(false, `${timer} is a timer of another protocol`);
    }
  }

  // The coordinator: phase 1.

  private onCommitRequest(ctx: Ctx, id: RequestId, tx: TxId, participants: readonly NodeId[]) {
    if (participants.length === 0) {
      return ctx.reply(id, { type: "rejected", reason: "noParticipants" });
    }
    if (!this.names.close(tx)) return ctx.reply(id, { type: "rejected", reason: "unknown" });
    const poll = new Poll(id, participants);
    this.polls.set(tx, poll);
    this.beginVoting(ctx, tx, poll);
  }

  protected beginVoting(ctx: Ctx, tx: TxId, poll: Poll): void {
    ctx.setTimer(`votes:${tx}`, this.config.voteMs);
    this.askForVotes(ctx, tx, poll);
  }

  private askForVotes(ctx: Ctx, tx: TxId, { participants, waiting }: Poll): void {
    const floor = this.names.floor([...this.polls.keys(), ...this.announcements.keys()]);
    for (const node of waiting) ctx.send(node, { type: "prepare", tx, participants, floor });
    this.resendLater(ctx, tx);
  }

  protected onVote(ctx: Ctx, from: NodeId, tx: TxId, vote: Vote): void {
    const poll = this.polls.get(tx);
    // Decided, or begun before a restart: a participant that voted yes asks for the outcome.
    if (poll === undefined || !poll.waiting.has(from)) return;
    poll.count(from, vote);
    if (vote === "no") return this.decide(ctx, tx, "aborted", poll);
    if (poll.waiting.size > 0) return;
    ctx.cancelTimer(`votes:${tx}`);
    ctx.cancelTimer(`resend:${tx}`);
    this.onAllPrepared(ctx, tx, poll);
  }

  /** Every participant has voted, and none has voted no. */
  protected abstract onAllPrepared(ctx: Ctx, tx: TxId, poll: Poll): void;

  /** Some participants have not voted in time. */
  protected onVotesTimeout(ctx: Ctx, tx: TxId): void {
    this.decide(ctx, tx, "aborted", this.polls.get(tx)!);
  }

  // A node that has decided: the coordinator, or a participant in its place.

  /** Persists an outcome, answers the client, and sends the outcome to the participants that need it. */
  protected decide(ctx: Ctx, tx: TxId, outcome: Outcome, { participants, bound }: Parties): void {
    const poll = this.polls.get(tx);
    this.polls.delete(tx);
    ctx.cancelTimer(`votes:${tx}`);
    ctx.cancelTimer(`resend:${tx}`);
    const isRemembered = bound.length > 0 && this.isAcknowledged(outcome);
    if (isRemembered) {
      this.announcements.add(tx, outcome, bound);
      this.resendLater(ctx, tx);
    }
    if (isRemembered || this.persistsPresumed) {
      // After a restart, participants that have left the transaction acknowledge as well.
      const waiting = isRemembered ? participants : [];
      this.write(ctx, { type: "decided", tx, outcome, participants: waiting });
    }
    ctx.note({ type: "decided", tx, outcome });
    this.announce(ctx, tx, outcome, poll, bound);
  }

  protected announce(
    ctx: Ctx,
    tx: TxId,
    outcome: Outcome,
    poll: Poll | undefined,
    bound: readonly NodeId[],
  ): void {
    if (poll !== undefined) ctx.reply(poll.request, { type: "outcome", tx, outcome });
    for (const node of bound) ctx.send(node, { type: "decide", tx, outcome });
  }

  /** Whether participants acknowledge this outcome. It is stored until all have done so. */
  protected isAcknowledged(_outcome: Outcome): boolean {
    return true;
  }

  /** Whether an outcome without acknowledgements is persisted, too. */
  protected get persistsPresumed(): boolean {
    return false;
  }

  private onResendTimeout(ctx: Ctx, tx: TxId): void {
    const poll = this.polls.get(tx);
    if (poll !== undefined) return this.askForVotes(ctx, tx, poll);
    const announcement = this.announcements.get(tx);
    if (announcement === undefined) return;
    const { outcome, waiting } = announcement;
    for (const node of waiting) ctx.send(node, { type: "decide", tx, outcome });
    this.resendLater(ctx, tx);
  }

  protected onAck(ctx: Ctx, from: NodeId, tx: TxId): void {
    if (!this.announcements.acknowledge(tx, from)) return;
    ctx.cancelTimer(`resend:${tx}`);
    // No message waits for this record: without it, the outcome is announced again.
    this.write(ctx, { type: "acknowledged", tx });
    ctx.note({ type: "acknowledged", tx });
  }

  private resendLater(ctx: Ctx, tx: TxId): void {
    ctx.setTimer(`resend:${tx}`, this.retryMs, this.retryMs);
  }

  // The participant.

  private onPrepare(ctx: Ctx, from: NodeId, message: Extract<Message, { type: "prepare" }>): void {
    const { tx, participants, floor } = message;
    const branch = this.branches.get(tx);
    if (branch !== undefined) {
      // The vote may have been lost.
      if (isPending(branch.state)) this.voteYes(ctx, tx, branch, true);
      return;
    }
    this.ended.raiseFloor(tx, floor);
    const fate = this.ended.fateOf(tx);
    if (fate === "aborted") return ctx.send(from, { type: "vote", tx, vote: "no" });
    if (fate === "readOnly") return ctx.send(from, { type: "vote", tx, vote: fate });
    if (fate !== undefined) return;
    this.enter(tx, participants, "working");
    ctx.output({ type: "prepare", tx });
  }

  private onOwnVote(ctx: Ctx, id: RequestId, tx: TxId, vote: Vote): void {
    const branch = this.branches.get(tx);
    if (branch?.state !== "working") {
      return ctx.reply(id, { type: "rejected", reason: "unknown" });
    }
    ctx.reply(id, { type: "noted" });
    if (vote === "no" || (vote === "readOnly" && this.leavesReadOnly(ctx, tx))) {
      this.branches.delete(tx);
      this.ended.add(tx, vote === "no" ? "aborted" : vote);
      return ctx.send(parseTxId(tx)!.coordinator, { type: "vote", tx, vote });
    }
    branch.state = "prepared";
    this.write(ctx, { type: "prepared", tx, participants: branch.participants });
    this.voteYes(ctx, tx, branch, false);
    this.doubtLater(ctx, tx, branch);
  }

  /** Whether a participant with a read-only vote receives no outcome. Otherwise the vote counts as a yes. */
  protected leavesReadOnly(_ctx: Ctx, _tx: TxId): boolean {
    return false;
  }

  /** Sent when its record is durable (commit-P1, K4). */
  protected voteYes(ctx: Ctx, tx: TxId, _branch: Branch, _isRepeated: boolean): void {
    ctx.send(parseTxId(tx)!.coordinator, { type: "vote", tx, vote: "yes" });
  }

  protected onDecide(ctx: Ctx, from: NodeId, tx: TxId, outcome: Outcome): void {
    const branch = this.branches.get(tx);
    if (branch === undefined) {
      // The `prepare` was lost, and may still arrive.
      if (outcome === "aborted" && this.ended.fateOf(tx) === undefined) {
        this.enter(tx, [], "aborted");
        return this.settle(ctx, from, tx, outcome);
      }
      if (this.isAcknowledged(outcome)) ctx.send(from, { type: "ack", tx });
      return;
    }
    if (!isOutcome(branch.state)) this.settle(ctx, from, tx, outcome);
  }

  private settle(ctx: Ctx, decider: NodeId | undefined, tx: TxId, outcome: Outcome): void {
    const branch = this.branches.get(tx)!;
    branch.state = outcome;
    branch.decider = decider;
    ctx.cancelTimer(`doubt:${tx}`);
    ctx.output({ type: "settle", tx, outcome });
  }

  /** The resource has applied the outcome, so it may be acknowledged (commit-P3). */
  protected onApplied(ctx: Ctx, id: RequestId, tx: TxId): void {
    const branch = this.branches.get(tx);
    if (branch === undefined || !isOutcome(branch.state)) {
      const reason = branch === undefined ? "unknown" : "notPrepared";
      return ctx.reply(id, { type: "rejected", reason });
    }
    const { state: outcome, decider } = branch;
    this.branches.delete(tx);
    this.end(ctx, tx, outcome);
    ctx.reply(id, { type: "noted" });
    if (decider !== undefined && this.isAcknowledged(outcome)) {
      ctx.send(decider, { type: "ack", tx });
    }
  }

  protected end(ctx: Ctx, tx: TxId, fate: Outcome | "readOnly"): void {
    this.ended.add(tx, fate);
    this.write(ctx, { type: "ended", tx, fate });
  }

  private onDoubtTimeout(ctx: Ctx, tx: TxId): void {
    const branch = this.branches.get(tx);
    if (branch === undefined || !isPending(branch.state)) return;
    ctx.note({ type: "inDoubt", tx });
    this.onDoubt(ctx, tx, branch);
    this.doubtLater(ctx, tx, branch);
  }

  /** A participant that has voted yes has waited too long for the outcome. */
  protected abstract onDoubt(ctx: Ctx, tx: TxId, branch: Branch): void;

  protected doubtLater(ctx: Ctx, tx: TxId, branch: Branch): void {
    ctx.setTimer(`doubt:${tx}`, this.doubtMs(ctx, tx, branch), this.retryMs);
  }

  /** How long a participant waits for the outcome. */
  protected doubtMs(_ctx: Ctx, _tx: TxId, _branch: Branch): number {
    return this.retryMs;
  }

  // A node that receives a request for an outcome.

  protected onInquire(ctx: Ctx, from: NodeId, tx: TxId): void {
    const outcome = this.announcements.get(tx)?.outcome ?? this.outcomeAsParticipant(ctx, tx);
    if (outcome !== undefined) ctx.send(from, { type: "decide", tx, outcome });
  }

  /**
   * The outcome, as far as a participant knows it. A participant that has not voted yes aborts: the transaction cannot
   * commit without its vote.
   */
  private outcomeAsParticipant(ctx: Ctx, tx: TxId): Outcome | undefined {
    const state = this.branches.get(tx)?.state;
    if (state !== undefined && state !== "working") return isOutcome(state) ? state : undefined;
    const fate = state === undefined ? this.ended.fateOf(tx) : undefined;
    if (fate !== undefined) return fate === "committed" || fate === "aborted" ? fate : undefined;
    this.enter(tx, [], "aborted");
    // Durable before the response, since the node must not vote yes after a restart.
    this.write(ctx, { type: "refused", tx });
    this.settle(ctx, undefined, tx, "aborted");
    return "aborted";
  }

  private enter(tx: TxId, participants: readonly NodeId[], state: Branch["state"]): void {
    // Frozen, because other parts of this node may keep the same list.
    const all = Object.freeze([...participants]);
    this.branches.set(tx, { participants: all, state, decider: undefined });
  }

  // Stable storage.

  /** Persists a record, and provides a checkpoint when one is due. */
  protected write(ctx: Ctx, record: Record): void {
    ctx.persist(record);
    if (++this.written < this.config.checkpointRecords) return;
    this.written = 0;
    ctx.checkpoint(this.image());
  }

  /** Records that restore the state that must survive a restart. */
  protected image(): readonly Record[] {
    const records: Record[] = [{ type: "epoch", epoch: this.names.epoch }, ...this.ended.image()];
    for (const [tx, { state, participants }] of this.branches) {
      if (state === "aborted") records.push({ type: "refused", tx });
      // A participant that restarts before its resource has applied a commit asks for the outcome again.
      else if (state !== "working") records.push({ type: "prepared", tx, participants });
    }
    return [...records, ...this.announcements.image()];
  }
}

function isOutcome(state: Branch["state"]): state is Outcome {
  return state === "committed" || state === "aborted";
}

/** Whether a participant has voted yes and has not received the outcome. */
export function isPending(state: Branch["state"]): state is PendingState {
  return state !== "working" && !isOutcome(state);
}
