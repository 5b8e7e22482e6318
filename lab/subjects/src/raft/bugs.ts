/**
 * Planted bugs for Raft. Each is a subclass of the production class with one change, and is named after the rule that
 * it breaks. Scenario ids refer to bugs that other implementations have had.
 */

import type { SnapshotMeta } from "@quorate/consensus";
import { Raft, type RaftConfig, type RaftVocabulary } from "@quorate/consensus/raft";
import type { Context, NodeId, RequestId } from "@quorate/kernel";
import { ForwardingContext, EagerSends } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";

type Ctx = Context<RaftVocabulary>;
type Message<K extends RaftVocabulary["Message"]["type"]> = Extract<RaftVocabulary["Message"], { readonly type: K }>;

// Bugs in elections.

class LosesVoteOnRestart extends Raft {
  override recover(record: RaftVocabulary["Record"]): void {
    super.recover(record.type === "state" ? { ...record, votedFor: undefined } : record);
  }
}

class ForgetsVoteAtStepDown extends Raft {
  protected override becomeFollower(ctx: Ctx, term: number, leader: NodeId | undefined): void {
    super.becomeFollower(ctx, term, leader);
    this.persistent.votedFor = undefined;
  }
}

class VotesTwice extends Raft {
  protected override onRequestVote(ctx: Ctx, from: NodeId, m: Message<"requestVote">): void {
    if (!m.pre) this.persistent.votedFor = undefined;
    super.onRequestVote(ctx, from, m);
  }
}

class VotesWithoutComparingLogs extends Raft {
  protected override onRequestVote(ctx: Ctx, from: NodeId, m: Message<"requestVote">): void {
    super.onRequestVote(ctx, from, { ...m, lastTerm: Number.MAX_SAFE_INTEGER });
  }
}

/** Planted bug: votes for the longer log, whatever its last term. */
class LongestLogWins extends Raft {
  protected override onRequestVote(ctx: Ctx, from: NodeId, m: Message<"requestVote">): void {
    const longer = m.lastIndex >= this.log.lastIndex;
    super.onRequestVote(ctx, from, longer ? { ...m, lastTerm: Number.MAX_SAFE_INTEGER } : m);
  }
}

class VotesBeforeDurable extends Raft {
  protected override onRequestVote(ctx: Ctx, from: NodeId, m: Message<"requestVote">): void {
    super.onRequestVote(new EagerSends(ctx, "vote"), from, m);
  }
}

class CampaignsBeforeDurable extends Raft {
  protected override campaign(ctx: Ctx, kind: "preVote" | "vote" | "transfer"): void {
    super.campaign(new EagerSends(ctx, "requestVote"), kind);
  }
}

class CountsAnyVote extends Raft {
  protected override onVote(ctx: Ctx, from: NodeId, m: Message<"vote">): void {
    const now = { round: this.round, term: this.term, pre: this.phase === "preVote" };
    super.onVote(ctx, from, m.granted ? { ...m, ...now } : m);
  }
}

class HalfIsEnough extends Raft {
  override isQuorum(holds: (node: NodeId) => boolean): boolean {
    const { voters } = this.configuration;
    return voters.filter((node) => holds(node)).length * 2 >= voters.length;
  }
}

class LeadsWithoutQuorum extends Raft {
  protected override onQuorumTimeout(ctx: Ctx): void {
    ctx.setTimer("quorum", this.config.electionMs);
  }
}

// Bugs in replication.

class CommitsEarlierTerms extends Raft {
  protected override advanceCommitIndex(ctx: Ctx): void {
    this.commitTo(ctx, this.replicatedIndex(ctx, this.leadership!));
  }
}

class CountsItselfFirst extends Raft {
  protected override advanceCommitIndex(ctx: Ctx): void {
    this.leadership!.durableIndex = this.log.lastIndex;
    super.advanceCommitIndex(ctx);
  }
}

/** Planted bug: a new leader treats entries of earlier terms as persisted, although some may not be on its disk yet. */
class TrustsInheritedEntries extends Raft {
  protected override becomeLeader(ctx: Ctx): void {
    super.becomeLeader(ctx);
    this.leadership!.durableIndex = this.log.lastIndex;
  }
}

// region: acknowledges-before-durable
class AcknowledgesBeforeDurable extends Raft {
  protected override onAppend(ctx: Ctx, from: NodeId, m: Message<"append">): void {
    super.onAppend(new EagerSends(ctx, "appended"), from, m);
  }
}
// endregion

class SkipsConsistencyCheck extends Raft {
  protected override onAppend(ctx: Ctx, from: NodeId, m: Message<"append">): void {
    super.onAppend(ctx, from, { ...m, prevTerm: this.log.termAt(m.prevIndex) ?? m.prevTerm });
  }
}

class AlwaysTruncates extends Raft {
  protected override onAppend(ctx: Ctx, from: NodeId, m: Message<"append">): void {
    const fits = m.term >= this.term && this.log.matches(m.prevIndex, m.prevTerm);
    if (fits && m.prevIndex >= this.commitIndex && m.prevIndex < this.log.lastIndex) {
      this.replace(ctx, m.prevIndex + 1, m.entries);
    }
    super.onAppend(ctx, from, m);
  }
}

class CommitsUnverifiedEntries extends Raft {
  protected override onHeartbeat(ctx: Ctx, from: NodeId, m: Message<"heartbeat">): void {
    super.onHeartbeat(ctx, from, m);
    if (m.term === this.term) this.commitTo(ctx, Math.min(this.leaderCommit, this.log.lastIndex));
  }

  /** The highest commit index from any AppendEntries, even if it is beyond the end of this log. */
  private leaderCommit = 0;

  protected override onAppend(ctx: Ctx, from: NodeId, m: Message<"append">): void {
    this.leaderCommit = Math.max(this.leaderCommit, m.commit);
    super.onAppend(ctx, from, m);
  }
}

/** Planted bug: sends no append on a heartbeat timeout, so a lost message is never detected. */
class NeverProbes extends Raft {
  protected override onHeartbeatTimeout(ctx: Ctx): void {
    super.onHeartbeatTimeout(new WithoutAppends(ctx));
  }
}

class WithoutAppends extends ForwardingContext<RaftVocabulary> {
  override sendEagerly(to: NodeId, message: RaftVocabulary["Message"]): void {
    if (message.type !== "append") super.sendEagerly(to, message);
  }
}

/** Planted bug: with a snapshot, adopts only the term of its last entry. */
class IgnoresSendersTerm extends Raft {
  protected override onInstall(ctx: Ctx, id: RequestId, meta: SnapshotMeta): void {
    super.onInstall(ctx, id, meta);
  }
}

// Bugs in the handling of entries that a disk has lost.

/** Planted bug: truncates its log at an entry that the disk has lost. */
class TreatsLostAsAbsent extends Raft {
  private forgetting = false;

  override recover(record: RaftVocabulary["Record"]): void {
    if (record.type === "damaged") this.forgetting = true;
    else if (!this.forgetting || record.type === "state") super.recover(record);
  }
}

/** Planted bug: campaigns although entries of its log are lost. */
class LeadsWithLostEntries extends Raft {
  protected override requestLostEntry(ctx: Ctx): void {
    this.campaign(ctx, "preVote");
  }
}

/** Planted bug: drops a lost entry as soon as one other node does not have it. */
class BelievesOneAbsence extends Raft {
  protected override onAbsent(ctx: Ctx, _from: NodeId, m: Message<"absent">): void {
    if (m.index === this.log.firstLost) this.replace(ctx, m.index, []);
  }
}

// Bugs in reads and leadership transfer.

class ReadsBeforeOwnTerm extends Raft {
  protected override get isReady(): boolean {
    return this.role === "leader";
  }
}

class ReadsWithoutHeartbeats extends Raft {
  override onRequest(ctx: Ctx, id: RequestId, request: RaftVocabulary["Request"]): void {
    const simple = request.type === "read" && this.isReady;
    if (simple) ctx.replyEagerly(id, { type: "readable", index: this.commitIndex });
    else super.onRequest(ctx, id, request);
  }
}

class LongLease extends Raft {
  protected override onHeartbeatAck(ctx: Ctx, from: NodeId, m: Message<"heartbeatAck">): void {
    const reads = this.leadership?.reads;
    const before = reads?.leaseUntil ?? 0;
    super.onHeartbeatAck(ctx, from, m);
    if (reads === undefined || reads.leaseUntil <= before) return;
    // The bug: the lease starts only when the answer arrives, and lasts for the longest election timeout.
    reads.leaseUntil = ctx.now + 2 * this.config.electionMs;
  }
}

class RestartForgetsLeader extends Raft {
  override onStart(ctx: Ctx): void {
    super.onStart(ctx);
    this.leaderContactAt = -Infinity;
  }
}

export const raftBugs: readonly Planted<RaftConfig, Raft>[] = [
  planted(
    "torn-vote",
    "votedFor is durable together with the term (figure 2, persistent state)",
    ["raft-I3", "raft-I1"],
    ["disturbed-elections", "crash-unsynced"],
    (config) => new LosesVoteOnRestart(config),
    { electionMs: 60, heartbeatMs: 20 },
  ),
  planted(
    "forgets-vote-at-stepdown",
    "a server keeps its vote when it steps down within a term (§5.2)",
    ["raft-I3"],
    ["disturbed-elections", "cut-new-leaders"],
    (config) => new ForgetsVoteAtStepDown(config),
    { electionMs: 60, heartbeatMs: 20 },
  ),
  planted(
    "votes-twice",
    "a server votes for at most one candidate in a term (§5.2)",
    ["raft-I3", "stops"],
    ["swarm"],
    (config) => new VotesTwice(config),
  ),
  planted(
    "votes-without-comparing-logs",
    "the voter denies its vote if its own log is more up-to-date (§5.4.1)",
    ["raft-I8", "raft-I5", "stops"],
    ["swarm", "leader-and-follower"],
    (config) => new VotesWithoutComparingLogs(config),
  ),
  planted(
    "longest-log-wins",
    "the log with the later term is more up-to-date, only then the longer one (§5.4.1)",
    ["raft-I8", "raft-I5", "stops"],
    ["cut-new-leaders", "leader-and-follower"],
    (config) => new LongestLogWins(config),
  ),
  planted(
    "votes-before-durable",
    "the vote is on stable storage before the answer (figure 2)",
    ["raft-I3", "raft-I1"],
    ["disturbed-elections", "crash-unsynced"],
    (config) => new VotesBeforeDurable(config),
    { electionMs: 60, heartbeatMs: 20 },
  ),
  planted(
    "campaigns-before-durable",
    "a candidate reports only persisted entries (raft-R4)",
    ["raft-I8", "raft-I3", "raft-I6", "raft-I1"],
    ["stalled-candidate"],
    (config) => new CampaignsBeforeDurable(config),
    { nodes: 3, leaseReads: 0 },
  ),
  planted(
    "counts-any-vote",
    "a candidate counts votes of its term and round (§5.2, thesis §9.6)",
    ["raft-I3"],
    ["swarm"],
    (config) => new CountsAnyVote(config),
  ),
  planted(
    "half-is-enough",
    "a candidate needs the votes of a majority (§5.2)",
    ["raft-I3"],
    ["partitions"],
    (config) => new HalfIsEnough(config),
    { nodes: 4 },
  ),
  planted(
    "persistent-leader",
    "a leader that reaches no quorum steps down and stops sending (thesis §6.2)",
    ["liveness"],
    ["partitions", "swarm"],
    (config) => new LeadsWithoutQuorum(config),
  ),
  planted(
    "commits-earlier-terms",
    "only entries of the leader's term are committed by counting replicas (§5.4.2)",
    ["raft-I8", "raft-I5"],
    ["cut-new-leaders", "leader-and-follower"],
    (config) => new CommitsEarlierTerms(config),
    { nodes: 3, appendBytes: 1 },
  ),
  planted(
    "leader-counts-itself-first",
    "a leader counts itself once the entry is on its disk (thesis §10.2.1)",
    ["raft-R16", "raft-I8"],
    ["slow-disks", "swarm"],
    (config) => new CountsItselfFirst(config),
  ),
  planted(
    "trusts-inherited-entries",
    "a new leader counts itself for earlier entries once they are on its disk (thesis §10.2.1)",
    ["raft-R16", "raft-I8"],
    ["slow-disks", "crash-unsynced"],
    (config) => new TrustsInheritedEntries(config),
  ),
  // region: planted
  planted(
    "acknowledges-before-durable",
    "a follower answers only after the entries are on stable storage (figure 2)",
    ["raft-R16", "raft-I8"],
    ["crash-unsynced", "slow-disks"],
    (config) => new AcknowledgesBeforeDurable(config),
  ),
  // endregion
  planted(
    "skips-consistency-check",
    "a follower rejects entries if its log does not match at prevLogIndex and prevLogTerm (§5.3)",
    ["raft-I8", "raft-R16", "raft-I6", "stops"],
    ["leader-and-follower", "cut-new-leaders"],
    (config) => new SkipsConsistencyCheck(config),
  ),
  planted(
    "always-truncates",
    "a follower deletes entries only from the first conflicting one on (figure 2)",
    ["raft-R16", "raft-I8", "raft-I5", "raft-I4"],
    ["swarm", "partitions"],
    (config) => new AlwaysTruncates(config),
  ),
  planted(
    "overcommits",
    "a follower commits no further than the last entry it has verified (figure 2)",
    ["raft-I8", "raft-R16", "raft-I5", "raft-I4"],
    ["leader-and-follower", "cut-new-leaders"],
    (config) => new CommitsUnverifiedEntries(config),
  ),
  planted(
    "never-probes-a-full-window",
    "a lost message is detected by the next heartbeat (raft-R18)",
    ["liveness"],
    ["swarm"],
    (config) => new NeverProbes(config),
    { inflightMessages: 1 },
  ),
  planted(
    "ignores-the-senders-term",
    "a follower that installs a snapshot adopts the sender's term (raft-R23; figure 13)",
    ["raft-I5", "raft-I6"],
    ["cut-new-leaders", "leader-and-follower"],
    (config) => new IgnoresSendersTerm(config),
    { nodes: 5, appendBytes: 1, keepEntries: 1 },
  ),
  planted(
    "unknown-is-absent",
    "an entry that the disk has lost is unknown, not absent (raft-R36; Alagappan et al. 2018, §3.3)",
    ["raft-I8", "raft-R16", "raft-I5", "raft-I4", "raft-I6", "stops"],
    ["lost-sectors"],
    (config) => new TreatsLostAsAbsent(config),
  ),
  planted(
    "leads-with-lost-entries",
    "a node with lost entries does not campaign (raft-R36)",
    ["raft-R36", "raft-I8", "stops"],
    ["lost-sectors"],
    (config) => new LeadsWithLostEntries(config),
  ),
  planted(
    "believes-one-absence",
    "an entry is dropped once a quorum does not have it (raft-R36; Alagappan et al. 2018, §3.3.2)",
    ["raft-I8", "raft-R16", "raft-I5", "raft-I4", "stops"],
    ["lost-sectors"],
    (config) => new BelievesOneAbsence(config),
  ),
  planted(
    "reads-before-own-term",
    "a new leader serves reads after it has committed an entry of its term (§8, thesis §6.4)",
    ["log-L3"],
    ["crash-unsynced", "cut-new-leaders"],
    (config) => new ReadsBeforeOwnTerm(config),
  ),
  planted(
    "reads-without-heartbeats",
    "a leader exchanges heartbeats with a majority before it answers a read (§8)",
    ["log-L3"],
    ["partitions", "pause-lease-holder"],
    (config) => new ReadsWithoutHeartbeats(config),
  ),
  planted(
    "lease-too-long",
    "a lease ends before any follower's election timeout (thesis §6.4.1)",
    ["log-L3"],
    ["pause-lease-holder"],
    (config) => new LongLease(config),
    { leaseReads: 1 },
  ),
  planted(
    "restart-forgets-the-leader",
    "after a restart, a follower still waits for an election timeout before it votes (raft-R5, raft-R33)",
    ["log-L3"],
    ["leader-and-follower", "crash-unsynced"],
    (config) => new RestartForgetsLeader(config),
    { leaseReads: 1 },
  ),
];
