/**
 * Paxos Commit (Gray & Lamport, "Consensus on Transaction Commit", 2006). Each participant's vote is decided by its own
 * instance of Paxos among 2F+1 acceptors. The paper calls participants resource managers (RMs). A transaction commits
 * if every instance decides `prepared`. No crash blocks a transaction while F+1 acceptors can be reached: any
 * participant in doubt may lead a higher ballot, and make the instances that have no value yet decide `aborted`.
 *
 * A participant votes yes by proposing `prepared` in the first ballot, which needs no phase 1. A participant that votes
 * no tells the coordinator directly, since its instance can then only decide `aborted` (§4.2). Two-phase commit is the
 * special case F=0, with the coordinator as the only acceptor.
 *
 * On the fast path, acceptors send the accepted values directly to the participants, which saves a message delay.
 */

import { demand, MalformedInput, type NodeId, withDefaults } from "@quorate/kernel";

import { Acceptor } from "./acceptor.ts";
import type { Outcome, TxId } from "./outcome.ts";
import { type Ballot, FIRST_BALLOT, isLower, isSameBallot } from "./ballot.ts";
import { type Branch, CommitNode, type Ctx, type Parties } from "./commit-node.ts";
import { COMMIT_DEFAULTS, type CommitConfig } from "./config.ts";
import type { Accepted, Message, Record, Timer } from "./messages.ts";
import type { Tally } from "./tally.ts";
import { parseTxId, txId } from "./tx-id.ts";

export interface PaxosCommitConfig extends CommitConfig {
  /** The 2F+1 acceptors. All nodes need the same list. */
  readonly acceptors: readonly NodeId[];
  /**
   * Whether acceptors send accepted values directly to the participants. That saves one message delay and costs more
   * messages.
   */
  readonly fast: boolean;
}

export const PAXOS_COMMIT_DEFAULTS: Omit<PaxosCommitConfig, "acceptors"> = { ...COMMIT_DEFAULTS, fast: false };

/** An in-doubt participant waits longer after each ballot. The wait stops growing after this many ballots. */
const ROUNDS_MAX = 10;
/**
 * The time after which an acceptor asks whether a transaction has ended, in multiples of {@link CommitConfig.retryMs}.
 */
const PROBE_RETRIES = 10;

/**
 * Collects the acceptors' responses in a transaction's latest ballot. This node either leads that ballot or only learns
 * its result.
 */
interface Lead {
  readonly participants: readonly NodeId[];
  readonly ballot: Ballot;
  /** The highest ballot that acceptors have reported. */
  highestRound: number;
  /** Phase 1: the values that acceptors had accepted when they promised. */
  readonly promises: Map<NodeId, Accepted>;
  /** Phase 2: acceptors that have accepted. */
  readonly accepted: Set<NodeId>;
}

/**
 * Paxos Commit. It decides while a majority of the acceptors can be reached.
 *
 * @example
 * const node = new PaxosCommit({ acceptors: ["a", "b", "c"] });
 */
export class PaxosCommit extends CommitNode {
  private readonly acceptors: readonly NodeId[];
  private readonly fast: boolean;
  protected readonly acceptor: Acceptor = new Acceptor();
  private readonly leads: Map<TxId, Lead> = new Map();

  constructor(config: Partial<PaxosCommitConfig> & Pick<PaxosCommitConfig, "acceptors">) {
    const { acceptors, fast, ...common } = withDefaults(PAXOS_COMMIT_DEFAULTS, config, { acceptors: true });
    super(common);
    if (!Array.isArray(acceptors)) throw new TypeError("acceptors must be an array with the names of 2F+1 nodes");
    if (acceptors.length % 2 === 0) {
      throw new RangeError(`commit.acceptors has ${acceptors.length} nodes but must have 2F+1`);
    }
    this.acceptors = Object.freeze([...acceptors]);
    this.fast = fast;
  }

  override onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    switch (message.type) {
      case "phase1a":
        return this.onPhase1a(ctx, from, message);
      case "phase1b":
        return this.onPhase1b(ctx, from, message);
      case "phase2a":
        return this.onPhase2a(ctx, from, message);
      case "phase2b":
        return this.onPhase2b(ctx, from, message);
      case "probe":
        return this.onProbe(ctx, from, message.tx, message.incarnation);
      default:
        return super.onMessage(ctx, from, message);
    }
  }

  override onTimer(ctx: Ctx, timer: Timer): void {
    if (!timer.startsWith("probe:")) return super.onTimer(ctx, timer);
    this.probe(ctx, timer.slice("probe:".length));
  }

  override onStart(ctx: Ctx): void {
    super.onStart(ctx);
    this.probeLater(ctx, this.acceptor.orphans);
  }

  // The first ballot: participants propose, the coordinator learns.

  protected override beginVoting(ctx: Ctx, tx: TxId, tally: Tally): void {
    this.lead(tx, tally.participants, FIRST_BALLOT);
    super.beginVoting(ctx, tx, tally);
  }

  /**
   * Votes yes by proposing `prepared` in the first ballot. The first try goes to only F+1 acceptors; a retry goes to
   * all, in case some are down.
   */
  protected override voteYes(ctx: Ctx, tx: TxId, branch: Branch, isRepeated: boolean): void {
    const { participants } = branch;
    if (this.fast && !this.leads.has(tx)) this.lead(tx, participants, FIRST_BALLOT);
    const proposal = { ballot: FIRST_BALLOT, prepared: [ctx.self] };
    this.propose(ctx, tx, participants, proposal, isRepeated ? Infinity : this.quorum);
  }

  protected onAllPrepared(): void {
    throw new MalformedInput("participants vote at the acceptors");
  }

  // Later ballots, which the coordinator or an in-doubt participant leads.

  protected override onVotesTimeout(ctx: Ctx, tx: TxId): void {
    // Stop retransmitting `prepare`, because a higher ballot decides without further votes.
    ctx.cancelTimer(`resend:${tx}`);
    this.takeOver(ctx, tx, this.tallies.get(tx)!.participants);
    ctx.setTimer(`votes:${tx}`, this.config.voteMs, this.config.voteMs);
  }

  protected onDoubt(ctx: Ctx, tx: TxId, { participants }: Branch): void {
    this.takeOver(ctx, tx, participants);
  }

  /**
   * How long an in-doubt participant waits before it starts a ballot of its own. The wait grows with each ballot, so
   * that competing leaders eventually leave one of them enough time to finish. That growth is added to the interval
   * for the node's backlog. Multiplying the two would keep rows locked long after an outage has ended.
   */
  protected override doubtMs(_ctx: Ctx, tx: TxId): number {
    const rounds = this.leads.get(tx)?.highestRound ?? 0;
    return this.retryMs + this.config.retryMs * Math.min(rounds, ROUNDS_MAX);
  }

  /** Starts a higher ballot with this node as its leader: sends phase 1a for all instances at once. */
  private takeOver(ctx: Ctx, tx: TxId, participants: readonly NodeId[]): void {
    const round = (this.leads.get(tx)?.highestRound ?? 0) + 1;
    // The ballot includes this node's incarnation, so it differs from all ballots before a restart. The
    // count is on disk before the first message leaves (K4).
    const ballot = Object.freeze({ round, incarnation: this.incarnation, leader: ctx.self });
    this.lead(tx, participants, ballot);
    for (const node of this.acceptors) {
      ctx.send(node, { type: "phase1a", tx, participants, ballot });
    }
  }

  private onPhase1b(ctx: Ctx, from: NodeId, message: Extract<Message, { type: "phase1b" }>): void {
    const { tx, ballot, accepted } = message;
    const lead = this.leads.get(tx);
    if (lead === undefined) return;
    // An acceptor that has promised a higher ballot replies with that ballot. Remember it, so that the next try outbids
    // it.
    lead.highestRound = Math.max(lead.highestRound, ballot.round);
    if (!isSameBallot(lead.ballot, ballot) || lead.promises.size === this.quorum) return;
    lead.promises.set(from, accepted);
    if (lead.promises.size < this.quorum) return;
    const prepared = this.preparedIn([...lead.promises.values()]);
    this.propose(ctx, tx, lead.participants, { ballot, prepared }, Infinity);
  }

  /**
   * Returns the participants for which the leader must propose `prepared`, because that value may already be chosen.
   * They are those with that value in the highest ballot that any acceptor reported. The leader proposes `aborted` for
   * all others.
   */
  protected preparedIn(promises: readonly Accepted[]): readonly NodeId[] {
    let highest = promises[0]!.ballot;
    for (const { ballot } of promises) if (isLower(highest, ballot)) highest = ballot;
    const latest = promises.filter(({ ballot }) => isSameBallot(ballot, highest));
    return [...new Set(latest.flatMap(({ prepared }) => prepared))].toSorted();
  }

  /** Sends phase 2a with the given values to the first `acceptors` acceptors. */
  private propose(
    ctx: Ctx,
    tx: TxId,
    participants: readonly NodeId[],
    { ballot, prepared }: Accepted,
    acceptors: number,
  ): void {
    const floor = this.ended.floorOf(tx);
    for (const node of this.acceptors.slice(0, acceptors)) {
      ctx.send(node, { type: "phase2a", tx, ballot, participants, prepared, floor });
    }
  }

  private onPhase2b(ctx: Ctx, from: NodeId, message: Extract<Message, { type: "phase2b" }>): void {
    const { tx, ballot, prepared } = message;
    const lead = this.leads.get(tx);
    if (lead === undefined || !isSameBallot(lead.ballot, ballot)) return;
    lead.accepted.add(from);
    if (lead.accepted.size < this.quorum) return;
    const { participants } = lead;
    const outcome = prepared.length === participants.length ? "committed" : "aborted";
    const { coordinator } = parseTxId(tx)!;
    // Normally a ballot's leader announces the outcome. The first ballot has no leader, so the coordinator does that,
    // and any other node just applies the outcome itself.
    if (ballot.round === 0 && coordinator !== ctx.self) this.onDecide(ctx, coordinator, tx, outcome);
    else this.decide(ctx, tx, outcome, { participants, toNotify: participants });
  }

  private lead(tx: TxId, participants: readonly NodeId[], ballot: Ballot): void {
    const lead = { participants, ballot, highestRound: ballot.round };
    this.leads.set(tx, { ...lead, promises: new Map(), accepted: new Set() });
  }

  // The outcome.

  protected override decide(ctx: Ctx, tx: TxId, outcome: Outcome, parties: Parties): void {
    this.leads.delete(tx);
    super.decide(ctx, tx, outcome, parties);
  }

  /** The outcome is on the disks of F+1 acceptors, so it is sent without waiting for the disk of this node (K5). */
  protected override announce(
    ctx: Ctx,
    tx: TxId,
    outcome: Outcome,
    tally: Tally | undefined,
    to: readonly NodeId[],
  ): void {
    if (tally !== undefined) ctx.replyEagerly(tally.request, { type: "outcome", tx, outcome });
    // With the `fast` option, the acceptors tell the participants of a commit directly, so nothing needs to be sent
    // here.
    if (this.fast && tally !== undefined && outcome === "committed") return;
    for (const node of to) ctx.sendEagerly(node, { type: "decide", tx, outcome });
  }

  protected override onDecide(ctx: Ctx, from: NodeId, tx: TxId, outcome: Outcome): void {
    const tally = this.tallies.get(tx);
    if (tally === undefined) this.leads.delete(tx);
    else this.decide(ctx, tx, outcome, tally);
    super.onDecide(ctx, from, tx, outcome);
  }

  // The acceptor.

  private onPhase1a(ctx: Ctx, from: NodeId, message: Extract<Message, { type: "phase1a" }>): void {
    const { tx, participants, ballot } = message;
    if (this.acceptor.promise(tx, participants, ballot)) {
      this.write(ctx, { type: "promised", tx, participants, ballot });
    }
    if (this.acceptor.latestIncarnationOf(tx) !== undefined) this.probeLater(ctx, [tx]);
    const known = this.acceptor.get(tx);
    if (known === undefined) return;
    ctx.send(from, { type: "phase1b", tx, ballot: known.promised, accepted: known.accepted });
  }

  /**
   * Accepts a proposal and replies with phase 2b. In the first ballot the acceptor waits until all participants have
   * proposed, and then reports all instances in one message (§4.2).
   */
  private onPhase2a(ctx: Ctx, from: NodeId, message: Extract<Message, { type: "phase2a" }>): void {
    const { tx, ballot, participants, prepared, floor } = message;
    if (this.acceptor.raiseFloor(tx, floor)) this.probeLater(ctx, this.acceptor.orphans);
    const before = this.acceptor.get(tx)?.accepted;
    const accepted = this.acceptor.accept(tx, participants, { ballot, prepared });
    if (this.acceptor.latestIncarnationOf(tx) !== undefined) this.probeLater(ctx, [tx]);
    if (accepted === undefined) return;
    const isRepeated = before?.prepared.length === accepted.prepared.length && isSameBallot(before.ballot, ballot);
    if (!isRepeated) this.write(ctx, { type: "accepted", tx, participants, floor, ...accepted });
    const isFirst = ballot.round === 0;
    if (isFirst && accepted.prepared.length < participants.length) return;
    const { coordinator } = parseTxId(tx)!;
    const direct = isRepeated ? [from] : participants;
    const learners = isFirst ? [coordinator, ...(this.fast ? direct : [])] : [from];
    for (const node of new Set(learners)) ctx.send(node, { type: "phase2b", tx, ...accepted });
  }

  /**
   * Asks the participants whether they have finished a transaction, so that this acceptor can forget it (commit-X5).
   * Normally the coordinator reports that, but it has restarted and no longer knows the transaction.
   */
  private probe(ctx: Ctx, tx: TxId): void {
    const [instances, incarnation] = [this.acceptor.get(tx), this.acceptor.latestIncarnationOf(tx)];
    if (instances === undefined || incarnation === undefined) return;
    const waiting = instances.participants.filter((node) => !instances.ended.has(node));
    for (const node of waiting) ctx.send(node, { type: "probe", tx, incarnation });
    this.probeLater(ctx, [tx]);
  }

  private probeLater(ctx: Ctx, txs: readonly TxId[]): void {
    const delayMs = PROBE_RETRIES * this.retryMs;
    for (const tx of txs) ctx.setTimer(`probe:${tx}`, delayMs, delayMs);
  }

  private onProbe(ctx: Ctx, from: NodeId, tx: TxId, incarnation: number): void {
    const { coordinator, incarnation: own } = parseTxId(tx)!;
    demand(incarnation > own, "acceptors ask about transactions of earlier incarnations");
    this.ended.raiseFloor(txId({ coordinator, incarnation, sequence: 0 }), 0);
    if (!this.branches.has(tx)) ctx.send(from, { type: "ack", tx });
  }

  protected override onAck(ctx: Ctx, from: NodeId, tx: TxId): void {
    super.onAck(ctx, from, tx);
    this.acceptor.endedAt(tx, from);
  }

  /** Size of a quorum: F+1 of the 2F+1 acceptors. */
  protected get quorum(): number {
    return (this.acceptors.length + 1) / 2;
  }

  // Stable storage.

  override recover(record: Record): void {
    if (record.type === "promised" || record.type === "accepted") this.acceptor.recover(record);
    else super.recover(record);
  }

  protected override image(): readonly Record[] {
    return [...super.image(), ...this.acceptor.image()];
  }
}
