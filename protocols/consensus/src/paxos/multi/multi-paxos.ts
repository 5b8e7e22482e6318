/**
 * Multi-Paxos (Lamport 1998, 2001; van Renesse & Altinbuken 2015) chooses one value for each slot of a log. Every node
 * is an acceptor and a learner, and one voter at a time is the leader, the "distinguished proposer".
 *
 * A node that has no leader first polls the others (`poll`). If enough of them have none either, it picks a new ballot
 * and runs phase 1 once for all slots that it does not know to be chosen. As the leader, it then needs only phase 2 for
 * each value.
 *
 * - Phase 1a (`prepare`): the proposer asks the acceptors to promise its ballot.
 * - Phase 1b (`onPrepare`, `onPromise`): an acceptor promises to accept nothing in a lower ballot, and reports the
 *   values that it has accepted. With promises from a quorum, the proposer leads.
 * - Phase 2a (`propose`, `onIdle`): for each reported slot, the leader proposes the value with the highest ballot. It
 *   fills gaps with no-ops, and then proposes its clients' values.
 * - Phase 2b (`onAccept`, `onAccepted`): an acceptor accepts unless it has promised a higher ballot. A value is chosen
 *   once a quorum has accepted it (`advanceCommitIndex`).
 *
 * This is safe because every phase 1 quorum overlaps every phase 2 quorum, so a new leader hears of each value that may
 * have been chosen. The numbered rules (paxos-M1…) are in protocols/consensus/src/paxos/PROTOCOL.md.
 */

import {
  demand,
  type Context,
  invariant,
  type NodeId,
  type Position,
  type RequestId,
  unreachable,
} from "@quorate/kernel";

import type { StepDownReason } from "../../leader/context.ts";
import { LeaderBasedLog, NEVER } from "../../leader/leader-based-log.ts";
import type { Progress } from "../../leader/progress.ts";
import { offerSnapshot } from "../../leader/repair.ts";
import { type Entry, type Index, type SnapshotMeta, type Term } from "../../log/entry.ts";
import type { ControlEntries } from "../../log/control-entries.ts";
import { compactionIndex } from "../../log/log.ts";
import type { OrderedLog } from "../../log/ordered-log.ts";
import { initialConfiguration } from "../../membership/changes.ts";
import { members } from "../../membership/quorum.ts";
import { type Ballot, isHigher, isSame, makeBallot } from "../ballot.ts";
import { Acceptor } from "./acceptor.ts";
import { checkConfig, type MultiPaxosConfig, SNAPSHOT_TIMEOUTS } from "./config.ts";
import type { Message, MultiPaxosVocabulary, Record, Timer } from "./messages.ts";
import { PaxosLeadership } from "./paxos-leadership.ts";
import { Polls } from "./polls.ts";
import { chosenRuns, Promises } from "./promises.ts";
import { isQuorumFor, isSameSize, MAJORITIES, type QuorumSizes, reachedByAccepting } from "./quorums.ts";
import type { Run, Slots } from "./slots.ts";

type Ctx = Context<MultiPaxosVocabulary>;
type Received<T extends Message["type"]> = Extract<Message, { readonly type: T }>;

/** @example new MultiPaxos(multiPaxosDefaults({ voters: ["a", "b", "c"] })); */
export class MultiPaxos extends LeaderBasedLog implements OrderedLog<MultiPaxosVocabulary> {
  protected readonly config: MultiPaxosConfig;
  declare leadership: PaxosLeadership | undefined;
  private readonly acceptor: Acceptor;
  /** The last slot whose chosen value was output to the layer above. */
  private deliveredIndex: Index = 0;
  /** The highest round of any ballot seen, promised or not. */
  private highestRound = 0;
  /**
   * The first slot that another node, as a candidate, asked about in its latest `prepare`. A candidate fetches accepted
   * values in parts, so a later `prepare` with a higher slot shows that it is making progress.
   */
  private askedFrom: Index = 0;

  // State that is used only while this node is a candidate or the leader.
  private phase: "poll" | "prepare" = "poll";
  private readonly polls: Polls = new Polls();
  /** The phase 1 state of the ballot that this node prepared last. */
  protected readonly promises: Promises = new Promises();

  constructor(config: MultiPaxosConfig) {
    super();
    checkConfig(config);
    this.config = Object.freeze(config);
    this.acceptor = new Acceptor(initialConfiguration(config.initial));
  }

  get promised(): Ballot {
    return this.acceptor.promised;
  }

  get term(): Term {
    return this.promised.round;
  }

  get log(): Slots {
    return this.acceptor.slots;
  }

  protected override get control(): ControlEntries {
    return this.log.control;
  }

  get damaged(): ReadonlySet<Index> {
    return new Set(this.log.lost.keys());
  }

  get quorums(): QuorumSizes {
    return this.config.quorums ?? MAJORITIES;
  }

  /** Whether the nodes for which `holds` returns true form a phase 2 (accept) quorum. */
  override isQuorum(holds: (node: NodeId) => boolean): boolean {
    return isQuorumFor("accept", this.configuration, this.quorums, holds);
  }

  override reachedByQuorum(reached: (node: NodeId) => number): number {
    return reachedByAccepting(this.configuration, this.quorums, reached);
  }

  protected override get isFollowing(): boolean {
    return super.isFollowing && this.promised.node === this.leader;
  }

  override get heldIndex(): Index {
    return this.leadership?.persistedIndex ?? this.acceptor.acceptedThrough(this.commitIndex);
  }

  // Start.

  recover(record: Record): void {
    this.commitIndex = this.acceptor.recover(record, this.commitIndex);
    if (record.type === "snapshot") {
      this.deliveredIndex = Math.max(this.deliveredIndex, record.meta.index);
    }
  }

  override recoverCommitted(index: Index): Entry | undefined {
    const entry = this.log.entryAt(index);
    if (entry === undefined || entry.kind === "seal") return undefined;
    this.commitIndex = this.log.learn(this.commitIndex, index);
    this.deliveredIndex = index;
    return entry;
  }

  onStart(ctx: Ctx): void {
    this.highestRound = this.promised.round;
    this.deliver(ctx);
    this.becomeFollower(ctx, undefined);
    // Before the restart, this node may have answered a heartbeat and so extended a leader's lease. Act as if it had
    // just heard from that leader, so that it supports no other until the lease has expired (paxos-M17).
    if (this.config.leaseReads && this.term > 0) this.leaderContactAt = ctx.now;
    const isOnlyVoter = this.isVoter(ctx.self) && this.configuration.voters.length === 1;
    if (isOnlyVoter) ctx.setTimer("election", 0);
    else this.shortenElectionTimer(ctx);
    const lost = [...this.damaged];
    if (lost.length > 0) ctx.note({ type: "damaged", from: Math.min(...lost), entries: lost.length });
  }

  onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    if ("quorums" in message && !isSameSize(message.quorums, this.quorums)) {
      // The sender is configured with other quorum sizes. Its quorums might not overlap ours, so the two nodes must not
      // elect each other (paxos-M7).
      return ctx.note({ type: "quorumsDiffer", peer: from });
    }
    switch (message.type) {
      case "poll":
        return this.onPoll(ctx, from, message);
      case "polled":
        return this.onPolled(ctx, from, message);
      case "prepare":
        return this.onPrepare(ctx, from, message);
      case "promise":
        return this.onPromise(ctx, from, message);
      case "reporting":
        return this.onReporting(ctx, from, message);
      case "behind":
        return this.onBehind(ctx, from, message);
      case "nack":
        return this.onNack(ctx, message);
      case "accept":
        return this.onAccept(ctx, from, message);
      case "accepted":
        return this.onAccepted(ctx, from, message);
      case "chosen":
        return this.onChosen(ctx, from, message);
      case "heartbeat":
        return this.onHeartbeat(ctx, from, message);
      case "heartbeatAck":
        return this.onHeartbeatAck(ctx, from, message);
      case "missing":
        return this.leadership?.missing(from, message);
      case "takeOver":
        return this.onTakeOver(ctx, message);
      default:
        unreachable(message);
    }
  }

  onTimer(ctx: Ctx, timer: Timer): void {
    switch (timer) {
      case "election":
        return this.onElectionTimeout(ctx);
      case "heartbeat":
        return this.onHeartbeatTimeout(ctx);
      case "quorum":
        this.transferToBetter(ctx);
        return this.onQuorumTimeout(ctx);
      case "transfer":
        return this.onTransferTimeout(ctx);
      case "hold":
        return this.leadership?.pacer.onTimer();
      case "holdReads":
        return this.leadership?.reads.onTimer();
      default:
        unreachable(timer);
    }
  }

  onDurable(ctx: Ctx, position: Position): void {
    const { promises, lastIndex, commitIndex } = this;
    const isNew = this.isPreparing && promises.addOwn(ctx.self, position, lastIndex, commitIndex);
    if (isNew) this.countPromises(ctx);
    this.countOwnDisk(ctx, position);
  }

  // Roles.

  /** Becomes a follower of `leader`, or of a leader that is not known yet. */
  protected becomeFollower(ctx: Ctx, leader: NodeId | undefined): void {
    const before = this.role;
    this.role = this.isVoter(ctx.self) ? "follower" : "learner";
    const hasChanged = this.role !== before || leader !== this.leader;
    this.leader = leader;
    if (leader !== undefined) {
      this.polls.end();
      this.resetElectionTimer(ctx);
    }
    if (before === "candidate") ctx.cancelTimer("heartbeat");
    if (hasChanged) this.reportRole(ctx);
  }

  protected override stepDown(ctx: Ctx, reason: StepDownReason = "quorumLost"): void {
    this.resign(ctx, reason);
  }

  /**
   * Handles the ballot in a leader's message. Sends a nack and returns false if a higher ballot is promised. Otherwise
   * follows that leader and returns true.
   */
  protected acceptLeader(ctx: Ctx, from: NodeId, ballot: Ballot): boolean {
    if (isHigher(this.promised, ballot)) {
      ctx.send(from, { type: "nack", ballot: this.promised });
      return false;
    }
    if (isHigher(ballot, this.promised)) this.promise(ctx, ballot);
    demand(this.role !== "leader", "paxos-J3: a ballot has one leader");
    if (this.leader === from && this.role !== "candidate") this.resetElectionTimer(ctx);
    else this.becomeFollower(ctx, from);
    this.leaderContactAt = ctx.now;
    this.hasKnownLeader = true;
    return true;
  }

  /** Promises a higher ballot. If this node leads in a lower ballot, it steps down (paxos-M2, paxos-M10). */
  private promise(ctx: Ctx, ballot: Ballot): Position {
    invariant(isHigher(ballot, this.promised), "paxos-J2: promised ballots never decrease");
    this.resign(ctx, "higherBallot");
    this.acceptor.promise(ballot);
    this.highestRound = Math.max(this.highestRound, ballot.round);
    return ctx.persist({ type: "promised", ballot: this.promised });
  }

  protected override becomeLeader(ctx: Ctx): void {
    const leadership = new PaxosLeadership(this.promises.ballot, this.commitIndex);
    this.leadership = leadership;
    leadership.track(this.others(ctx), this.promises, this.log.base.index, ctx.now);
    super.becomeLeader(ctx);
    this.sendHeartbeats(ctx, leadership, false);
  }

  /** Ends the leadership, if this node leads. */
  private resign(ctx: Ctx, reason: StepDownReason | "higherBallot"): void {
    const { leadership } = this;
    if (leadership === undefined) return;
    leadership.persist(ctx, this.log, this.commitIndex);
    this.role = this.isVoter(ctx.self) ? "follower" : "learner";
    this.leader = undefined;
    ctx.cancelTimer("heartbeat");
    ctx.cancelTimer("quorum");
    ctx.note({ type: "steppedDown", term: leadership.ballot.round, reason });
    this.rejectProposals(ctx, leadership);
    for (const id of leadership.clear()) ctx.reply(id, this.rejected("lostLeadership", true));
    this.rejectReads(ctx, leadership);
    this.leadership = undefined;
    this.reportRole(ctx);
    this.resetElectionTimer(ctx);
  }

  // Polls.

  private onElectionTimeout(ctx: Ctx): void {
    invariant(this.role !== "leader", "a leader has no election timer");
    const hadLeader = this.leader !== undefined;
    this.leader = undefined;
    if (!this.config.leaseReads) this.leaderContactAt = NEVER;
    // A candidate also acts as an acceptor for its own ballot. So, like any acceptor, it must wait until the old
    // leader's lease has expired (paxos-M17).
    if (this.hasRecentLeader(ctx)) return this.shortenElectionTimer(ctx);
    if (this.mayLead(ctx.self)) return this.poll(ctx);
    if (hadLeader) this.reportRole(ctx);
    this.resetElectionTimer(ctx);
  }

  private poll(ctx: Ctx): void {
    const { role: before, quorums } = this;
    this.role = "candidate";
    this.phase = "poll";
    this.polls.begin();
    const { round, mustWait } = this.polls;
    ctx.cancelTimer("heartbeat");
    ctx.note({ type: "polling", round });
    if (before !== "candidate") this.reportRole(ctx);
    if (this.hasKnownLeader || mustWait) this.resetElectionTimer(ctx);
    else this.shortenElectionTimer(ctx);
    // Send without waiting for the disk, because a poll is only a pre-vote and promises nothing.
    for (const peer of this.others(ctx)) ctx.sendEagerly(peer, { type: "poll", round, quorums });
    this.addSupporter(ctx, ctx.self, false);
  }

  private onPoll(ctx: Ctx, from: NodeId, m: Received<"poll">): void {
    const { promised: ballot } = this;
    const near = compactionIndex(this.log, this.commitIndex, this.config.appendBytes);
    const hasLeader = this.hasRecentLeader(ctx);
    // Answer without waiting for the disk, because safety does not depend on polls.
    ctx.sendEagerly(from, { type: "polled", round: m.round, hasLeader, ballot, near });
  }

  private onPolled(ctx: Ctx, from: NodeId, m: Received<"polled">): void {
    this.highestRound = Math.max(this.highestRound, m.ballot.round);
    const isPolling = this.role === "candidate" && this.phase === "poll";
    if (!isPolling || m.round !== this.polls.round || m.hasLeader) return;
    this.addSupporter(ctx, from, m.near > this.commitIndex && this.mayLead(from));
  }

  private addSupporter(ctx: Ctx, node: NodeId, isFarAhead: boolean): void {
    this.polls.addSupporter(node, isFarAhead);
    if (this.polls.isWon(this.configuration, this.quorums)) this.prepare(ctx, undefined);
  }

  // Phase 1 at the proposer: sends 1a, collects 1b.

  /**
   * Phase 1a: picks a new ballot and asks for promises. This follows a successful poll, or a leadership transfer from
   * the leader of `transferredFrom`.
   */
  private prepare(ctx: Ctx, transferredFrom: Ballot | undefined): void {
    const round = Math.max(this.term, this.highestRound) + 1;
    const position = this.promise(ctx, makeBallot(round, ctx.self));
    this.role = "candidate";
    this.phase = "prepare";
    this.leader = undefined;
    const { commitIndex, promises } = this;
    const { runs, lost } = this.log.runs(commitIndex + 1, Infinity);
    promises.begin(this.promised, position, transferredFrom, commitIndex);
    promises.addValues(runs, commitIndex);
    promises.addLost(ctx.self, lost, commitIndex);
    ctx.note({ type: "preparing", term: this.term, from: commitIndex + 1 });
    this.reportRole(ctx);
    this.resetElectionTimer(ctx);
    this.sendPrepares(ctx);
  }

  get isPreparing(): boolean {
    return this.role === "candidate" && this.phase === "prepare";
  }

  /** Sends `prepare` to each node whose promise is incomplete, and sets the timer that repeats this. */
  private sendPrepares(ctx: Ctx): void {
    for (const peer of this.others(ctx)) this.requestPromise(ctx, peer);
    ctx.setTimer("heartbeat", this.config.heartbeatMs);
  }

  private requestPromise(ctx: Ctx, peer: NodeId): void {
    this.promises.request(ctx, peer, this.isVoter(peer), this.quorums, this.commitIndex);
  }

  /**
   * Whether this node is collecting promises for `ballot`. A candidate does that, and so does a leader after a change
   * of the configuration (paxos-M15).
   */
  private isAsking(ballot: Ballot): boolean {
    if (!isSame(ballot, this.promises.ballot)) return false;
    return this.isPreparing || (this.role === "leader" && !this.promises.isPrepared);
  }

  protected onPromise(ctx: Ctx, from: NodeId, m: Received<"promise">): void {
    if (!this.isAsking(m.ballot)) return;
    const isNext = m.from <= this.commitIndex + 1;
    const added = this.promises.add(from, m, this.commitIndex);
    if (added === "ignored") return;
    if (isNext) this.learnChosen(ctx, m.runs, Math.min(m.commit, m.through));
    // The values just learned may include a configuration that ends this node's candidacy.
    if (!this.isAsking(m.ballot)) return;
    if (added === "complete") return this.countPromises(ctx);
    // While promises keep arriving, the candidate waits longer for the rest (paxos-M26).
    if (added === "partial" && this.role === "candidate") this.resetElectionTimer(ctx);
    this.requestPromise(ctx, from);
  }

  /**
   * Handles an acceptor's notice that it has already sent a large phase 1b answer. This node keeps waiting if the
   * answer may still be in transit, and abandons its ballot if the answer was lost (paxos-M26).
   */
  private onReporting(ctx: Ctx, from: NodeId, m: Received<"reporting">): void {
    if (!this.isAsking(m.ballot) || this.promises.isComplete(from)) return;
    const isLost = m.sent === this.promises.nextFrom(from, this.commitIndex);
    if (this.role === "leader") return isLost ? this.stepDown(ctx) : undefined;
    if (isLost) this.poll(ctx);
    else this.resetElectionTimer(ctx);
  }

  /** Commits the reported values up to slot `last`, which the reporting acceptor knows to be chosen. */
  private learnChosen(ctx: Ctx, runs: readonly Run[], last: Index): void {
    for (const { ballot, index, entries } of chosenRuns(runs, this.commitIndex, last)) {
      const run = { ballot: this.acceptor.shared(ballot), index, entries };
      const commit = index + entries.length - 1;
      this.accept(ctx, run);
      ctx.persist({ type: "accepted", ...run, commit });
      this.commitTo(ctx, commit);
    }
    this.promises.discardUpTo(this.commitIndex);
  }

  private countPromises(ctx: Ctx): void {
    this.checkPromises();
    if (this.role === "candidate" && this.promises.isPrepared) this.becomeLeader(ctx);
  }

  protected checkPromises(): void {
    this.promises.count(this.configuration, this.quorums);
  }

  /** The acceptor has compacted the requested slots, and sends a snapshot (paxos-M19). */
  private onBehind(ctx: Ctx, from: NodeId, m: Received<"behind">): void {
    if (!this.isAsking(m.ballot) || m.base <= this.commitIndex) return;
    ctx.note({ type: "behind", peer: from });
    if (this.role !== "candidate") return this.stepDown(ctx);
    // Stop repeating `prepare`, because each repetition would start another snapshot.
    ctx.cancelTimer("heartbeat");
    const { electionMs } = this.config;
    ctx.setTimer("election", SNAPSHOT_TIMEOUTS * electionMs, electionMs);
  }

  /** An acceptor has promised a higher ballot, so this node's ballot cannot succeed (paxos-M10). */
  protected onNack(ctx: Ctx, m: Received<"nack">): void {
    this.highestRound = Math.max(this.highestRound, m.ballot.round);
    if (!isHigher(m.ballot, this.promises.ballot)) return;
    this.resign(ctx, "higherBallot");
    if (this.isPreparing) this.becomeFollower(ctx, undefined);
  }

  // Phase 1 at the acceptor: receives 1a, answers with 1b.

  protected onPrepare(ctx: Ctx, from: NodeId, m: Received<"prepare">): void {
    if (isHigher(this.promised, m.ballot)) {
      return ctx.send(from, { type: "nack", ballot: this.promised });
    }
    if (isHigher(m.ballot, this.promised)) {
      // Normally this node promises nothing while its leader's lease may be valid. It makes an exception if that leader
      // has transferred its leadership to the candidate. A transfer from an earlier leader does not count.
      const isTransfer = m.transferredFrom && isSame(m.transferredFrom, this.promised);
      // This node has a live leader, so it does not answer, not even with a nack. A node that was partitioned must not
      // be able to depose that leader (paxos-M11).
      if (this.hasRecentLeader(ctx) && isTransfer !== true) return;
      this.promise(ctx, m.ballot);
      this.becomeFollower(ctx, undefined);
      this.resetElectionTimer(ctx);
      this.askedFrom = m.from;
    } else if (m.from > this.askedFrom) {
      // The candidate is still fetching this node's accepted values, so give it more time before campaigning
      // (paxos-M26).
      if (this.role !== "leader") this.resetElectionTimer(ctx);
      this.askedFrom = m.from;
    }
    const report = this.acceptor.report(m.from, this.config.appendBytes, this.commitIndex);
    ctx.send(from, report);
    if (report.type === "reporting" && this.role !== "leader") this.resetElectionTimer(ctx);
    if (report.type === "behind") offerSnapshot(ctx, from, report.base);
  }

  // Phase 2 at the leader: sends 2a, collects 2b.

  onIdle(ctx: Ctx): void {
    const { leadership } = this;
    if (leadership === undefined) return;
    this.promoteLearners(ctx, leadership);
    this.propose(ctx, leadership);
    const fresh = leadership.persist(ctx, this.log, this.commitIndex);
    this.pace(ctx, leadership);
    for (const [peer, progress] of leadership.progress) {
      if (!leadership.pacer.maySend(progress, ctx.now)) continue;
      const { log, commitIndex: commit, config } = this;
      const isCompacted = leadership.replicate(ctx, peer, progress, log, commit, config, fresh);
      if (isCompacted) this.requestSnapshot(ctx, peer, progress);
    }
    if (!this.isReady || !leadership.reads.admit(ctx, this.commitIndex, this.config.holdMs)) return;
    this.sendHeartbeats(ctx, leadership, false);
  }

  /** Queues a value. It gets a slot in `onIdle`. */
  protected override submit(_ctx: Ctx, leadership: PaxosLeadership, entry: Entry, id: RequestId | undefined): void {
    leadership.add(entry, id);
  }

  private propose(ctx: Ctx, leadership: PaxosLeadership): void {
    for (;;) {
      const next = leadership.propose(this.promises, this.commitIndex, this.config.window);
      if (next === undefined) return;
      const { index, entry, source } = next;
      if (source === "gap") ctx.note({ type: "filled", index });
      if (source === "queue") this.log.put(index, leadership.ballot, entry);
      else this.accept(ctx, { ballot: leadership.ballot, index, entries: [entry] });
      if (entry.kind !== "seal") continue;
      // The seal ends the log, so the values that are still queued are rejected.
      for (const id of leadership.clear()) ctx.reply(id, this.rejected("sealed", true));
    }
  }

  private onAccepted(ctx: Ctx, from: NodeId, m: Received<"accepted" | "heartbeatAck">): void {
    const progress = this.leadership?.accepted(from, m, this.log.base.index, ctx.now);
    if (progress === undefined) return;
    if (progress.match > this.commitIndex) this.advanceCommitIndex(ctx);
    // A chosen configuration may have ended the leadership, or removed the member.
    if (this.progress.get(from) === progress) this.onProgress(ctx, from, progress);
  }

  /** Values that an accept quorum has accepted in this ballot are chosen (paxos-M6). */
  protected override advanceCommitIndex(ctx: Ctx): void {
    const { leadership } = this;
    if (leadership === undefined) return;
    const index = this.reachedByQuorum((node) => leadership.heldBy(node, ctx.self));
    this.commitTo(ctx, Math.min(index, leadership.next - 1));
  }

  // Phase 2 at acceptors and learners: receives 2a, answers with 2b.

  protected onAccept(ctx: Ctx, from: NodeId, m: Received<"accept">): void {
    if (!this.acceptLeader(ctx, from, m.ballot)) return;
    this.log.checkChosen(m, this.commitIndex);
    const { promised: ballot } = this;
    const accepted = this.accept(ctx, { ballot, index: m.index, entries: m.entries });
    this.commitAccepted(ctx, m.commit);
    const { commitIndex: commit } = this;
    if (accepted !== undefined) ctx.persist({ type: "accepted", ...accepted, commit });
    ctx.send(from, { type: "accepted", ballot, index: this.acceptor.acceptedThrough(commit) });
  }

  /** Accepts values in memory. Returns what has to be persisted, if anything. */
  private accept(ctx: Ctx, run: Run): Run | undefined {
    const lost = this.log.lostBetween(run.index, run.index + run.entries.length - 1);
    if (lost !== undefined) ctx.note({ type: "repaired", ...lost });
    return this.log.accept(run, this.commitIndex);
  }

  private onChosen(ctx: Ctx, from: NodeId, m: Received<"chosen">): void {
    if (this.acceptLeader(ctx, from, m.ballot)) this.commitAccepted(ctx, m.commit);
  }

  /**
   * Advances the commit index towards the leader's `commit`. It stops at the first slot that this node has not accepted
   * in the leader's ballot, because that slot may hold a value other than the chosen one (paxos-M9).
   */
  protected commitAccepted(ctx: Ctx, commit: Index): void {
    this.commitTo(ctx, Math.min(commit, this.acceptor.acceptedThrough(this.commitIndex)));
  }

  protected override commitTo(ctx: Ctx, index: Index): void {
    if (index <= this.commitIndex) return;
    const before = this.configurationIndex;
    this.commitIndex = this.log.learn(this.commitIndex, index);
    this.deliver(ctx);
    if (this.configurationIndex !== before) this.onConfiguration(ctx);
  }

  private deliver(ctx: Ctx): void {
    if (this.deliveredIndex >= this.commitIndex) return;
    const index = this.deliveredIndex + 1;
    const entries = this.log.range(index, this.commitIndex);
    this.deliveredIndex = this.commitIndex;
    // Output without waiting for this node's disk, because chosen values are already durable on a quorum.
    ctx.outputEagerly({ type: "committed", index, entries });
    this.leadership?.committed(ctx, index, entries);
  }

  // Heartbeats and reads.

  private onHeartbeatTimeout(ctx: Ctx): void {
    const { leadership } = this;
    if (leadership === undefined || !this.promises.isPrepared) this.sendPrepares(ctx);
    if (leadership === undefined) return;
    this.sendHeartbeats(ctx, leadership, true);
    ctx.setTimer("heartbeat", this.config.heartbeatMs);
  }

  private sendHeartbeats(ctx: Ctx, leadership: PaxosLeadership, isRegular: boolean): void {
    leadership.sendHeartbeats(ctx, this.commitIndex, isRegular);
    this.serveReads(ctx, leadership);
  }

  private onHeartbeat(ctx: Ctx, from: NodeId, m: Received<"heartbeat">): void {
    if (!this.acceptLeader(ctx, from, m.ballot)) return;
    this.commitAccepted(ctx, m.commit);
    const { promised: ballot } = this;
    const { round } = m;
    const index = this.acceptor.acceptedThrough(this.commitIndex);
    // Report the gap without waiting for the disk, because the leader does not count this as an acknowledgement.
    if (index < m.sent) ctx.sendEagerly(from, { type: "missing", ballot, round, from: index + 1 });
    ctx.send(from, { type: "heartbeatAck", ballot, round, index, slow: this.isSlow(ctx) });
  }

  protected onHeartbeatAck(ctx: Ctx, from: NodeId, m: Received<"heartbeatAck">): void {
    this.onAccepted(ctx, from, m);
    const { leadership } = this;
    if (leadership?.confirm(from, m) === true) this.serveReads(ctx, leadership);
  }

  /** Whether this leader has committed every slot that may have been chosen in a lower ballot (paxos-M16). */
  protected override get isReady(): boolean {
    const { isPrepared, lastReported } = this.promises;
    return this.role === "leader" && isPrepared && this.commitIndex >= lastReported;
  }

  // Membership and transfer.

  protected override get isChanging(): boolean {
    return this.leadership?.isChanging === true;
  }

  protected override get isSealed(): boolean {
    return super.isSealed || this.leadership?.isSealed === true;
  }

  /** Puts a newly chosen configuration in force. It applies to the slots after its own (paxos-M14). */
  private onConfiguration(ctx: Ctx): void {
    const { index, configuration } = this.control.last;
    ctx.outputEagerly({ type: "configuration", index, configuration, committed: true });
    const isCandidate = this.role === "candidate" && this.mayLead(ctx.self);
    if (this.role !== "leader" && !isCandidate) this.becomeFollower(ctx, this.leader);
    this.checkPromises();
    const { leadership } = this;
    if (leadership === undefined) return;
    leadership.track(this.others(ctx), this.promises, this.log.base.index, ctx.now);
    // End the lease, because it relies on a quorum of the previous configuration.
    leadership.reads.endLease();
    if (!this.promises.isPrepared) this.sendPrepares(ctx);
    this.replyReconfigured(ctx, leadership);
    leadership.dropRemoved(ctx, members(configuration), this.commitIndex);
    if (!this.isVoter(ctx.self)) this.handOver(ctx, leadership);
  }

  protected override onProgress(ctx: Ctx, peer: NodeId, progress: Progress): void {
    const { leadership } = this;
    if (leadership === undefined || this.transfer?.to !== peer) return;
    const hasAll = progress.match === leadership.next - 1;
    if (!hasAll || !leadership.hasProposedAll(this.promises)) return;
    // Give up the lease for the rest of this leadership, because the successor could be elected while a renewed lease
    // is still valid.
    leadership.reads.forfeitLease();
    // Do not wait for the disk, which may be hanging. The ballot is already durable.
    ctx.sendEagerly(peer, { type: "takeOver", ballot: leadership.ballot });
  }

  /** The leader transfers leadership to this node, which prepares without a poll (paxos-M18). */
  private onTakeOver(ctx: Ctx, m: Received<"takeOver">): void {
    if (!isSame(m.ballot, this.promised) || this.role === "leader") return;
    if (this.mayLead(ctx.self)) this.prepare(ctx, this.promised);
  }

  // Snapshots.

  protected override onSnapshotSent(ctx: Ctx, to: NodeId, index: Index): void {
    const progress = this.progress.get(to);
    if (progress === undefined) return;
    // The member's snapshot may reach beyond this leader's commit index, and hold values from a later leader there. So
    // count the member as matching only up to the commit index.
    const match = Math.min(index, this.commitIndex);
    if (progress.matched(match, match)) this.advanceCommitIndex(ctx);
  }

  protected override onInstall(ctx: Ctx, id: RequestId, meta: SnapshotMeta): void {
    if (meta.index <= this.commitIndex || this.role === "leader") {
      return ctx.reply(id, this.rejected("stale", true));
    }
    const record = { type: "snapshot", meta } as const;
    const before = this.configurationIndex;
    this.recover(record);
    ctx.persist(record);
    if (this.configurationIndex !== before) this.onConfiguration(ctx);
    ctx.output({ type: "installed", meta });
    ctx.reply(id, { type: "installed" });
    if (!this.isPreparing) return;
    // A candidate that waited for the snapshot continues phase one after it.
    this.promises.discardUpTo(this.commitIndex);
    this.sendPrepares(ctx);
    this.countPromises(ctx);
  }

  image(meta: SnapshotMeta): readonly Record[] {
    return this.acceptor.image(meta, this.commitIndex);
  }
}
