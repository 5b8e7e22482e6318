/**
 * The common part of Raft, Multi-Paxos and Zab: one leader at a time replicates a log and answers requests. A subclass
 * decides how a leader is elected and when an entry is committed.
 *
 * The rules are on the protocols' pages: raft-R1… of Raft, paxos-M1… of Multi-Paxos, zab-B1… of Zab.
 */

import { encode, invariant, type NodeId, type Position, type RequestId, unreachable } from "@quorate/kernel";

import {
  type Configuration,
  configurationCodec,
  type Entry,
  type Index,
  type SnapshotMeta,
  type Term,
} from "../log/entry.ts";
import type { ControlEntries } from "../log/control-entries.ts";
import { compactionIndex, type Log } from "../log/log.ts";
import type { LogRequest, PeerStatus, Rejected, Role } from "../log/ordered-log.ts";
import { applyChanges, type ChangeProblem, withPromoted, traitsOf } from "../membership/changes.ts";
import { isQuorum, reachedByQuorum, votes } from "../membership/quorum.ts";
import type { CommitState } from "./commit-watch.ts";
import type { LeaderContext, StepDownReason } from "./context.ts";
import { BusyMembers } from "./busy-members.ts";
import { ElectionBackoff } from "./election-backoff.ts";
import type { Leadership } from "./leadership.ts";
import { bestSuccessor, hasLowerPriority } from "./priority.ts";
import type { Progress } from "./progress.ts";
import type { LeaderSettings } from "./settings.ts";

/** Earlier than any possible time. */
export const NEVER: number = -Infinity;

/**
 * After a failed leadership transfer, the leader waits this many election timeouts before it starts another automatic
 * transfer.
 */
const TRANSFER_PAUSE = 10;

/** A leader that stepped down because it could not commit does not campaign for this many election timeouts. */
export const NO_CAMPAIGN_TIMEOUTS = 10;

/**
 * After a leader has stepped down because it could not commit, it counts as slow for this long. Nobody hands the
 * leadership back to a slow node.
 *
 * A leader steps down in this way only if a quorum of the others is healthy. If the next leader cannot commit either,
 * it finds no such quorum and stays in office. So a fault that affects all members does not make the leadership flap.
 */
const SUSPECT_MS = 60_000;

/**
 * The leader delays compaction while a member receives a snapshot, so that the member can catch up afterwards. At most
 * this many bytes of log are kept for that purpose.
 */
const TRANSFER_LOG_BYTES = 256 << 20;

const NO_PROGRESS: ReadonlyMap<NodeId, never> = new Map<NodeId, never>();

type Request<T extends LogRequest["type"]> = Extract<LogRequest, { readonly type: T }>;

export abstract class LeaderBasedLog<P extends Progress = Progress> {
  protected abstract readonly config: LeaderSettings;
  abstract readonly term: Term;
  abstract readonly log: Pick<Log, "base" | "lastIndex" | "knownIndex" | "termAt" | "at" | "range" | "compact"> & {
    readonly lost: { readonly size: number };
  };
  /** Tracks the configuration entries in the log, and the seal entry that ends the log. */
  protected abstract readonly control: ControlEntries;

  role: Role = "follower";
  leader: NodeId | undefined;
  /** Index of the highest entry known to be committed (Raft's `commitIndex`). */
  commitIndex: Index = 0;
  /**
   * The state that only a leader needs, or undefined on other nodes. In Zab, it exists before `role` becomes `leader`.
   */
  leadership: Leadership<P> | undefined;
  /** Time of the last message from the current leader; `NEVER` if there was none, or if the leader has changed. */
  protected leaderContactAt: number = NEVER;
  /** Whether this node has followed a leader since its start. */
  protected hasKnownLeader = false;
  /** Whether the driver has reported that this node's disk or event loop is slow. */
  protected slow = false;
  /** Until this time the node counts as slow, because it could not commit as the leader. */
  private suspectUntil = NEVER;
  /**
   * The leadership transfer in progress, kept until the new leader is known. `id` is the request that asked for it, if
   * any.
   */
  protected transfer: { readonly id: RequestId | undefined; readonly to: NodeId } | undefined;
  /** Earliest time at which the leader may start an automatic leadership transfer. Set after a transfer has failed. */
  private noTransferBefore = NEVER;
  /** The only learners that may be promoted automatically, if the layer above has set a limit. */
  private mayPromote: readonly NodeId[] | undefined;

  private readonly backoff: ElectionBackoff = new ElectionBackoff();
  protected readonly busy: BusyMembers = new BusyMembers();

  /**
   * How long this node waits for the others before it gives up on a leader or an election. It is `electionMs`, unless
   * that has proved too short (log-L12). Leases never use it, because all nodes must agree on their length.
   */
  protected get timeoutMs(): number {
    return this.backoff.timeoutMs(this.config.electionMs);
  }

  noteMessage(ctx: Pick<LeaderContext, "self" | "now">, from: NodeId): void {
    if (this.leader !== undefined) return this.backoff.onLeader(ctx.now);
    const isQuorum = (heard: ReadonlySet<NodeId>) => this.isQuorum((node) => node === ctx.self || heard.has(node));
    this.backoff.onLeaderless(ctx.now, from, this.config.electionMs, isQuorum);
  }

  get lastIndex(): Index {
    return this.log.lastIndex;
  }

  get knownIndex(): Index {
    return this.log.knownIndex;
  }

  /** The configuration in force, committed or not. */
  get configuration(): Configuration {
    return this.control.last.configuration;
  }

  get configurationIndex(): Index {
    return this.control.last.index;
  }

  get view(): string | undefined {
    const { role, leader } = this;
    const isSettled = role === "leader" ? this.isReady && this.transfer === undefined : this.isFollowing;
    // A lease read is answered at once, so it could not wait for the entries that a follower has committed first.
    if (!isSettled || this.isChanging || this.isSealed || this.config.leaseReads) return undefined;
    return `${this.term}/${leader}/${this.configurationIndex}`;
  }

  /** Whether this node votes, has lost no entries, and has promised nothing to a later leader than `leader`. */
  protected get isFollowing(): boolean {
    return this.role === "follower" && this.leader !== undefined && this.log.lost.size === 0;
  }

  abstract get heldIndex(): Index;

  isQuorum(holds: (node: NodeId) => boolean): boolean {
    return isQuorum(this.configuration, holds, this.config.hierarchy);
  }

  reachedByQuorum(reached: (node: NodeId) => number): number {
    return reachedByQuorum(this.configuration, reached, this.config.hierarchy);
  }

  protected isVoter(node: NodeId): boolean {
    return votes(this.configuration, node);
  }

  /** Whether this node should let others lead, because it is slow or recently failed to commit as the leader. */
  protected isSlow(ctx: LeaderContext): boolean {
    return this.slow || ctx.now < this.suspectUntil;
  }

  /** All members but this node. */
  protected others(ctx: LeaderContext): readonly NodeId[] {
    const { voters, outgoing, learners } = this.configuration;
    return [...new Set([...voters, ...outgoing, ...learners])].filter((id) => id !== ctx.self);
  }

  protected reportRole(ctx: LeaderContext): void {
    const { role, term, leader } = this;
    ctx.outputEagerly({ type: "role", role, term, leader });
    this.finishTransfer(ctx);
  }

  protected rejected(reason: Rejected["reason"], definite: boolean): Rejected {
    return { type: "rejected", reason, leader: this.leader, definite };
  }

  // Followers.

  /** Restarts the timeout after which this node campaigns (raft-R7). */
  protected resetElectionTimer(ctx: LeaderContext): void {
    const { timeoutMs } = this;
    // A slow node, or one with a lower priority, waits longer so that others campaign first.
    const defers = this.isSlow(ctx) || hasLowerPriority(this.configuration, ctx.self);
    ctx.setTimer("election", (defers ? 2 * timeoutMs : timeoutMs) + this.busy.leftMs(this.leader, ctx.now), timeoutMs);
  }

  /**
   * Makes this node campaign within one or two heartbeats. A newly started node can do so without disrupting a leader,
   * because voters that have a leader just answer with the leader's name.
   */
  protected shortenElectionTimer(ctx: LeaderContext): void {
    const { heartbeatMs } = this.config;
    ctx.setTimer("election", heartbeatMs, heartbeatMs);
  }

  /**
   * Whether this node leads, or has heard from a leader within the minimum election timeout. If so, it votes for no
   * candidate (raft-R5, paxos-M11). That holds even if the node no longer follows that leader, because the leader may
   * still be serving lease reads and counts on nobody else being elected.
   */
  protected hasRecentLeader(ctx: LeaderContext): boolean {
    return this.role === "leader" || ctx.now - this.leaderContactAt < this.config.electionMs;
  }

  /**
   * Declares that this node is starting this log for the first time. It has never answered a leader, so it cannot have
   * extended any leader's lease, and may vote at once (raft-R5, paxos-M17, zab-B21).
   */
  markNew(): void {
    this.leaderContactAt = NEVER;
  }

  /** The driver reports that a peer is down. If it was the leader, this node campaigns soon. */
  onUnreachable(ctx: LeaderContext, peer: NodeId): void {
    this.busy.remove(peer);
    // With lease reads, ignore the report that the leader is down. It may only have lost this connection, and its lease
    // would then still be valid (raft-R5, raft-R33).
    if (peer !== this.leader || this.config.leaseReads) return;
    this.leader = undefined;
    this.leaderContactAt = NEVER;
    this.reportRole(ctx);
    ctx.setTimer("election", 0, this.config.heartbeatMs);
  }

  // Leader.

  protected becomeLeader(ctx: LeaderContext): void {
    this.role = "leader";
    this.leader = ctx.self;
    this.hasKnownLeader = true;
    ctx.cancelTimer("election");
    ctx.setTimer("heartbeat", this.config.heartbeatMs);
    ctx.setTimer("quorum", this.timeoutMs);
    ctx.note({ type: "elected", term: this.term });
    this.reportRole(ctx);
  }

  /** A leader that has not reached a quorum for an election timeout steps down (raft-R10, paxos-M13). */
  protected onQuorumTimeout(ctx: LeaderContext): void {
    const { leadership } = this;
    if (leadership === undefined) return;
    const isBusy = (node: NodeId) => this.busy.leftMs(node, ctx.now) > 0;
    const isActive = (node: NodeId) =>
      node === ctx.self || leadership.progress.get(node)?.active === true || isBusy(node);
    // A busy leader has sent no heartbeats that the others could have answered.
    if (!this.isQuorum(isActive) && !isBusy(ctx.self)) return this.stepDown(ctx);
    if (this.watchCommits(ctx, leadership) && this.hasHealthyQuorum(leadership)) {
      this.suspectUntil = ctx.now + SUSPECT_MS;
      return this.stepDownStalled(ctx);
    }
    for (const progress of leadership.progress.values()) progress.beginPeriod();
    ctx.setTimer("quorum", this.timeoutMs);
  }

  get isStalled(): boolean {
    return this.leadership?.commits.isStalled === true;
  }

  /** Notes when commits stall or resume. Returns whether they have stalled for long enough to step down (log-L10). */
  private watchCommits(ctx: LeaderContext, leadership: Leadership<P>): boolean {
    const { commitIndex, isStalled: wasStalled } = this;
    const isOverdue = leadership.commits.check(ctx.now, this.commitState(leadership), this.config);
    if (this.isStalled && !wasStalled) {
      const peers = this.others(ctx).filter((peer) => this.holdsUpCommit(peer));
      ctx.note({ type: "stalled", index: commitIndex + 1, peers });
    } else if (wasStalled && !this.isStalled) ctx.note({ type: "unstalled" });
    return isOverdue;
  }

  private commitState({ progress: peers, uncommittedBytes }: Leadership<P>): CommitState {
    const next = this.commitIndex + 1;
    let progress = next;
    // Count a voter's progress only up to `next`, the first uncommitted entry. Acknowledging later entries does not
    // help to commit that entry.
    for (const [peer, { match }] of peers) if (this.isVoter(peer)) progress += Math.min(match, next);
    // Allow extra time for sending the uncommitted entries, but no more than one full message needs. A larger entry
    // needs no more than that: while it is in transit, the driver reports `arriving`, which restarts the stall timeout.
    const bytes = Math.min(uncommittedBytes, this.config.appendBytes);
    return { isWaiting: uncommittedBytes > 0 || !this.isReady, progress, bytes };
  }

  /** Whether `peer` is a voter that has not acknowledged the first uncommitted entry. */
  private holdsUpCommit(peer: NodeId): boolean {
    return this.isVoter(peer) && (this.progress.get(peer)?.match ?? 0) <= this.commitIndex;
  }

  /**
   * Whether the other members could commit without this leader. They cannot if too many are down, overloaded or waiting
   * for a snapshot. Stepping down would then only make the outage longer.
   */
  private hasHealthyQuorum({ progress }: Leadership<P>): boolean {
    const isHealthy = (node: NodeId): boolean => {
      const peer = progress.get(node);
      return peer !== undefined && peer.active && !peer.slow && peer.state !== "snapshot";
    };
    const mayTakeOver = (node: NodeId) => isHealthy(node) && this.mayLead(node);
    return this.isQuorum(isHealthy) && [...progress.keys()].some(mayTakeOver);
  }

  /**
   * Steps down so that another member can lead. This node also sits out the next elections, because its log is the
   * longest and it would win again.
   */
  protected stepDownStalled(ctx: LeaderContext): void {
    this.stepDown(ctx, "cannotCommit");
    ctx.setTimer("election", NO_CAMPAIGN_TIMEOUTS * this.config.electionMs);
  }

  /**
   * Called when the disk has synced up to `position`. The leader counts itself towards a commit quorum only for entries
   * that are on its disk (raft-R16, paxos-M6).
   */
  protected countOwnDisk(ctx: LeaderContext, position: Position): void {
    if (this.leadership?.synced(position) === true && this.role === "leader") this.advanceCommitIndex(ctx);
  }

  /**
   * Decides which members are sent their entries in this turn (log-L11). Call it after the turn's entries are appended.
   */
  protected pace(ctx: LeaderContext, { pacer, progress: peers, durableIndex }: Leadership<P>): void {
    const { commitIndex } = this;
    pacer.plan(ctx, this.lastIndex, this.config.holdMs);
    if (!pacer.isStreaming || pacer.chosenAt === commitIndex) return;
    pacer.chosenAt = commitIndex;
    // Choose among the members that have committed the latest entry. The leader counts only if its disk is one of them.
    const chosen = durableIndex >= commitIndex ? [ctx.self] : [];
    const isChosen = (node: NodeId): boolean => chosen.includes(node);
    for (const [peer, progress] of peers) {
      progress.isInQuorum = progress.match >= commitIndex && this.isVoter(peer) && !this.isQuorum(isChosen);
      if (progress.isInQuorum) chosen.push(peer);
    }
  }

  /**
   * Serves pending reads once a quorum has answered a heartbeat that was sent after they arrived. The answers prove
   * that no newer leader existed at that time.
   */
  protected serveReads(ctx: LeaderContext, { reads, progress }: Leadership<P>): void {
    const round = this.reachedByQuorum((node) =>
      node === ctx.self ? reads.last : (progress.get(node)?.confirmedRound ?? 0),
    );
    const batch = reads.confirm(round, this.config);
    if (batch === undefined) return;
    for (const peer of progress.values()) peer.confirmsReads = peer.confirmedRound >= batch.round;
    for (const id of batch.ids) ctx.replyEagerly(id, { type: "readable", index: batch.index });
  }

  protected rejectReads(ctx: LeaderContext, { reads }: Leadership<P>): void {
    for (const id of reads.abandon()) ctx.reply(id, this.rejected("lostLeadership", true));
  }

  /** Rejects the pending proposals with an unknown outcome, because another leader may still commit their entries. */
  protected rejectProposals(ctx: LeaderContext, { proposals }: Leadership<P>): void {
    for (const id of proposals.values()) ctx.reply(id, this.rejected("lostLeadership", false));
  }

  protected isCaughtUp(ctx: LeaderContext, node: NodeId): boolean {
    return this.leadership?.isCaughtUp(node, ctx.now, this.config.electionMs) === true;
  }

  /** The replication state of the other members. Empty unless this node leads. */
  get progress(): ReadonlyMap<NodeId, P> {
    return this.leadership?.progress ?? NO_PROGRESS;
  }

  get peers(): readonly PeerStatus[] {
    return this.role === "leader" && this.leadership !== undefined ? this.leadership.peers : [];
  }

  // Snapshots.

  /** A member needs compacted entries: asks the layer above to send it a snapshot. */
  protected requestSnapshot(ctx: LeaderContext, peer: NodeId, progress: Progress): void {
    // Send no snapshot to a member that has not answered recently, because it would not receive it.
    if (!progress.isRecent) return;
    progress.awaitSnapshot();
    ctx.note({ type: "lagging", peer });
    const { index: atLeast } = this.log.base;
    // Prefer followers as senders. The leader has the highest load, so it is the last choice.
    const sources = [...(this.leadership?.holdersOf(atLeast + 1, peer) ?? []), ctx.self];
    ctx.outputEagerly({ type: "snapshotWanted", to: peer, atLeast, sources });
  }

  protected onSnapshotFailed(to: NodeId): void {
    const progress = this.progress.get(to);
    // Go back to probing. The member's next answer triggers another request for a snapshot.
    if (progress?.state === "snapshot") progress.probeFrom(progress.match + 1);
  }

  recoverCommitted(index: Index): Entry | undefined {
    if (index > this.knownIndex || this.log.at(index).kind === "seal") return undefined;
    this.commitIndex = Math.max(this.commitIndex, index);
    return this.log.at(index);
  }

  entries(first: Index, last: Index): readonly Entry[] {
    return this.log.range(first, last);
  }

  snapshotMeta(index: Index): SnapshotMeta {
    invariant(index <= this.commitIndex, "a snapshot covers only committed entries");
    const term = this.log.termAt(index);
    invariant(term !== undefined, "the last entry of a snapshot is in the log");
    return { index, term, ...this.control.upTo(index) };
  }

  compact(meta: SnapshotMeta, keepBytes: number, keepAfter: Index): void {
    invariant(meta.index <= this.commitIndex, "only committed entries are compacted");
    const wanted = compactionIndex(this.log, Math.min(meta.index, keepAfter), keepBytes);
    // Keep entries for a member that is receiving a snapshot, but only up to `TRANSFER_LOG_BYTES`. A receiver that
    // falls further behind needs another snapshot.
    const isHeld = keepAfter < meta.index;
    const least = isHeld ? compactionIndex(this.log, meta.index, TRANSFER_LOG_BYTES) : 0;
    this.log.compact(Math.max(wanted, least));
  }

  // Leadership transfer.

  protected onTransfer(ctx: LeaderContext, id: RequestId, wanted: NodeId | undefined): void {
    const leadership = this.role === "leader" ? this.leadership : undefined;
    if (leadership === undefined) return ctx.reply(id, this.rejected("notLeader", true));
    if (this.transfer !== undefined) return ctx.reply(id, this.rejected("transferring", true));
    const to = wanted ?? this.bestSuccessor(leadership);
    if (to === ctx.self) return ctx.reply(id, { type: "transferred", leader: to });
    if (to === undefined || !leadership.progress.has(to) || !this.isVoter(to)) {
      return ctx.reply(id, this.rejected("stale", true));
    }
    this.startTransfer(ctx, leadership, id, to);
  }

  /**
   * Starts a leadership transfer, during which the leader accepts no entries. Once `to` has the whole log, {@link
   * onProgress} makes it campaign.
   */
  private startTransfer(ctx: LeaderContext, leadership: Leadership<P>, id: RequestId | undefined, to: NodeId): void {
    this.transfer = { id, to };
    this.rejectReads(ctx, leadership);
    ctx.setTimer("transfer", this.timeoutMs);
    this.onProgress(ctx, to, leadership.progress.get(to)!);
  }

  /** Transfers leadership to a member that is better suited: healthy if this node is slow, or of higher priority. */
  protected transferToBetter(ctx: LeaderContext): void {
    const { leadership } = this;
    if (leadership === undefined || !this.isReady) return;
    if (this.transfer !== undefined || ctx.now < this.noTransferBefore) return;
    const to = this.bestSuccessor(leadership);
    if (to === undefined || !this.isCaughtUp(ctx, to)) return;
    const other = leadership.progress.get(to)!;
    const priority = (node: NodeId) => traitsOf(this.configuration, node).priority;
    const isSlow = this.isSlow(ctx);
    const isBetter = isSlow === other.slow ? priority(to) > priority(ctx.self) : isSlow;
    if (isBetter) this.startTransfer(ctx, leadership, undefined, to);
  }

  /**
   * Transfers the leadership because this leader is no longer a voter, or steps down if there is no successor
   * (raft-R29, paxos-M23).
   */
  protected handOver(ctx: LeaderContext, leadership: Leadership<P>): void {
    if (this.transfer !== undefined) return;
    const to = this.bestSuccessor(leadership);
    if (to === undefined) return this.stepDown(ctx);
    this.startTransfer(ctx, leadership, undefined, to);
  }

  /** The transfer has failed: the leader accepts requests again, unless it is no longer a voter. */
  protected onTransferTimeout(ctx: LeaderContext): void {
    if (this.transfer === undefined) return;
    const { id } = this.transfer;
    this.transfer = undefined;
    this.noTransferBefore = ctx.now + TRANSFER_PAUSE * this.config.electionMs;
    // The outcome is unknown, because the target may still receive the request to campaign, and win.
    if (id !== undefined) ctx.reply(id, this.rejected("timeout", false));
    if (this.role === "leader" && !this.isVoter(ctx.self)) this.stepDown(ctx);
  }

  /** Ends the transfer once another leader is known, even if that leader is not the intended target. */
  private finishTransfer(ctx: LeaderContext): void {
    if (this.transfer === undefined || this.role === "leader" || this.leader === undefined) return;
    const { id } = this.transfer;
    this.transfer = undefined;
    ctx.cancelTimer("transfer");
    if (id !== undefined) ctx.reply(id, { type: "transferred", leader: this.leader });
  }

  private bestSuccessor({ progress }: Leadership<P>): NodeId | undefined {
    const isEligible = (node: NodeId) => this.isVoter(node) && this.mayLead(node);
    return bestSuccessor(progress, this.configuration, isEligible);
  }

  // Requests.

  onRequest(ctx: LeaderContext, id: RequestId, request: LogRequest): void {
    switch (request.type) {
      case "propose":
        return this.onPropose(ctx, id, request.data);
      case "read":
        return this.onRead(ctx, id, request.level);
      case "transfer":
        return this.onTransfer(ctx, id, request.to);
      case "reconfigure":
        return this.onReconfigure(ctx, id, request);
      case "seal":
        return this.onSeal(ctx, id, request.data);
      case "health":
        this.slow = request.slow;
        return this.transferToBetter(ctx);
      case "arriving":
        return this.holdsUpCommit(request.at) ? this.leadership?.commits.onArriving() : undefined;
      case "waiting":
        return this.progress.get(request.at)?.waitUntil(ctx.now + this.config.heartbeatMs);
      case "busy":
        this.busy.add(request.at, ctx.now);
        return this.role === "follower" && request.at === this.leader ? this.resetElectionTimer(ctx) : undefined;
      case "counted":
        return this.commitTo(ctx, request.index);
      case "committed":
        return this.commitTo(ctx, Math.min(request.index, this.knownIndex));
      case "install":
        return this.onInstall(ctx, id, request.meta, request.senderTerm);
      case "snapshotSent":
        return this.onSnapshotSent(ctx, request.to, request.index);
      case "snapshotFailed":
        return this.onSnapshotFailed(request.to);
      default:
        unreachable(request);
    }
  }

  private onPropose(ctx: LeaderContext, id: RequestId, data: Uint8Array): void {
    const leadership = this.acceptingLeadership(ctx, id);
    if (leadership === undefined) return;
    const entry = { term: this.term, kind: "command", data } as const;
    if (leadership.isFull(entry, this.config.uncommittedBytes)) {
      return ctx.reply(id, this.rejected("overloaded", true));
    }
    this.submit(ctx, leadership, entry, id);
  }

  /** Without a lease, a read waits for a round of heartbeats that is sent after it arrived (raft-R32, paxos-M16). */
  protected onRead(ctx: LeaderContext, id: RequestId, level: Request<"read">["level"]): void {
    const leadership = this.role === "leader" ? this.leadership : undefined;
    if (leadership === undefined) return ctx.reply(id, this.rejected("notLeader", true));
    if (this.transfer !== undefined) return ctx.reply(id, this.rejected("transferring", true));
    const hasLease = this.config.leaseReads && ctx.now < leadership.reads.leaseUntil;
    if (level === "lease" && hasLease && this.isReady) {
      return ctx.replyEagerly(id, { type: "readable", index: this.commitIndex });
    }
    leadership.reads.ask(id);
  }

  private onReconfigure(ctx: LeaderContext, id: RequestId, { changes, basedOn }: Request<"reconfigure">): void {
    const leadership = this.acceptingLeadership(ctx, id);
    if (leadership === undefined) return;
    const problem = this.changeProblem(basedOn);
    if (problem !== undefined) {
      return ctx.reply(id, { type: "changeRefused", problem, node: undefined });
    }
    const isCaughtUp = (node: NodeId) => this.isCaughtUp(ctx, node);
    const next = applyChanges(this.configuration, changes, isCaughtUp, this.config.hierarchy);
    if ("problem" in next) return ctx.reply(id, next);
    this.reconfigure(ctx, leadership, next, id);
  }

  private onSeal(ctx: LeaderContext, id: RequestId, data: Uint8Array): void {
    const leadership = this.acceptingLeadership(ctx, id);
    if (leadership === undefined) return;
    // Refuse to seal during a membership change, because the next log starts with this log's final configuration.
    if (this.isChanging) {
      return ctx.reply(id, { type: "changeRefused", problem: "pending", node: undefined });
    }
    this.submit(ctx, leadership, { term: this.term, kind: "seal", data }, id);
  }

  /**
   * Returns the leader's state if this node leads and accepts entries. Otherwise rejects the request and returns
   * `undefined`.
   */
  private acceptingLeadership(ctx: LeaderContext, id: RequestId): Leadership<P> | undefined {
    if (this.role !== "leader") ctx.reply(id, this.rejected("notLeader", true));
    else if (this.transfer !== undefined) ctx.reply(id, this.rejected("transferring", true));
    else if (this.isSealed) ctx.reply(id, this.rejected("sealed", true));
    else return this.leadership;
    return undefined;
  }

  /** Returns the reason why a membership change cannot start now, or undefined if it can. */
  private changeProblem(basedOn: Index | undefined): ChangeProblem | undefined {
    if (!this.isReady) return "notReady";
    if (this.isChanging) return "pending";
    return basedOn === undefined || basedOn === this.configurationIndex ? undefined : "outdated";
  }

  /** Whether the log has a seal entry, after which it accepts no more entries. */
  protected get isSealed(): boolean {
    return this.control.sealIndex > 0;
  }

  /**
   * Promotes one learner that has caught up. A member that is added as a voter starts as a learner, and only such
   * learners are promoted automatically (raft-R30, paxos-M22).
   */
  protected promoteLearners(ctx: LeaderContext, leadership: Leadership<P>): void {
    const { configuration } = this;
    if (configuration.promotable.length === 0 || this.transfer !== undefined) return;
    if (this.isSealed || this.changeProblem(undefined) !== undefined) return;
    const node = configuration.promotable.find(
      (one) => this.mayPromote?.includes(one) !== false && this.isCaughtUp(ctx, one),
    );
    if (node === undefined) return;
    this.reconfigure(ctx, leadership, withPromoted(configuration, node), undefined);
  }

  limitPromotions(nodes: readonly NodeId[]): void {
    this.mayPromote = nodes;
  }

  /** Answers the request for a membership change, once its final configuration is committed. */
  protected replyReconfigured(ctx: LeaderContext, leadership: Leadership<P>): void {
    const { index, configuration } = this.control.last;
    const id = leadership.takeProposal(index);
    if (id !== undefined) ctx.replyEagerly(id, { type: "reconfigured", index, configuration });
  }

  // Hooks that each engine implements or overrides.

  /** Whether `node` may be elected. */
  protected mayLead(node: NodeId): boolean {
    return this.isVoter(node) && traitsOf(this.configuration, node).priority > 0;
  }

  /** Whether this leader has committed all entries that it inherited from earlier leaders. */
  protected abstract get isReady(): boolean;

  /** Commits the entries that a quorum has now. */
  protected abstract advanceCommitIndex(ctx: LeaderContext): void;

  /** Outputs the entries up to `index`, which are known to be committed. */
  protected abstract commitTo(ctx: LeaderContext, index: Index): void;

  /** Turns the leader into a follower, although it has not seen a higher term. */
  protected abstract stepDown(ctx: LeaderContext, reason?: StepDownReason): void;

  /**
   * Called when a member's match index has advanced. If the member is the target of a leadership transfer and has all
   * entries, the transfer continues.
   */
  protected abstract onProgress(ctx: LeaderContext, peer: NodeId, progress: P): void;

  /** Appends an entry as the leader. `id` is the request to answer once the entry is committed. */
  protected abstract submit(
    ctx: LeaderContext,
    leadership: Leadership<P>,
    entry: Entry,
    id: RequestId | undefined,
  ): void;

  /** Starts the change to the configuration `next`. */
  protected reconfigure(
    ctx: LeaderContext,
    leadership: Leadership<P>,
    next: Configuration,
    id: RequestId | undefined,
  ): void {
    const { term } = this;
    ctx.note({ type: "reconfiguring", term, joint: next.outgoing.length > 0 });
    const data = encode(configurationCodec, next);
    this.submit(ctx, leadership, { term, kind: "configuration", data }, id);
  }

  /** Whether a change of membership is under way. */
  protected abstract get isChanging(): boolean;

  /** Continues from a snapshot that this node has received. */
  protected abstract onInstall(ctx: LeaderContext, id: RequestId, meta: SnapshotMeta, senderTerm?: Term): void;

  /** Called on the leader when member `to` has received a snapshot that ends at `index`. */
  protected abstract onSnapshotSent(ctx: LeaderContext, to: NodeId, index: Index): void;
}
