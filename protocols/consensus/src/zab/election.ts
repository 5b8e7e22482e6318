/**
 * Fast leader election, after ZooKeeper's `FastLeaderElection` (zab-B1 to zab-B5).
 *
 * Nodes without a leader exchange votes. A node switches to a better vote when it receives one, until some candidate
 * has the votes of a quorum. A vote for a newer history is better, so the winner has the newest history in a quorum.
 * Safety does not depend on the election, because the discovery phase verifies its result.
 *
 * ZooKeeper relies on connections that work in both directions, but our links may fail in one direction only. So a node
 * votes only for a candidate with which it has a two-way connection, and runs only if it has two-way connections to a
 * quorum.
 */

import type { Context, NodeId } from "@quorate/kernel";

import { NEVER } from "../leader/leader-based-log.ts";
import type { LeaderSettings } from "../leader/settings.ts";
import type { Index } from "../log/entry.ts";
import type { History } from "./history.ts";
import type { Notification, Vote, ZabVocabulary } from "./messages.ts";
import { compareZxids, zxidIn } from "./zxid.ts";

type Ctx = Context<ZabVocabulary>;

/**
 * When a leader resigns in favour of a successor, that node campaigns with this rank. It beats every configured
 * priority.
 */
const SUCCESSOR_RANK: number = 2 ** 32;

/**
 * An election without a result is restarted after a random delay of between one and two times this many election
 * timeouts.
 */
const ELECTION_TIMEOUTS = 2;

/** What the election needs to know about this node. */
export interface Voter {
  readonly state: Notification["state"];
  /** The other members, to which this node sends its notifications. */
  readonly peers: readonly NodeId[];
  readonly voters: readonly NodeId[];
  readonly isQuorum: (holds: (node: NodeId) => boolean) => boolean;
  readonly log: History;
  readonly commitIndex: Index;
  readonly priority: number;
  /** Whether the node may be elected. */
  readonly isEligible: boolean;
  /** The election timeout, which grows in a slow cluster (log-L12). */
  readonly timeoutMs: number;
  /**
   * Whether this node has recently heard from a leader, whose lease may therefore still be valid. If so, the node must
   * not vote yet (zab-B21).
   */
  readonly isUnderLease: boolean;
}

/** When this node last heard from another node, which shows whether their link works in both directions. */
interface Contact {
  /** Local time of the last notification. */
  readonly received: number;
  /** Local time of the last notification in which the other node confirmed that it hears this node, too. */
  readonly confirmed: number;
  /** Whether the last notification ended a long silence. */
  readonly isNew: boolean;
}

export class Election {
  /** ZooKeeper's `electionEpoch`: votes of one round are counted together (zab-B2). */
  round = 0;
  /** This node's vote during an election. Afterwards it holds the vote that elected the leader, unchanged (zab-B4). */
  private vote: Vote | undefined;
  /** Whether the last leader has resigned in favour of this node. */
  isSuccessor = false;
  /** Whether this node is temporarily not running for leader, after a failed attempt. */
  private isWithdrawn = false;
  /** The candidate that each other node votes for in this round. */
  private votes: Map<NodeId, NodeId> = new Map();
  /** The last notifications of nodes that follow or lead: ZooKeeper's `outofelection`. */
  private settled: Map<NodeId, Notification> = new Map();
  private readonly contacts: Map<NodeId, Contact> = new Map();
  private resendMs = 0;
  /** Whether this node has the votes of a quorum, and is briefly waiting in case a better vote arrives (zab-B3). */
  private isFinalizing = false;
  private readonly electionMs: number;
  private readonly heartbeatMs: number;

  constructor({ electionMs, heartbeatMs }: LeaderSettings) {
    this.electionMs = electionMs;
    this.heartbeatMs = heartbeatMs;
  }

  // Each of the following methods returns the leader, possibly this node, as soon as one is found.

  /** Starts an election in a new round, and sends this node's vote to all members. */
  start(ctx: Ctx, voter: Voter): NodeId | undefined {
    this.settled = new Map();
    this.enterRound(ctx, voter, this.round + 1);
    ctx.note({ type: "looking", round: this.round });
    const timeoutMs = ELECTION_TIMEOUTS * voter.timeoutMs;
    ctx.setTimer("election", timeoutMs, timeoutMs);
    this.notifyAll(ctx, voter);
    return this.result(ctx, voter);
  }

  /** Resends this node's vote to all members. */
  repeat(ctx: Ctx, voter: Voter): NodeId | undefined {
    this.stand(ctx, voter);
    this.notifyAll(ctx, voter);
    return this.result(ctx, voter);
  }

  /** Handles a notification that arrives while this node is in an election. */
  process(ctx: Ctx, voter: Voter, from: NodeId, m: Notification): NodeId | undefined {
    if (m.state !== "looking") return this.leaderBy(ctx, voter, m);
    if (m.round < this.round) {
      this.notify(ctx, voter, from);
      return undefined;
    }
    if (m.round > this.round) {
      this.enterRound(ctx, voter, m.round);
      this.notifyAll(ctx, voter);
    }
    const { vote: before } = this;
    this.countVote(ctx, voter, from, m.vote);
    if (this.vote !== before) this.notifyAll(ctx, voter);
    else if (!m.reachable || this.contacts.get(from)?.isNew === true) this.notify(ctx, voter, from);
    return this.result(ctx, voter);
  }

  /** Ends the wait for a better vote. This node wins if it still has the votes of a quorum. */
  onFinalizeTimeout(ctx: Ctx, voter: Voter): NodeId | undefined {
    return this.isFinalizing && this.hasQuorum(ctx, voter) ? ctx.self : undefined;
  }

  // Notifications and the end of an election.

  /** Records a notification from any node, whether or not that node has a leader. */
  receive(from: NodeId, m: Notification, now: number): void {
    const confirmed = m.reachable ? now : (this.contacts.get(from)?.confirmed ?? NEVER);
    const isNew = !this.isReachable(from, now);
    this.contacts.set(from, { received: now, confirmed, isNew });
    if (m.state === "looking") this.settled.delete(from);
    else {
      this.settled.set(from, m);
      this.votes.delete(from);
    }
  }

  notifyAll(ctx: Ctx, voter: Voter): void {
    for (const peer of voter.peers) this.notify(ctx, voter, peer);
    if (voter.state !== "looking") return;
    // Votes are repeated at growing intervals (zab-B5).
    this.resendMs = Math.min(Math.max(2 * this.resendMs, this.heartbeatMs), this.electionMs);
    ctx.setTimer("heartbeat", this.resendMs, this.heartbeatMs);
  }

  notify(ctx: Ctx, { state, log, commitIndex }: Voter, peer: NodeId): void {
    const { round, vote } = this;
    const { acceptedEpoch } = log;
    const commit = zxidIn(log, commitIndex);
    const reachable = this.isReachable(peer, ctx.now);
    ctx.send(peer, { type: "notification", round, state, vote, acceptedEpoch, commit, reachable });
  }

  /**
   * Ends the election because this node follows `leader`. Adopts the round and the vote that elected that leader, if
   * they are known.
   */
  finish(leader: NodeId): void {
    const notification = this.settled.get(leader);
    const isLeading = notification?.state === "leading";
    this.vote = isLeading ? notification.vote : undefined;
    if (isLeading) this.round = notification.round;
    this.isSuccessor = false;
  }

  /** Called when the election has timed out without a leader. */
  fail(ctx: Ctx): void {
    if (this.vote?.node === ctx.self) this.withdraw(ctx);
    // This node has found no candidate to vote for, so it is probably isolated. Keep its round from growing, by
    // cancelling out the increment of the next election. A high round would disturb the others when the node
    // reconnects.
    if (this.vote === undefined) this.round--;
  }

  /**
   * Withdraws this node's candidacy for a while. Some voters may be unable to reach this node, and another candidate
   * may do better.
   */
  withdraw(ctx: Ctx, timeouts: number = 1): void {
    this.isWithdrawn = true;
    ctx.setTimer("stand", timeouts * this.electionMs, ELECTION_TIMEOUTS * this.electionMs);
  }

  onStandTimeout(): void {
    this.isWithdrawn = false;
  }

  // Votes.

  private enterRound(ctx: Ctx, voter: Voter, round: number): void {
    this.round = round;
    this.vote = undefined;
    this.votes = new Map();
    this.resendMs = 0;
    this.isFinalizing = false;
    this.stand(ctx, voter);
  }

  /** Whether a notification of `node` arrived recently. */
  private isReachable(node: NodeId, now: number): boolean {
    return this.isRecent(now, this.contacts.get(node)?.received);
  }

  /** Whether messages arrive in both directions. */
  private isConnected({ self, now }: Ctx, node: NodeId): boolean {
    return node === self || this.isRecent(now, this.contacts.get(node)?.confirmed);
  }

  private isRecent(now: number, at: number = NEVER): boolean {
    return now - at <= ELECTION_TIMEOUTS * this.electionMs;
  }

  private countVote(ctx: Ctx, voter: Voter, from: NodeId, vote: Vote | undefined): void {
    if (vote === undefined) this.votes.delete(from);
    else this.votes.set(from, vote.node);
    // Adopt a vote only from the candidate itself. A vote relayed by another node does not show that the candidate can
    // be reached.
    if (vote?.node === from && !voter.isUnderLease && this.isConnected(ctx, from)) {
      // A candidate with an older history could not lead this node (zab-B8).
      const least = { ...historyOf(voter), rank: 0, node: "" };
      if (compareVotes(vote, least) >= 0) this.prefer(vote);
    }
    this.stand(ctx, voter);
  }

  /** Votes for this node itself, if it is eligible and there is no better vote. */
  private stand(ctx: Ctx, voter: Voter): void {
    if (!voter.isEligible || voter.isUnderLease || this.isWithdrawn) return;
    if (!voter.isQuorum((node) => this.isConnected(ctx, node))) return;
    const priority = Math.min(voter.priority, SUCCESSOR_RANK - 1);
    const rank = this.isSuccessor ? SUCCESSOR_RANK : priority;
    this.prefer({ ...historyOf(voter), rank, node: ctx.self });
  }

  private prefer(vote: Vote): void {
    if (this.vote === undefined || compareVotes(vote, this.vote) > 0) this.vote = vote;
  }

  /**
   * Decides whether this node has won the election, and returns its name if so. It wins at once if it has all votes. A
   * quorum is enough if the last leader named it as the successor. Otherwise a node with a quorum first waits briefly
   * for a better vote (zab-B3).
   */
  private result(ctx: Ctx, voter: Voter): NodeId | undefined {
    const wasFinalizing = this.isFinalizing;
    this.isFinalizing = this.hasQuorum(ctx, voter);
    if (!this.isFinalizing) return undefined;
    const isUnanimous = voter.voters.every((node) => this.supports(ctx, node));
    if (this.isSuccessor || isUnanimous) return ctx.self;
    if (!wasFinalizing) ctx.setTimer("finalize", this.heartbeatMs);
    return undefined;
  }

  private hasQuorum(ctx: Ctx, voter: Voter): boolean {
    return this.vote?.node === ctx.self && voter.isQuorum((node) => this.supports(ctx, node));
  }

  private supports({ self }: Ctx, node: NodeId): boolean {
    return node === self || this.votes.get(node) === self;
  }

  /** Returns the leader that `m` names, if this node may follow it (zab-B4). */
  private leaderBy({ self }: Ctx, voter: Voter, { vote }: Notification): NodeId | undefined {
    if (vote === undefined || vote.node === self || voter.isUnderLease) return undefined;
    const leader = this.settled.get(vote.node);
    // Require a notification from the leader itself, because its followers may not have noticed that it has failed.
    if (leader?.state !== "leading" || leader.vote === undefined) return undefined;
    const { round, vote: winning } = leader;
    const isElected = round === this.round && this.vote?.node === vote.node;
    const agrees = (node: NodeId): boolean => {
      const other = this.settled.get(node);
      return other?.round === round && other.vote?.node === winning.node;
    };
    return isElected || voter.isQuorum(agrees) ? vote.node : undefined;
  }
}

function historyOf({ log }: Voter): Pick<Vote, "peerEpoch" | "zxid"> {
  return { peerEpoch: log.currentEpoch, zxid: log.lastZxid };
}

/** Returns a positive number if `a` is the better vote (zab-B1). */
export function compareVotes(a: Vote, b: Vote): number {
  if (a.peerEpoch !== b.peerEpoch) return a.peerEpoch - b.peerEpoch;
  const zxids = compareZxids(a.zxid, b.zxid);
  if (zxids !== 0) return zxids;
  if (a.rank !== b.rank) return a.rank - b.rank;
  if (a.node === b.node) return 0;
  return a.node > b.node ? 1 : -1;
}
