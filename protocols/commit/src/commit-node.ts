/**
 * The base class of the three textbook protocols: two-phase commit, three-phase commit and Paxos Commit. It contains
 * phase 1, in which a coordinator asks all participants to prepare, and the participant, which prepares and later
 * applies the outcome. Every node coordinates the transactions that its own clients begin, and participates in those of
 * other nodes. (The transaction manager in `ledger/` is a separate implementation that does not use this class.)
 *
 * A participant that has voted yes is _in doubt_: it may no longer decide alone (commit-P1). The protocols differ in
 * how the outcome is decided from there, and in what a participant does if the outcome does not arrive.
 *
 * A participant's states, with Skeen's letters, are `working` (q), `prepared` (w), `committed` (c) and `aborted` (a).
 * Three-phase commit adds two more between `prepared` and the outcomes.
 */

import { type Context, invariant, MalformedInput, type NodeId, type RequestId, unreachable } from "@quorate/kernel";

import { Announcements } from "./announcements.ts";
import type { AtomicCommit, CommitRequest, CommitVocabulary } from "./atomic-commit.ts";
import type { Outcome, TxId, Vote } from "./outcome.ts";
import { checkConfig, type CommitConfig } from "./config.ts";
import { EndedTransactions } from "./ended-transactions.ts";
import type { Message, PendingState, Record, Timer } from "./messages.ts";
import { Tally } from "./tally.ts";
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

/** A transaction's participants. `toNotify` lists those among them that must be told the outcome. */
export type Parties = Pick<Tally, "participants" | "toNotify">;

/**
 * Up to this many unfinished transactions are retried once per `retryMs`. With more of them, the retry interval grows
 * in proportion.
 */
const RETRIES_AT_ONCE = 16;
/**
 * The retry interval stops growing at this multiple of `retryMs`. Without a limit, the many unfinished transactions
 * that an outage leaves behind would make retries so rare that their locks stayed long after the outage has ended.
 */
const BACKOFF_MAX = 8;

export abstract class CommitNode implements AtomicCommit {
  protected readonly config: CommitConfig;

  // The coordinator.
  private readonly names: TxNames = new TxNames();
  /** The vote counts of the transactions that this node coordinates and has not decided yet. */
  readonly tallies: Map<TxId, Tally> = new Map();
  readonly announcements: Announcements = new Announcements();

  // The participant.
  readonly branches: Map<TxId, Branch> = new Map();
  readonly ended: EndedTransactions = new EndedTransactions();

  /** Number of log records written since the last checkpoint. */
  private written = 0;

  constructor(config: CommitConfig) {
    checkConfig(config);
    this.config = Object.freeze({ ...config });
  }

  /** How many times this node has started. Transaction names contain it, so they are unique across restarts. */
  protected get incarnation(): number {
    return this.names.incarnation;
  }

  /**
   * Time between retries. It grows with the number of unfinished transactions, so that their retries do not fill a slow
   * link.
   */
  protected get retryMs(): number {
    const retried = this.tallies.size + this.announcements.size + this.branches.size;
    return this.config.retryMs * Math.min(1 + Math.floor(retried / RETRIES_AT_ONCE), BACKOFF_MAX);
  }

  get inDoubt(): ReadonlyMap<TxId, NodeId> {
    const undecided = [...this.branches].filter(([, { state }]) => isPending(state));
    return new Map(undecided.map(([tx]) => [tx, parseTxId(tx)!.coordinator]));
  }

  recover(record: Record): void {
    switch (record.type) {
      case "incarnation":
        this.names.incarnation = record.incarnation;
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
    this.names.incarnation++;
    this.write(ctx, { type: "incarnation", incarnation: this.names.incarnation });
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
        if (this.names.size + this.tallies.size >= this.config.maxUnfinished) {
          return ctx.reply(id, { type: "rejected", reason: "overloaded" });
        }
        // The new transaction's name contains this node's incarnation. The reply waits until that number is
        // on disk, because a crash could otherwise lead to the same name being issued twice (commit-C1).
        return ctx.reply(id, { type: "begun", tx: this.names.begin(ctx.self, ctx.now) });
      case "commit":
        return this.onCommitRequest(ctx, id, request.tx, request.participants);
      case "abort": {
        const closed = this.names.close(request.tx);
        return ctx.reply(id, closed ? { type: "noted" } : { type: "rejected", reason: "unknown" });
      }
      case "vote":
        return this.onOwnVote(ctx, id, request.tx, request.vote);
      case "recover":
        return this.onRecover(ctx, id, request.tx);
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
    // A participant that is down acknowledges nothing. Refuse only its own transactions, so that the others go on.
    if (participants.some((node) => this.announcements.awaits(node, this.config.maxUnfinished))) {
      return ctx.reply(id, { type: "rejected", reason: "overloaded" });
    }
    const tally = new Tally(id, participants);
    this.tallies.set(tx, tally);
    this.beginVoting(ctx, tx, tally);
  }

  protected beginVoting(ctx: Ctx, tx: TxId, tally: Tally): void {
    ctx.setTimer(`votes:${tx}`, this.config.voteMs);
    this.askForVotes(ctx, tx, tally);
  }

  private askForVotes(ctx: Ctx, tx: TxId, { participants, waiting }: Tally): void {
    const floor = this.names.floor([...this.tallies.keys(), ...this.announcements.keys()]);
    for (const node of waiting) ctx.send(node, { type: "prepare", tx, participants, floor });
    this.resendLater(ctx, tx);
  }

  protected onVote(ctx: Ctx, from: NodeId, tx: TxId, vote: Vote): void {
    const tally = this.tallies.get(tx);
    // Ignore the vote if it is a duplicate, or if the transaction is already decided or was begun before a restart. A
    // participant that voted yes will ask for the outcome itself.
    if (tally === undefined || !tally.waiting.has(from)) return;
    tally.count(from, vote);
    if (vote === "no") return this.decide(ctx, tx, "aborted", tally);
    if (tally.waiting.size > 0) return;
    ctx.cancelTimer(`votes:${tx}`);
    ctx.cancelTimer(`resend:${tx}`);
    this.onAllPrepared(ctx, tx, tally);
  }

  /** Called when every participant has voted and none has voted no. */
  protected abstract onAllPrepared(ctx: Ctx, tx: TxId, tally: Tally): void;

  /** Aborts a transaction because some participants have not voted in time. */
  protected onVotesTimeout(ctx: Ctx, tx: TxId): void {
    this.decide(ctx, tx, "aborted", this.tallies.get(tx)!);
  }

  // Deciding and announcing the outcome. The coordinator does this, or a participant that has taken its place.

  /** Persists an outcome, answers the client, and sends the outcome to the participants that need it. */
  protected decide(ctx: Ctx, tx: TxId, outcome: Outcome, { participants, toNotify }: Parties): void {
    const tally = this.tallies.get(tx);
    this.tallies.delete(tx);
    ctx.cancelTimer(`votes:${tx}`);
    ctx.cancelTimer(`resend:${tx}`);
    const isRemembered = toNotify.length > 0 && this.isAcknowledged(outcome);
    if (isRemembered) {
      this.announcements.add(tx, outcome, toNotify);
      this.resendLater(ctx, tx);
    }
    if (isRemembered || this.persistsPresumed) {
      // The record lists all participants, even those that voted no or read-only and need no outcome. After a restart,
      // this node therefore tells them too, and they acknowledge.
      const waiting = isRemembered ? participants : [];
      this.write(ctx, { type: "decided", tx, outcome, participants: waiting });
    }
    ctx.note({ type: "decided", tx, outcome });
    this.announce(ctx, tx, outcome, tally, toNotify);
  }

  protected announce(ctx: Ctx, tx: TxId, outcome: Outcome, tally: Tally | undefined, to: readonly NodeId[]): void {
    if (tally !== undefined) ctx.reply(tally.request, { type: "outcome", tx, outcome });
    for (const node of to) ctx.send(node, { type: "decide", tx, outcome });
  }

  /** Whether participants must acknowledge this outcome. If so, the deciding node stores it until all of them have. */
  protected isAcknowledged(_outcome: Outcome): boolean {
    return true;
  }

  /**
   * Whether the coordinator logs an outcome even if it is the presumed one, which participants do not acknowledge.
   * Under presumed abort, for example, this concerns aborts.
   */
  protected get persistsPresumed(): boolean {
    return false;
  }

  private onResendTimeout(ctx: Ctx, tx: TxId): void {
    const tally = this.tallies.get(tx);
    if (tally !== undefined) return this.askForVotes(ctx, tx, tally);
    const announcement = this.announcements.get(tx);
    if (announcement === undefined) return;
    const { outcome, waiting } = announcement;
    for (const node of waiting) ctx.send(node, { type: "decide", tx, outcome });
    this.resendLater(ctx, tx);
  }

  protected onAck(ctx: Ctx, from: NodeId, tx: TxId): void {
    if (!this.announcements.acknowledge(tx, from)) return;
    ctx.cancelTimer(`resend:${tx}`);
    // No message waits for this record. If a crash loses it, the outcome is merely announced again.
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
      // This `prepare` is a retry, so the vote may have been lost. Send it again.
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
      ctx.reply(id, { type: "rejected", reason: "unknown" });
      // If the transaction was aborted while the resource was still preparing, the first `settle` has found nothing to
      // roll back (commit-P7).
      if (vote === "yes" && parseTxId(tx) !== undefined) this.settleAgain(ctx, tx);
      return;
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
    // If no outcome arrives, this participant will ask for it. Where asking aborts a transaction that lacks a vote,
    // first wait for `voteMs`, as the coordinator does, because another participant may still be preparing (commit-P8).
    this.doubtLater(ctx, tx, branch, this.terminationCanAbort ? this.config.voteMs : 0);
  }

  private onRecover(ctx: Ctx, id: RequestId, tx: TxId): void {
    if (parseTxId(tx) === undefined) return ctx.reply(id, { type: "rejected", reason: "unknown" });
    ctx.reply(id, { type: "noted" });
    this.settleAgain(ctx, tx);
  }

  /** Makes sure that the resource learns the outcome of a transaction that it holds prepared (commit-P7). */
  private settleAgain(ctx: Ctx, tx: TxId): void {
    const state = this.branches.get(tx)?.state;
    // An undecided branch leads to a `settle` by itself.
    if (state !== undefined) return isOutcome(state) ? ctx.output({ type: "settle", tx, outcome: state }) : undefined;
    // Without a branch, this node has either never voted yes, or the resource has applied the outcome since it made its
    // list. So whatever is still prepared must be rolled back. An ended transaction gets no new branch, because this
    // node would then tell other participants that it aborted, although it may have committed and been forgotten.
    const fate = this.ended.fateOf(tx);
    if (fate === undefined) this.refuse(ctx, tx);
    else ctx.output({ type: "settle", tx, outcome: fate === "committed" ? fate : "aborted" });
  }

  /**
   * Whether a participant that votes read-only leaves the transaction without learning the outcome. If not, its vote
   * counts as a yes.
   */
  protected leavesReadOnly(_ctx: Ctx, _tx: TxId): boolean {
    return false;
  }

  /** Sends a yes vote. The message leaves only once the `prepared` record is durable (commit-P1, K4). */
  protected voteYes(ctx: Ctx, tx: TxId, _branch: Branch, _isRepeated: boolean): void {
    ctx.send(parseTxId(tx)!.coordinator, { type: "vote", tx, vote: "yes" });
  }

  protected onDecide(ctx: Ctx, from: NodeId, tx: TxId, outcome: Outcome): void {
    const branch = this.branches.get(tx);
    if (branch === undefined) {
      // The abort has overtaken the `prepare`, which may still arrive. Record the abort so that a late `prepare` is
      // refused.
      if (outcome === "aborted" && this.ended.fateOf(tx) === undefined) {
        this.enter(tx, [], "aborted");
        return this.settle(ctx, from, tx, outcome);
      }
      if (this.isAcknowledged(outcome)) ctx.send(from, { type: "ack", tx });
      return;
    }
    // A repeated decision causes no second `settle`, because the first may still be waiting for a resource that hangs.
    if (!isOutcome(branch.state)) this.settle(ctx, from, tx, outcome);
  }

  private settle(ctx: Ctx, decider: NodeId | undefined, tx: TxId, outcome: Outcome): void {
    const branch = this.branches.get(tx)!;
    branch.state = outcome;
    branch.decider = decider;
    ctx.cancelTimer(`doubt:${tx}`);
    ctx.output({ type: "settle", tx, outcome });
  }

  /** Acknowledges an outcome, now that the resource has applied it (commit-P3). */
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

  /**
   * Called when a participant that voted yes has waited too long for the outcome. Each protocol runs its own
   * termination protocol here.
   */
  protected abstract onDoubt(ctx: Ctx, tx: TxId, branch: Branch): void;

  /**
   * A participant that has voted yes and hears no outcome runs the termination protocol (`onDoubt`) to find it out.
   * This is true if doing so aborts the transaction when another participant has not voted yet.
   */
  protected get terminationCanAbort(): boolean {
    return true;
  }

  protected doubtLater(ctx: Ctx, tx: TxId, branch: Branch, extraMs: number = 0): void {
    ctx.setTimer(`doubt:${tx}`, extraMs + this.doubtMs(ctx, tx, branch), this.retryMs);
  }

  /** How long a participant waits for the outcome. */
  protected doubtMs(_ctx: Ctx, _tx: TxId, _branch: Branch): number {
    return this.retryMs;
  }

  // Answering another node that asks for an outcome.

  protected onInquire(ctx: Ctx, from: NodeId, tx: TxId): void {
    const outcome = this.announcements.get(tx)?.outcome ?? this.outcomeAsParticipant(ctx, tx);
    if (outcome !== undefined) ctx.send(from, { type: "decide", tx, outcome });
  }

  /**
   * Returns the outcome as far as this participant knows it. If it has not voted yet, it aborts the transaction, which
   * is safe because the transaction cannot commit without its vote.
   */
  private outcomeAsParticipant(ctx: Ctx, tx: TxId): Outcome | undefined {
    const state = this.branches.get(tx)?.state;
    if (state !== undefined && state !== "working") return isOutcome(state) ? state : undefined;
    const fate = state === undefined ? this.ended.fateOf(tx) : undefined;
    if (fate !== undefined) return fate === "committed" || fate === "aborted" ? fate : undefined;
    this.refuse(ctx, tx);
    return "aborted";
  }

  /** Aborts a transaction on which this participant has not voted. */
  private refuse(ctx: Ctx, tx: TxId): void {
    this.enter(tx, [], "aborted");
    // Log the refusal before the response leaves. Otherwise this node could report an abort, restart, and then vote
    // yes.
    this.write(ctx, { type: "refused", tx });
    this.settle(ctx, undefined, tx, "aborted");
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

  /** Returns the records for a checkpoint. Replaying them restores all state that must survive a restart. */
  protected image(): readonly Record[] {
    const records: Record[] = [{ type: "incarnation", incarnation: this.names.incarnation }, ...this.ended.image()];
    for (const [tx, { state, participants }] of this.branches) {
      if (state === "aborted") records.push({ type: "refused", tx });
      // A commit that the resource has not applied yet is saved as `prepared`. After a restart, the participant asks
      // for the outcome again.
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
