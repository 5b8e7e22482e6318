/**
 * Planted bugs for Multi-Paxos. Each is a subclass of the production class with one bug, and is listed with the rule
 * that it breaks.
 */

import { MultiPaxos, type MultiPaxosConfig, type MultiPaxosVocabulary, Promises } from "@quorate/consensus/paxos";
import type { Context, NodeId } from "@quorate/kernel";
import { ForwardingContext, EagerSends } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";

type Ctx = Context<MultiPaxosVocabulary>;
type Message<K extends MultiPaxosVocabulary["Message"]["type"]> = Extract<
  MultiPaxosVocabulary["Message"],
  { readonly type: K }
>;

// Bugs in phase one (prepare and promise).

class ForgetsPromise extends MultiPaxos {
  override recover(record: MultiPaxosVocabulary["Record"]): void {
    if (record.type !== "promised") super.recover(record);
  }
}

class PromisesBeforeDurable extends MultiPaxos {
  protected override onPrepare(ctx: Ctx, from: NodeId, m: Message<"prepare">): void {
    super.onPrepare(new EagerSends(ctx, "promise"), from, m);
  }
}

class FirstReport extends Promises {
  protected override replaces(): boolean {
    return false;
  }
}

class FirstReportWins extends MultiPaxos {
  protected override readonly promises: Promises = new FirstReport();
}

class LastReport extends Promises {
  protected override replaces(): boolean {
    return true;
  }
}

class LastReportWins extends MultiPaxos {
  protected override readonly promises: Promises = new LastReport();
}

class NoReports extends Promises {
  override addValues(): void {
    // Ignores the values that acceptors report.
  }
}

class ProposesOwnValuesOnly extends MultiPaxos {
  protected override readonly promises: Promises = new NoReports();
}

class CountsPartialPromises extends MultiPaxos {
  protected override onPromise(ctx: Ctx, from: NodeId, m: Message<"promise">): void {
    super.onPromise(ctx, from, { ...m, last: m.through });
  }
}

class ShiftedReports extends Promises {
  override addValues(...[runs, chosen]: Parameters<Promises["addValues"]>): void {
    const [first] = runs;
    const shift = first === undefined ? 0 : Math.max(0, first.index - chosen - 1);
    for (const run of runs) super.addValues([{ ...run, index: run.index - shift }], chosen);
  }
}

class MergesAtTheWrongSlot extends MultiPaxos {
  protected override readonly promises: Promises = new ShiftedReports();
}

class SmallPrepareQuorum extends MultiPaxos {
  protected override checkPromises(): void {
    super.checkPromises();
    const { length } = this.configuration.voters;
    this.promises.isPrepared ||= this.promises.reports.size * 2 >= length - 1;
  }
}

class ReportsChosenOnly extends MultiPaxos {
  protected override onPrepare(ctx: Ctx, from: NodeId, m: Message<"prepare">): void {
    super.onPrepare(new ChosenOnly(ctx), from, m);
  }
}

/**
 * A context for a planted bug. It alters an acceptor's promises so that they report only values known to be chosen,
 * instead of all accepted values.
 */
class ChosenOnly extends ForwardingContext<MultiPaxosVocabulary> {
  override send(to: NodeId, message: MultiPaxosVocabulary["Message"]): void {
    if (message.type !== "promise") return super.send(to, message);
    const runs = message.runs.filter((run) => run.index <= message.commit);
    super.send(to, { ...message, runs, through: message.last });
  }
}

// Bugs in phase two (accept).

class AcceptsAnything extends MultiPaxos {
  protected override acceptLeader(...[ctx, from, ballot]: Parameters<MultiPaxos["acceptLeader"]>): boolean {
    return super.acceptLeader(ctx, from, ballot) || this.role !== "leader";
  }
}

class AcceptsBeforeDurable extends MultiPaxos {
  protected override onAccept(ctx: Ctx, from: NodeId, m: Message<"accept">): void {
    super.onAccept(new EagerSends(ctx, "accepted"), from, m);
  }
}

class CountsItselfFirst extends MultiPaxos {
  protected override advanceCommitIndex(ctx: Ctx): void {
    if (this.leadership !== undefined) this.leadership.durableIndex = this.leadership.next - 1;
    super.advanceCommitIndex(ctx);
  }
}

class LearnsUnconfirmedValues extends MultiPaxos {
  protected override commitAccepted(ctx: Ctx, commit: number): void {
    let held = this.commitIndex;
    while (held < commit && this.log.ballotAt(held + 1) !== undefined) held++;
    this.commitTo(ctx, held);
  }
}

class AcknowledgesOverGaps extends MultiPaxos {
  protected override onAccept(ctx: Ctx, from: NodeId, m: Message<"accept">): void {
    super.onAccept(new IgnoresGaps(ctx, m.index + m.entries.length - 1), from, m);
  }
}

/** A context for a planted bug: it acknowledges all slots up to `index`, even if there are gaps. */
class IgnoresGaps extends ForwardingContext<MultiPaxosVocabulary> {
  private readonly index: number;

  constructor(ctx: Ctx, index: number) {
    super(ctx);
    this.index = index;
  }

  override send(to: NodeId, message: MultiPaxosVocabulary["Message"]): void {
    if (message.type !== "accepted") return super.send(to, message);
    super.send(to, { ...message, index: Math.max(message.index, this.index) });
  }
}

class ForgetsBallotOfValues extends MultiPaxos {
  override recover(record: MultiPaxosVocabulary["Record"]): void {
    if (record.type !== "accepted") return super.recover(record);
    super.recover({ ...record, ballot: { round: 0, node: "" } });
    super.recover({ type: "promised", ballot: record.ballot });
  }
}

class NeverRetransmits extends MultiPaxos {
  override onMessage(ctx: Ctx, from: NodeId, message: MultiPaxosVocabulary["Message"]): void {
    if (message.type !== "missing") super.onMessage(ctx, from, message);
  }
}

// Bugs in the handling of entries that a disk has lost.

class TreatsLostAsAbsent extends MultiPaxos {
  override recover(record: MultiPaxosVocabulary["Record"]): void {
    if (record.type !== "damaged") return super.recover(record);
    super.recover({ type: "promised", ballot: record.ballot });
  }
}

class NoOpenSlots extends Promises {
  protected override isOpen(): boolean {
    return false;
  }
}

class FillsOpenSlots extends MultiPaxos {
  protected override readonly promises: Promises = new NoOpenSlots();
}

// Bugs in elections.

class LeadsWithoutQuorum extends MultiPaxos {
  protected override onQuorumTimeout(ctx: Ctx): void {
    ctx.setTimer("quorum", this.config.electionMs);
  }
}

class LeadsAfterNack extends MultiPaxos {
  protected override onNack(): void {
    // The bug: the leader ignores the rejection and continues in its ballot.
  }
}

// Bugs in reads and leadership transfer.

class ReadsBeforeReady extends MultiPaxos {
  protected override get isReady(): boolean {
    return this.role === "leader";
  }
}

class ReadsWithoutHeartbeats extends MultiPaxos {
  protected override onRead(...[ctx, id, level]: Parameters<MultiPaxos["onRead"]>): void {
    if (this.isReady) ctx.replyEagerly(id, { type: "readable", index: this.commitIndex });
    else super.onRead(ctx, id, level);
  }
}

class LongLease extends MultiPaxos {
  protected override onHeartbeatAck(ctx: Ctx, from: NodeId, m: Message<"heartbeatAck">): void {
    const reads = this.leadership?.reads;
    const before = reads?.leaseUntil ?? 0;
    super.onHeartbeatAck(ctx, from, m);
    if (reads === undefined || reads.leaseUntil <= before) return;
    // The bug: the lease starts only when the answer arrives, and lasts for the longest election timeout.
    reads.leaseUntil = ctx.now + 2 * this.config.electionMs;
  }
}

class KeepsLeaseInTransfer extends MultiPaxos {
  protected override onProgress(...[ctx, peer, progress]: Parameters<MultiPaxos["onProgress"]>) {
    const reads = this.leadership?.reads;
    const { leaseUntil = 0 } = reads ?? {};
    super.onProgress(ctx, peer, progress);
    if (reads?.["leaseForfeited"] !== true) return;
    reads["leaseForfeited"] = false;
    reads.leaseUntil = leaseUntil;
  }
}

class RestartForgetsLeader extends MultiPaxos {
  override onStart(ctx: Ctx): void {
    super.onStart(ctx);
    this.leaderContactAt = -Infinity;
  }
}

class PromisesBesideLeader extends MultiPaxos {
  protected override hasRecentLeader(): boolean {
    return this.role === "leader";
  }
}

/** When nodes disagree about the log, any of these invariants may be the first to break. */
const DISAGREEMENT = ["paxos-J1", "paxos-J5", "paxos-J9", "paxos-J10", "log-L2", "log-L3", "log-L4", "stops"];

export const paxosBugs: readonly Planted<MultiPaxosConfig, MultiPaxos>[] = [
  planted(
    "forgets-its-promise",
    "an acceptor remembers, even if it fails and restarts, the highest ballot it has promised (2001, §2.2)",
    [...DISAGREEMENT, "paxos-J2", "paxos-J3"],
    ["crash-unsynced", "disturbed-elections", "cut-new-leaders"],
    (config) => new ForgetsPromise(config),
    { electionMs: 60, heartbeatMs: 20 },
  ),
  planted(
    "promises-before-durable",
    "an acceptor records its promise in stable storage before sending it (2001, §2.5)",
    [...DISAGREEMENT, "paxos-J3"],
    ["cut-new-leaders"],
    (config) => new PromisesBeforeDurable(config),
    { nodes: 3, accept: 0, electionMs: 60, heartbeatMs: 20 },
  ),
  planted(
    "first-report-wins",
    "the value proposed is that of the highest-numbered proposal among the responses (2001, P2c)",
    DISAGREEMENT,
    ["cut-new-leaders", "leader-and-follower"],
    (config) => new FirstReportWins(config),
  ),
  planted(
    "last-report-wins",
    "the highest-numbered proposal among the responses, not the last to arrive (2001, P2c)",
    DISAGREEMENT,
    ["cut-new-leaders", "leader-and-follower"],
    (config) => new LastReportWins(config),
  ),
  planted(
    "own-values-only",
    "a leader proposes reported values before its own (2001, §3)",
    DISAGREEMENT,
    ["swarm"],
    (config) => new ProposesOwnValuesOnly(config),
  ),
  planted(
    "counts-half-promises",
    "a promise counts only once all of its parts have arrived (paxos-M3)",
    DISAGREEMENT,
    ["leader-and-follower", "cut-new-leaders", "swarm"],
    (config) => new CountsPartialPromises(config),
    { appendBytes: 1 },
  ),
  planted(
    "merges-reports-at-the-wrong-slot",
    "a reported value belongs to its slot (OCons #21)",
    DISAGREEMENT,
    ["swarm", "leader-and-follower", "cut-new-leaders"],
    (config) => new MergesAtTheWrongSlot(config),
  ),
  planted(
    "small-prepare-quorum",
    "every prepare quorum meets every accept quorum (Flexible Paxos, 2016)",
    DISAGREEMENT,
    ["partitions", "swarm"],
    (config) => new SmallPrepareQuorum(config),
    { nodes: 3 },
  ),
  planted(
    "reports-chosen-values-only",
    "a promise reports every accepted value, chosen or not (2001, §2.2)",
    DISAGREEMENT,
    ["swarm", "leader-and-follower"],
    (config) => new ReportsChosenOnly(config),
  ),
  planted(
    "accepts-anything",
    "an acceptor accepts a proposal unless it has promised a higher ballot (2001, P1a)",
    [...DISAGREEMENT, "liveness"],
    ["partitions", "cut-new-leaders", "leader-and-follower", "swarm"],
    (config) => new AcceptsAnything(config),
  ),
  planted(
    "accepts-before-durable",
    "an acceptor records what it accepts in stable storage before it answers (2001, §2.5)",
    DISAGREEMENT,
    ["crash-unsynced", "slow-disks"],
    (config) => new AcceptsBeforeDurable(config),
  ),
  planted(
    "leader-counts-itself-first",
    "a leader counts its own acceptance once the proposal is on its disk (paxos-M6)",
    DISAGREEMENT,
    ["slow-disks", "swarm"],
    (config) => new CountsItselfFirst(config),
  ),
  planted(
    "takes-held-values-for-chosen",
    "an acceptor learns as chosen only values that it accepted in the leader's ballot (paxos-M9)",
    DISAGREEMENT,
    ["leader-and-follower", "cut-new-leaders", "swarm"],
    (config) => new LearnsUnconfirmedValues(config),
  ),
  planted(
    "acknowledges-over-gaps",
    "an acceptor acknowledges only the slots before its first gap (paxos-M6)",
    DISAGREEMENT,
    ["swarm"],
    (config) => new AcknowledgesOverGaps(config),
  ),
  planted(
    "forgets-the-ballot-of-values",
    "an acceptor remembers the ballot of what it has accepted (2001, §2.2)",
    DISAGREEMENT,
    ["crash-unsynced", "cut-new-leaders", "leader-and-follower"],
    (config) => new ForgetsBallotOfValues(config),
  ),
  planted(
    "repeats-no-lost-values",
    "missing values are retransmitted after the next heartbeat (paxos-M9)",
    ["liveness"],
    ["swarm"],
    (config) => new NeverRetransmits(config),
  ),
  planted(
    "unknown-is-absent",
    "a value that the disk has lost is unknown, not absent (paxos-M27; Alagappan et al. 2018, §3.3)",
    DISAGREEMENT,
    ["lost-sectors"],
    (config) => new TreatsLostAsAbsent(config),
  ),
  planted(
    "fills-open-slots",
    "a slot with a lost value stays open until that value cannot have been chosen (paxos-M28)",
    DISAGREEMENT,
    ["lost-sectors"],
    (config) => new FillsOpenSlots(config),
  ),
  planted(
    "persistent-leader",
    "a leader that reaches no accept quorum steps down and stops sending (paxos-M13)",
    ["liveness"],
    ["partitions", "swarm"],
    (config) => new LeadsWithoutQuorum(config),
  ),
  planted(
    "leads-after-a-nack",
    "a leader that learns of a higher ballot steps down (2001, §2.5; paxos-M10)",
    ["liveness"],
    ["swarm", "partitions", "disturbed-elections"],
    (config) => new LeadsAfterNack(config),
  ),
  planted(
    "reads-before-ready",
    "a new leader serves reads once every reported value is chosen (paxos-M16)",
    ["log-L3"],
    ["crash-unsynced", "cut-new-leaders"],
    (config) => new ReadsBeforeReady(config),
  ),
  planted(
    "reads-without-heartbeats",
    "a read waits for an accept quorum to answer a heartbeat (paxos-M16)",
    ["log-L3"],
    ["partitions", "pause-lease-holder"],
    (config) => new ReadsWithoutHeartbeats(config),
  ),
  planted(
    "lease-too-long",
    "a lease ends before an acceptor promises another ballot (paxos-M17)",
    ["log-L3"],
    ["pause-lease-holder"],
    (config) => new LongLease(config),
    { leaseReads: 1 },
  ),
  planted(
    "lease-kept-in-transfer",
    "a leader that transfers leadership gives up its lease (paxos-M17, paxos-M18)",
    ["log-L3"],
    ["partitions"],
    (config) => new KeepsLeaseInTransfer(config),
    { leaseReads: 1, nodes: 3, accept: 0, appendBytes: 1, inflightMessages: 1 },
  ),
  planted(
    "restart-forgets-the-leader",
    "an acceptor respects a lease after a restart (paxos-M17)",
    ["log-L3"],
    ["leader-and-follower"],
    (config) => new RestartForgetsLeader(config),
    { leaseReads: 1, nodes: 3, accept: 0 },
  ),
  planted(
    "promises-beside-a-leader",
    "an acceptor that follows a live leader promises no other node (paxos-M11, paxos-M17)",
    ["log-L3", "liveness"],
    ["pause-lease-holder", "partitions", "leader-and-follower"],
    (config) => new PromisesBesideLeader(config),
    { leaseReads: 1 },
  ),
];
