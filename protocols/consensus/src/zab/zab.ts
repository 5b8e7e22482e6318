/**
 * Zab (Junqueira, Reed & Serafini, "Zab: High-performance broadcast for primary-backup systems", DSN 2011) in the form
 * that ZooKeeper gave it, as an {@link OrderedLog}. Each entry has a zxid: its leader's epoch and a counter.
 *
 * Nodes without a leader elect the one with the newest history (`look`). Leader and followers then go through three
 * phases. The names below are the paper's, with ours in brackets.
 *
 * 1. Discovery. Followers send their accepted epochs in CEPOCH (`followerInfo`). With a quorum of them, the leader
 *    proposes a later epoch in NEWEPOCH (`leaderInfo`). A follower accepts it with ACK-E (`ackEpoch`), and from then on
 *    ignores earlier leaders. Unlike in the paper, a leader that learns of a newer history resigns instead of adopting
 *    it.
 *
 * 2. Synchronisation. The leader brings each follower's history in line with its own (`sync`), and sends NEWLEADER
 *    (`newLeader`). A follower persists the history and answers ACK-LD (`ack` with `synced`). With a quorum of these,
 *    the leader is established, commits its history, and sends COMMIT-LD (`upToDate`).
 *
 * 3. Broadcast. The leader sends PROPOSE (`propose`), followers persist the entries and send ACK (`ack`), and the
 *    leader sends COMMIT (`commit`) for what a quorum holds.
 *
 * This class dispatches events and makes the decisions that need a quorum. Its parts are {@link Election}, {@link
 * FollowerSession}, {@link ZabLeadership} with a {@link LeaderSession} for each member, and {@link History}, the
 * durable state. The rules (zab-B1 to zab-B26) and invariants (zab-H1 to zab-H11) are in
 * protocols/consensus/src/zab/PROTOCOL.md.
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

import { NO_CAMPAIGN_TIMEOUTS, LeaderBasedLog, NEVER } from "../leader/leader-based-log.ts";
import { repairLog } from "../leader/repair.ts";
import type { ControlEntries } from "../log/control-entries.ts";
import type { Configuration, Entry, Index, SnapshotMeta, Term } from "../log/entry.ts";
import type { OrderedLog } from "../log/ordered-log.ts";
import { initialConfiguration, traitsOf } from "../membership/changes.ts";
import { type Hierarchy, isWeightless } from "../membership/hierarchy.ts";
import { voters } from "../membership/quorum.ts";
import { checkConfig, type ZabConfig } from "./config.ts";
import { Election, type Voter } from "./election.ts";
import { FollowerSession } from "./follower-session.ts";
import { History } from "./history.ts";
import type { LeaderSession } from "./leader-session.ts";
import { ZabLeadership } from "./leadership.ts";
import type { Message, Reason, Received, Record, Streamed, ZabVocabulary } from "./messages.ts";
import { answerFetch, EntryRepair } from "./repair.ts";
import { indexIn } from "./zxid.ts";

type Ctx = Context<ZabVocabulary>;

/** @example new Zab(zabDefaults({ voters: ["a", "b", "c"] })); */
export class Zab extends LeaderBasedLog<LeaderSession> implements OrderedLog<ZabVocabulary> {
  protected readonly config: ZabConfig;
  readonly log: History;
  /** The highest epoch that any message has named. */
  private highestEpoch: Term = 0;
  /** The epoch at which this node last reported its role to the layer above. */
  private reportedEpoch: Term = 0;
  private readonly election: Election;
  private readonly repair: EntryRepair = new EntryRepair();
  /** The session with this node's leader. Undefined unless this node is following one. */
  session: FollowerSession | undefined;
  private attempts = 0;
  /**
   * The leader's state. It exists from the moment this node is elected, before it is established and has the leader
   * role.
   */
  declare leadership: ZabLeadership | undefined;

  constructor(config: ZabConfig) {
    super();
    checkConfig(config);
    this.config = Object.freeze(config);
    this.log = new History(initialConfiguration(config.initial));
    this.election = new Election(config);
  }

  override get term(): Term {
    return this.log.currentEpoch;
  }

  protected override get control(): ControlEntries {
    return this.log.control;
  }

  get damaged(): ReadonlySet<Index> {
    return this.log.lost;
  }

  get phase(): "election" | "discovery" | "synchronisation" | "broadcast" {
    return this.leadership?.phase ?? this.session?.phase ?? "election";
  }

  /** In a new session, the follower may accept a later epoch, and its history may differ from the leader's. */
  protected override get isFollowing(): boolean {
    return super.isFollowing && this.phase === "broadcast";
  }

  override get heldIndex(): Index {
    return this.log.persistedIndex;
  }

  // Events.

  recover(record: Record): void {
    this.commitIndex = Math.max(this.commitIndex, this.log.recover(record));
  }

  override recoverCommitted(index: Index): Entry | undefined {
    const entry = super.recoverCommitted(index);
    if (entry !== undefined) this.log.settledIndex = Math.max(this.log.settledIndex, index);
    return entry;
  }

  onStart(ctx: Ctx): void {
    const { lost, firstLost, acceptedEpoch, settledIndex } = this.log;
    if (lost.size > 0) ctx.note({ type: "damaged", from: firstLost, entries: lost.size });
    this.commitTo(ctx, settledIndex);
    // Before the restart, this node may have answered a ping and so extended a leader's lease. Act as if it had just
    // heard from that leader, so that it votes for no other until the lease has expired (zab-B21).
    if (this.config.leaseReads && acceptedEpoch > 0) this.leaderContactAt = ctx.now;
    this.look(ctx);
  }

  onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    switch (message.type) {
      case "notification":
        return this.onNotification(ctx, from, message);
      case "followerInfo":
        return this.onFollowerInfo(ctx, from, message);
      case "leaderInfo":
        return this.onLeaderInfo(ctx, from, message);
      case "ackEpoch":
        return this.onAckEpoch(ctx, from, message);
      case "sync":
      case "propose":
      case "inform":
      case "commit":
      case "newLeader":
      case "upToDate":
        return this.onStreamed(ctx, from, message);
      case "ack":
        return this.onAck(ctx, from, message);
      case "ping":
        return this.onPing(ctx, from, message);
      case "pong":
        return this.onPong(ctx, from, message);
      case "ended":
        return this.session?.includes(from, message, this.log) ? this.endSession(ctx, this.session) : undefined;
      case "resigned":
        return this.onResigned(ctx, from, message);
      case "fetch":
        return answerFetch(ctx, this.log, from, message, this.phase === "election");
      case "fetched":
        return this.onFetched(ctx, message);
      case "absent":
        return this.onAbsent(ctx, from, message);
      default:
        unreachable(message);
    }
  }

  onTimer(ctx: Ctx, timer: ZabVocabulary["Timer"]): void {
    switch (timer) {
      case "election":
        return this.onElectionTimeout(ctx);
      case "finalize":
        if (this.phase !== "election") return;
        return this.join(ctx, this.election.onFinalizeTimeout(ctx, this.voter(ctx)));
      case "stand":
        this.election.onStandTimeout();
        if (this.phase === "election") this.repeatVote(ctx);
        return;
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

  private onHeartbeatTimeout(ctx: Ctx): void {
    const { leadership, session, config } = this;
    if (leadership !== undefined) {
      this.ping(ctx, leadership, true);
      ctx.setTimer("heartbeat", config.heartbeatMs);
    } else if (session === undefined) this.repeatVote(ctx);
    else session.request(ctx, this.log, config.heartbeatMs);
  }

  onDurable(ctx: Ctx, position: Position): void {
    this.countOwnDisk(ctx, position);
    if (this.leadership !== undefined) this.checkSynced(ctx, this.leadership);
  }

  onIdle(ctx: Ctx): void {
    if (this.leadership === undefined) this.session?.acknowledge(ctx, this.log);
    else this.broadcast(ctx, this.leadership);
  }

  override onUnreachable(ctx: Ctx, peer: NodeId): void {
    // With lease reads, ignore the report that the leader is down. It may only have lost this connection, and its lease
    // would then still be valid (zab-B21).
    if (peer !== this.session?.leader || this.config.leaseReads) return;
    this.leaderContactAt = NEVER;
    this.look(ctx);
  }

  // Election.

  /** Starts an election (ZooKeeper's LOOKING state). */
  protected look(ctx: Ctx): void {
    // Persist the history first, because a vote must describe only durable entries (zab-B1).
    this.log.persist(ctx);
    this.session = undefined;
    this.updateRole(ctx, undefined);
    this.join(ctx, this.election.start(ctx, this.voter(ctx)));
  }

  private repeatVote(ctx: Ctx): void {
    this.repair.request(ctx, this.log, this.others(ctx), false);
    this.join(ctx, this.election.repeat(ctx, this.voter(ctx)));
  }

  /** Acts on an election's result by leading or following. Does nothing while there is no result. */
  private join(ctx: Ctx, leader: NodeId | undefined): void {
    if (leader === ctx.self) this.lead(ctx);
    else if (leader !== undefined) this.follow(ctx, leader);
  }

  private voter(ctx: Ctx): Voter {
    const { configuration, log, commitIndex } = this;
    const withoutLeadership = this.session === undefined ? "looking" : "following";
    return {
      state: this.leadership === undefined ? withoutLeadership : "leading",
      peers: this.others(ctx),
      voters: voters(configuration),
      isQuorum: (holds) => this.isQuorum(holds),
      log,
      commitIndex,
      priority: this.isSlow(ctx) ? 0 : traitsOf(configuration, ctx.self).priority,
      // A node whose disk has lost entries may not lead, because it could not send its whole history to its followers
      // (zab-B25).
      isEligible: this.mayLead(ctx.self) && log.isIntact,
      timeoutMs: this.timeoutMs,
      isUnderLease: this.config.leaseReads && this.hasRecentLeader(ctx),
    };
  }

  protected onNotification(ctx: Ctx, from: NodeId, m: Received<"notification">): void {
    const { election, log } = this;
    this.highestEpoch = Math.max(this.highestEpoch, m.acceptedEpoch);
    election.receive(from, m, ctx.now);
    // Adopt the sender's commit point even though it may not lead, because a committed entry stays committed whoever
    // reports it.
    const committed = indexIn(log, m.commit);
    if (committed !== undefined && this.leadership === undefined) this.commitTo(ctx, committed);
    const voter = this.voter(ctx);
    if (this.phase === "election") return this.join(ctx, election.process(ctx, voter, from, m));
    if (m.state !== "looking") return;
    if (from === this.session?.leader) {
      // This node's own leader has sent an election message, which may just be an old one. But the leader must have
      // resigned if it sent the message after proposing its epoch, or in a later round than the one that elected it. In
      // that case, this node starts an election too.
      const hasProposed = from === log.acceptedFrom && m.acceptedEpoch >= log.acceptedEpoch;
      if (hasProposed || m.round > election.round) return this.look(ctx);
    }
    this.leadership?.closeSession(from, m.acceptedEpoch);
    election.notify(ctx, voter, from);
  }

  /** Starts a new election, because the last one has failed or the leader has gone silent (zab-B21). */
  protected onElectionTimeout(ctx: Ctx): void {
    const { election } = this;
    // With lease reads, keep the time of the last contact, because the leader's lease holds for its full duration.
    if (!this.config.leaseReads) this.leaderContactAt = NEVER;
    election.isSuccessor = false;
    if (this.phase === "election") {
      election.fail(ctx);
      this.repair.request(ctx, this.log, this.others(ctx), true);
    }
    this.look(ctx);
  }

  // Following.

  private follow(ctx: Ctx, leader: NodeId): void {
    this.election.finish(leader);
    ctx.cancelTimer("finalize");
    ctx.note({ type: "following", leader, round: this.election.round });
    this.openSession(ctx, leader);
    this.updateRole(ctx, undefined);
    this.resetElectionTimer(ctx);
  }

  private openSession(ctx: Ctx, leader: NodeId): void {
    this.session = new FollowerSession(leader, ++this.attempts);
    this.session.request(ctx, this.log, this.config.heartbeatMs);
  }

  private endSession(ctx: Ctx, { leader, id: session }: FollowerSession): void {
    ctx.note({ type: "sessionEnded", leader, session });
    this.log.persist(ctx);
    this.openSession(ctx, leader);
  }

  /**
   * Gives all followers about the same election timeout. Unlike Raft, Zab needs no widely randomised timeouts, because
   * comparing the votes decides who leads next.
   */
  protected override resetElectionTimer(ctx: Ctx): void {
    ctx.setTimer("election", this.timeoutMs + this.busy.leftMs(this.leader, ctx.now), this.config.heartbeatMs);
  }

  private onLeaderContact(ctx: Ctx): void {
    this.leaderContactAt = ctx.now;
    this.hasKnownLeader = true;
    this.resetElectionTimer(ctx);
  }

  protected onLeaderInfo(ctx: Ctx, from: NodeId, m: Received<"leaderInfo">): void {
    const { session, log } = this;
    if (from !== session?.leader || !session.mayOpen(log, m)) return;
    this.onLeaderContact(ctx);
    session.open(ctx, log, m, this.commitIndex);
  }

  private onStreamed(ctx: Ctx, from: NodeId, m: Streamed): void {
    const { session, log } = this;
    if (session?.includes(from, m, log) !== true) return;
    this.onLeaderContact(ctx);
    const first = session.receive(m, this.config.inflightMessages);
    for (let next = first; next !== undefined; next = session.next()) {
      const { reconfigured, failed, committed } = session.process(ctx, log, next, this.commitIndex);
      if (reconfigured) this.onConfiguration(ctx);
      if (failed) return this.endSession(ctx, session);
      this.commitTo(ctx, committed);
      if (next.type === "upToDate") this.updateRole(ctx, from);
    }
  }

  protected onPing(ctx: Ctx, from: NodeId, m: Received<"ping">): void {
    const { session, log } = this;
    const { epoch, session: id } = m;
    if (this.phase === "election") {
      // A ping from an established leader is enough to follow it, because a quorum already does (zab-B4).
      if (m.established && epoch >= log.acceptedEpoch) this.follow(ctx, from);
      else if (id > 0) ctx.sendEagerly(from, { type: "ended", epoch, session: id });
      return;
    }
    if (from !== session?.leader || epoch < log.acceptedEpoch) return;
    this.onLeaderContact(ctx);
    if (!session.answer(ctx, log, m, this.isSlow(ctx))) this.endSession(ctx, session);
  }

  private onResigned(ctx: Ctx, from: NodeId, m: Received<"resigned">): void {
    if (from !== this.session?.leader || m.epoch !== this.log.acceptedEpoch) return;
    this.leaderContactAt = NEVER;
    this.election.isSuccessor = m.successor === ctx.self;
    this.look(ctx);
  }

  // Discovery and synchronisation, as the leader.

  private lead(ctx: Ctx): void {
    const leadership = new ZabLeadership(this.log.slice(this.commitIndex + 1, Infinity));
    this.leadership = leadership;
    this.election.isSuccessor = false;
    leadership.track(ctx, this.log, this.others(ctx));
    ctx.note({ type: "discovering", round: this.election.round });
    ctx.cancelTimer("election");
    ctx.cancelTimer("finalize");
    ctx.setTimer("heartbeat", this.config.heartbeatMs);
    ctx.setTimer("quorum", this.timeoutMs);
    this.election.notifyAll(ctx, this.voter(ctx));
    this.proposeEpoch(ctx, leadership);
  }

  protected onFollowerInfo(ctx: Ctx, from: NodeId, m: Received<"followerInfo">): void {
    this.highestEpoch = Math.max(this.highestEpoch, m.acceptedEpoch);
    const { leadership } = this;
    if (leadership === undefined) return;
    if (!leadership.report(ctx, from, m)) return this.resign(ctx, leadership, "epochTaken");
    if (leadership.epoch === 0) this.proposeEpoch(ctx, leadership);
  }

  /**
   * Once a quorum has reported its accepted epochs in CEPOCH, picks a later epoch than all of them and proposes it in
   * NEWEPOCH (zab-B6).
   */
  private proposeEpoch(ctx: Ctx, leadership: ZabLeadership): void {
    const hasReported = (node: NodeId) => leadership.progress.get(node)?.hasReported === true;
    if (!this.isQuorum((node) => node === ctx.self || hasReported(node))) return;
    const epoch = Math.max(this.log.acceptedEpoch, this.highestEpoch) + 1;
    this.log.acceptEpoch(ctx, epoch, ctx.self);
    leadership.propose(ctx, epoch);
    this.checkPromises(ctx, leadership);
  }

  protected onAckEpoch(ctx: Ctx, from: NodeId, m: Received<"ackEpoch">): void {
    const { leadership } = this;
    const session = leadership?.sessionOf(ctx, from, m);
    if (leadership === undefined || session === undefined || session.promise !== undefined) return;
    session.promise = m;
    if (leadership.phase !== "discovery") {
      return this.send(ctx, from, session, [session.synchronise(this.log, this.commitIndex)]);
    }
    // Ignore a newer history on a voter of weight 0. No quorum needs that voter, and it could not lead instead.
    const counts = this.isVoter(from) && !isWeightless(this.hierarchy, from);
    if (counts && this.log.isOlderThan(m)) return this.resign(ctx, leadership, "outdated");
    this.checkPromises(ctx, leadership);
  }

  /**
   * Ends discovery once a quorum has sent ACK-E. This node's history then becomes the epoch's initial history, and
   * synchronisation begins (zab-B9).
   */
  protected checkPromises(ctx: Ctx, leadership: ZabLeadership): void {
    const hasPromised = (node: NodeId) => leadership.progress.get(node)?.promise !== undefined;
    if (!this.isQuorum((node) => node === ctx.self || hasPromised(node))) return;
    leadership.phase = "synchronisation";
    leadership.initialEnd = this.lastIndex;
    ctx.note({ type: "synchronising", epoch: leadership.epoch });
    const position = this.log.enterEpoch(ctx);
    if (position !== undefined) leadership.persisted(position, this.lastIndex);
    for (const [peer, session] of leadership.progress) {
      if (session.promise === undefined) continue;
      this.send(ctx, peer, session, [session.synchronise(this.log, this.commitIndex)]);
    }
  }

  /**
   * Sends messages of a session. They do not wait for the leader's disk, because the receiver persists the entries
   * itself.
   */
  private send(ctx: Ctx, peer: NodeId, session: LeaderSession, all: readonly Streamed[]): void {
    for (const message of all) {
      ctx.sendEagerly(peer, message);
      if (message.type !== "sync") continue;
      if (message.mode === "snap") this.requestSnapshot(ctx, peer, session);
      ctx.note({ type: "synchronised", peer, mode: message.mode });
    }
  }

  /**
   * Ends synchronisation once a quorum has acknowledged NEWLEADER (ACK-LD). The leader is then established, and sends
   * COMMIT-LD (zab-B15).
   */
  private checkSynced(ctx: Ctx, leadership: ZabLeadership): void {
    if (leadership.phase !== "synchronisation") return;
    if (!this.isQuorum((node) => this.isSynced(ctx, leadership, node))) return;
    const { epoch, initialEnd } = leadership;
    leadership.phase = "broadcast";
    this.becomeLeader(ctx);
    ctx.note({ type: "established", epoch, initial: initialEnd });
    this.commitTo(ctx, initialEnd);
    for (const [peer, session] of leadership.progress) {
      this.send(ctx, peer, session, session.upToDate(this.log, this.commitIndex));
    }
    this.ping(ctx, leadership, true);
  }

  /**
   * Whether `node` has accepted NEWLEADER. The leader counts itself once its own disk holds the history and the epoch.
   */
  protected isSynced(ctx: Ctx, leadership: ZabLeadership, node: NodeId): boolean {
    if (node === ctx.self) return leadership.isSynced;
    return leadership.progress.get(node)?.isSynced === true;
  }

  private resign(ctx: Ctx, leadership: ZabLeadership, reason: Reason, successor?: NodeId): void {
    this.log.persist(ctx);
    leadership.resign(ctx, successor);
    this.leadership = undefined;
    this.leaderContactAt = NEVER;
    ctx.cancelTimer("quorum");
    ctx.note({ type: "steppedDown", term: leadership.epoch, reason });
    if (this.role === "leader") {
      this.rejectProposals(ctx, leadership);
      // Report the outcome of a pending membership change as unknown. The change is committed, but some members may
      // still use the previous configuration.
      const change = leadership.pendingChange?.id;
      if (change !== undefined) ctx.reply(change, this.rejected("lostLeadership", false));
      this.rejectReads(ctx, leadership);
    }
    if (reason === "cannotCommit") this.election.withdraw(ctx, NO_CAMPAIGN_TIMEOUTS);
    else if (this.role !== "leader") this.election.withdraw(ctx);
    this.look(ctx);
  }

  protected override stepDown(ctx: Ctx): void {
    if (this.leadership !== undefined) this.resign(ctx, this.leadership, "quorumLost");
  }

  /**
   * Steps down so that another member can lead. With the reason `cannotCommit`, `resign` also keeps this node out of
   * the next elections.
   */
  protected override stepDownStalled(ctx: Ctx): void {
    if (this.leadership !== undefined) this.resign(ctx, this.leadership, "cannotCommit");
  }

  // Broadcast.

  /** An established leader has committed everything that earlier leaders may have committed (zab-B15). */
  protected override get isReady(): boolean {
    return this.role === "leader";
  }

  protected override submit(ctx: Ctx, leadership: ZabLeadership, entry: Entry, id: RequestId | undefined): void {
    if (this.log.isEpochFull) {
      if (id !== undefined) ctx.reply(id, this.rejected("transferring", true));
      return;
    }
    leadership.appended(this.lastIndex + 1, entry, id);
    if (this.log.append(entry)) this.onConfiguration(ctx);
  }

  /**
   * Persists and sends all proposals of this event loop turn together. It also sends followers what they still lack of
   * the initial history.
   */
  private broadcast(ctx: Ctx, leadership: ZabLeadership): void {
    const { log, commitIndex, config } = this;
    if (this.role === "leader") this.promoteLearners(ctx, leadership);
    const position = log.persist(ctx);
    if (position !== undefined) leadership.persisted(position, this.lastIndex);
    this.pace(ctx, leadership);
    for (const [peer, session] of leadership.progress) {
      if (!leadership.pacer.maySend(session, ctx.now)) continue;
      this.send(ctx, peer, session, session.advance(log, commitIndex, config));
    }
    if (leadership.reads.admit(ctx, commitIndex, config.holdMs)) this.ping(ctx, leadership, false);
    const isComplete = log.isEpochFull && commitIndex === this.lastIndex;
    if (isComplete && this.role === "leader") this.resign(ctx, leadership, "counterFull");
  }

  /**
   * Handles an ACK: the member's disk holds this history up to `zxid`. A pong repeats that position, in case an ACK was
   * lost.
   */
  protected onAck(ctx: Ctx, from: NodeId, m: Received<"ack" | "pong">): void {
    const { leadership, log, commitIndex } = this;
    const session = leadership?.sessionOf(ctx, from, m);
    if (leadership === undefined || session === undefined) return;
    demand(session.hasBegun, "zab-H11: only messages of a session are acknowledged");
    if (!session.acknowledged(m.zxid, log, commitIndex, ctx.now)) return;
    if (m.synced && !session.isSynced) {
      session.isSynced = true;
      this.checkSynced(ctx, leadership);
    }
    // `checkSynced` may just have committed the epoch's initial history. That history may contain a configuration that
    // removes the member or this leader, so check that both are still in place.
    if (this.role !== "leader" || this.progress.get(from) !== session) return;
    this.send(ctx, from, session, session.upToDate(log, this.commitIndex));
    this.advanceCommitIndex(ctx);
    if (this.progress.get(from) === session) this.onProgress(ctx, from, session);
  }

  /** Commits the entries that a quorum holds (zab-B19). */
  protected override advanceCommitIndex(ctx: Ctx): void {
    const index = this.reachedByQuorum((node) => this.heldBy(ctx, node));
    if (index > this.commitIndex) {
      this.commitTo(ctx, index);
      const { transfer } = this;
      const target = transfer && this.progress.get(transfer.to);
      if (target !== undefined) this.onProgress(ctx, transfer!.to, target);
    }
    const { leadership } = this;
    const isComplete = leadership?.completeChange(ctx, this.log, this.commitIndex) === true;
    // A leader that the change has removed transfers its leadership (zab-B22).
    if (isComplete && !this.isVoter(ctx.self)) this.handOver(ctx, leadership);
  }

  /** The last entry that a node's disk holds as part of this epoch's history. */
  protected heldBy(ctx: Ctx, node: NodeId): Index {
    if (node === ctx.self) return this.leadership?.durableIndex ?? 0;
    return this.progress.get(node)?.heldIndex ?? 0;
  }

  /**
   * Completes a leadership transfer by resigning, once the successor has all entries and all of them are committed
   * (zab-B22).
   */
  protected override onProgress(ctx: Ctx, peer: NodeId, { match }: LeaderSession): void {
    const { leadership } = this;
    if (leadership === undefined || this.transfer?.to !== peer) return;
    if (match < this.lastIndex || this.commitIndex < this.lastIndex) return;
    this.election.withdraw(ctx);
    this.resign(ctx, leadership, "handedOver", peer);
  }

  private ping(ctx: Ctx, leadership: ZabLeadership, isRegular: boolean): void {
    leadership.ping(ctx, isRegular);
    if (this.role === "leader") this.serveReads(ctx, leadership);
  }

  protected onPong(ctx: Ctx, from: NodeId, m: Received<"pong">): void {
    const { leadership } = this;
    const session = leadership?.sessionOf(ctx, from, m);
    if (leadership === undefined || session === undefined) return;
    session.slow = m.slow;
    if (m.round > session.round) {
      demand(m.round <= leadership.reads.last, "zab-H9: only rounds that were sent are answered");
      session.round = m.round;
      if (this.role === "leader") this.serveReads(ctx, leadership);
    }
    if (!session.hasBegun) return;
    // A session is in the `probe` state only if its snapshot transfer has failed, so request another one.
    if (session.state === "probe") this.requestSnapshot(ctx, from, session);
    else this.onAck(ctx, from, m);
  }

  // Committed entries.

  protected override commitTo(ctx: Ctx, upTo: Index): void {
    const { log } = this;
    // Stop before a lost entry. It is output once it has been repaired (zab-B24).
    const index = Math.min(upTo, log.firstLost - 1);
    if (index <= this.commitIndex) return;
    invariant(index <= log.lastIndex, "zab-H4: committed entries are in the history");
    const first = this.commitIndex + 1;
    const entries = log.range(first, index);
    this.commitIndex = index;
    // Output without waiting for this node's disk, because these entries are already durable on a quorum.
    ctx.outputEagerly({ type: "committed", index: first, entries });
    this.leadership?.committed(ctx, first, entries);
    if (log.settle(ctx, index)) this.onConfigurationCommitted(ctx);
  }

  /** Drops the entries after `last`. */
  protected truncate(ctx: Ctx, last: Index): void {
    if (this.log.truncate(ctx, last, this.commitIndex)) this.onConfiguration(ctx);
  }

  // Membership and roles.

  /** The configuration whose quorums decide. It is joint while a membership change is uncommitted (zab-B22). */
  override get configuration(): Configuration {
    return this.log.decidingConfiguration;
  }

  get hierarchy(): Hierarchy | undefined {
    return this.config.hierarchy;
  }

  protected override mayLead(node: NodeId): boolean {
    return super.mayLead(node) && !isWeightless(this.hierarchy, node);
  }

  /** Tells the layer above about a changed configuration, and updates this node's role and sessions. */
  private onConfiguration(ctx: Ctx): void {
    const { configurationIndex: index, configuration } = this;
    const committed = index <= this.commitIndex;
    ctx.outputEagerly({ type: "configuration", index, configuration, committed });
    if (this.role !== "leader") this.updateRole(ctx, this.leader);
    this.leadership?.track(ctx, this.log, this.others(ctx));
  }

  /** The new configuration is committed: from now on, quorums of the previous one are not needed. */
  private onConfigurationCommitted(ctx: Ctx): void {
    this.onConfiguration(ctx);
    const { leadership, term, configurationIndex, log, commitIndex } = this;
    if (this.role !== "leader" || leadership === undefined) return;
    // End the lease, because it relied on a quorum of the previous members.
    leadership.reads.endLease();
    leadership.dropRemoved(ctx, log, commitIndex);
    // Append a no-op, and answer the request only when that is committed. A quorum then knows that the configuration is
    // committed, so the operator may safely shut down removed members.
    const id = leadership.takeProposal(configurationIndex);
    leadership.pendingChange = { index: this.lastIndex + 1, id };
    this.submit(ctx, leadership, { term, kind: "noop", data: new Uint8Array(0) }, undefined);
  }

  protected override get isChanging(): boolean {
    const isOpen = this.configurationIndex > this.commitIndex;
    return isOpen || this.leadership?.pendingChange !== undefined;
  }

  /** Sets the role of a node that is not an established leader, and reports it if it has changed. */
  private updateRole(ctx: Ctx, leader: NodeId | undefined): void {
    const { role, leader: before } = this;
    const voting = this.session === undefined ? "candidate" : "follower";
    this.role = this.isVoter(ctx.self) ? voting : "learner";
    this.leader = leader;
    const isLater = leader !== undefined && this.term > this.reportedEpoch;
    if (role === this.role && before === leader && !isLater) return;
    this.reportedEpoch = this.term;
    this.reportRole(ctx);
  }

  // Snapshots and lost entries.

  protected override onInstall(ctx: Ctx, id: RequestId, meta: SnapshotMeta): void {
    if (meta.index <= this.commitIndex || this.role === "leader") {
      return ctx.reply(id, this.rejected("stale", true));
    }
    // An elected node must resign here. The snapshot shows that others have committed entries that this node lacked.
    if (this.leadership !== undefined) this.resign(ctx, this.leadership, "surpassed");
    this.log.persist(ctx);
    const { configurationIndex, isChanging } = this;
    const record = { type: "snapshot", meta } as const;
    this.recover(record);
    ctx.persist(record);
    if (isChanging || this.configurationIndex !== configurationIndex) this.onConfiguration(ctx);
    ctx.output({ type: "installed", meta });
    ctx.reply(id, { type: "installed" });
    // Start over, because this node's votes and its session refer to the history before the snapshot.
    if (this.session === undefined) this.look(ctx);
    else this.openSession(ctx, this.session.leader);
  }

  /** Ends the member's session after its snapshot transfer, so that it requests a new one. */
  protected override onSnapshotSent(ctx: Ctx, to: NodeId): void {
    this.leadership?.snapshotSent(ctx, to);
  }

  image(meta: SnapshotMeta): readonly Record[] {
    return this.log.image(meta);
  }

  private onFetched(ctx: Ctx, m: Received<"fetched">): void {
    const repaired = repairLog(ctx, this.log, m);
    if (repaired?.reconfigured === true) this.onConfiguration(ctx);
    if (repaired && this.phase === "election") this.repair.request(ctx, this.log, this.others(ctx), false);
  }

  protected onAbsent(ctx: Ctx, from: NodeId, m: Received<"absent">): void {
    if (this.phase !== "election") return;
    const absentOn = this.repair.absent(this.log, from, m);
    if (absentOn === undefined || !this.isQuorum((node) => absentOn.has(node))) return;
    // Drop the entry that this node's disk has lost. A quorum lacks it, so it is not committed, and no leader that this
    // node has followed can commit it any more (zab-B26).
    this.truncate(ctx, m.index - 1);
  }
}
