/**
 * The replica that a real node runs. `Replica` is the textbook replicated state machine, and this subclass adds what a
 * cluster needs in operation. It mostly routes events to one helper class for each job:
 *
 * - Detecting a diverged state, and agreeing on the cluster version and the quotas: `Reports` (replica-S14 to
 *   replica-S18 of PROTOCOL.md).
 * - Fetching large values that the disk has lost: `ValueRepair` (replica-S22).
 * - Replaying the log after a restart without waiting for a leader: `StoredCommitIndex` (replica-S26).
 * - Running a state machine that works outside the replica: `ProgressWatch` and `SnapshotTurns` (replica-S29 to
 *   replica-S32).
 * - Checking that a majority is ready before a change of members: `ReadinessChecks` (replica-S33).
 * - Answering at a follower as quickly as at the leader: `FollowerQuorum` (replica-S36 to replica-S38).
 *
 * Each member regularly sends the others a report with the version that it supports, its configured quota, and digests
 * of its state. The leader derives the cluster's settings from these reports, and each member checks that its own state
 * matches the majority's. A member that differs stops applying entries and serving clients, and fetches a snapshot. Its
 * log is not affected, so it still counts for quorums.
 *
 * Nothing is written to the log unless the settings change. Digests detect bugs, not a member that lies.
 */

import { type Context, Embedded, type NodeId, type Position, type RequestId } from "@quorate/kernel";

import { tagOf } from "../admission/disk-ids.ts";
import type { Index } from "../log/entry.ts";
import type { LogOutput, LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import { members, votes } from "../membership/quorum.ts";
import type { ValueRef } from "../values/value-disk.ts";
import { areEqual, laterVersionText, NO_QUOTAS, type Quotas, settingsEntry } from "./cluster-settings.ts";
import { StoredCommitIndex } from "./stored-commit-index.ts";
import type { ReplicaConfig } from "./config.ts";
import { Digests } from "./digests.ts";
import { ProgressWatch } from "./external-state.ts";
import { FollowerQuorum } from "./follower-quorum.ts";
import type {
  PieceMessage,
  ReplicaMessage,
  ReplicaRecord,
  ReplicaRequest,
  ReplicaVocabulary,
  Report,
  Synced,
  Vouch,
  VouchRequest,
} from "./messages.ts";
import { Replica } from "./replica.ts";
import { Reports } from "./reports.ts";
import { ReadinessChecks } from "./readiness-checks.ts";
import { SnapshotTurns } from "./snapshot-turns.ts";
import type { StateMachine } from "./state-machine.ts";
import { ValueRepair } from "./value-repair.ts";

type Ctx<L extends LogVocabulary, R> = Context<ReplicaVocabulary<L, R>>;

const REPORT_MS = 1000;
/**
 * If the members' state checksums differ and none has a majority, this replica stops serving clients after this many
 * report intervals.
 */
const DISPUTE_INTERVALS = 3;

/**
 * Of the entries that a restart skips, this many bytes stay in memory. A member that lags slightly then needs no
 * snapshot if this one is elected.
 */
const SKIPPED_KEEP_BYTES = 2 << 20;

/** The reason why a new disk serves no client until it has a snapshot (replica-S29). This is no failure. */
export const NEW_DISK = "the disk is new, and has no state yet";

/** A command whose proposal is delayed, because it needs a large value that this member's disk has lost. */
interface HeldCommand {
  readonly id: RequestId;
  readonly request: Extract<ReplicaRequest, { type: "execute" }>;
  readonly ref: ValueRef;
}

/** The context of a replica's log. It tells the replica where the log's records are on the disk. */
class LogContext<L extends LogVocabulary, R> extends Embedded<ReplicaVocabulary<L, R>, L> {
  private readonly replica: NodeReplica<L, R>;

  constructor(ctx: Ctx<L, R>, replica: NodeReplica<L, R>) {
    super(ctx, replica);
    this.replica = replica;
  }

  override persist(record: L["Record"]): Position {
    return (this.replica.unnotedPosition = super.persist(record));
  }
}

export class NodeReplica<L extends LogVocabulary, R> extends Replica<L, R> {
  /** The reason why this replica refuses clients, or "" while it serves them. */
  fault = "";
  /** If no member sets this, only the leader counts quorums, as in the papers (replica-S36). */
  countsQuorums = true;
  readonly repair: ValueRepair = new ValueRepair();
  /** The position of the log's last record, until the next `onIdle` has passed it to the `FollowerQuorum`. */
  unnotedPosition: Position | undefined;
  private held: HeldCommand[] = [];
  private readonly quotas: Quotas;
  private readonly reports: Reports = new Reports();
  private readonly storedCommit: StoredCommitIndex = new StoredCommitIndex();
  private readonly readiness: ReadinessChecks = new ReadinessChecks();
  protected readonly quorum: FollowerQuorum = new FollowerQuorum();
  private readonly turns: SnapshotTurns = new SnapshotTurns();
  private readonly progress: ProgressWatch = new ProgressWatch();
  /**
   * Whether the driver has reported that this node is slow. `isReportedSlow` is what this replica last told its log.
   */
  private isSlow = false;
  private isReportedSlow = false;
  /**
   * Whether this disk joined with a stored state that it must not use, and has no checkpoint of the cluster's state yet
   * (replica-S29).
   */
  private isNew = false;
  /** How many commands an external state had been given when this replica first caught up. */
  private caughtUpAt: number | undefined;
  /** The bytes of committed entries that were waiting when the machine's present pause began. */
  private pausedAtBytes: number | undefined;
  /**
   * Set while the voters' state checksums differ and none has a majority. Holds a description, and the number of report
   * intervals that the disagreement has lasted.
   */
  private dispute: { readonly intervals: number; readonly reason: string } | undefined;
  /** Whether this leader has already proposed new cluster settings since it last sent its periodic report. */
  private hasProposed = false;
  private startedAt = 0;
  /**
   * Members that needed a snapshot at a time when this replica's own state was unusable, so that it could not send one.
   * The log is told of these failures when the `report` timer next fires.
   */
  private readonly unsent: NodeId[] = [];

  /**
   * @param quotas - The quotas that this member is configured with. The leader derives the cluster's quotas from all
   *   members' reports.
   */
  constructor(log: OrderedLog<L>, machine: StateMachine<R>, config: ReplicaConfig, quotas: Quotas = NO_QUOTAS) {
    super(log, machine, config);
    this.quotas = { ...quotas };
    this.execution.digests = new Digests();
  }

  /** Whether the leader, on this node or another, has been unable to commit for several seconds (log-L10). */
  get isLeaderStalled(): boolean {
    const { log, leader } = this;
    if (log.role === "leader") return log.isStalled === true;
    return leader !== undefined && this.reports.isStalled(leader);
  }

  /** Whether the machine's work outside the replica has made no progress for several seconds (replica-S30). */
  get isMachineStalled(): boolean {
    return this.progress.isStalled;
  }

  /** Whether this is a new disk that still waits for its first snapshot, so that its machine may hold anything. */
  get hasNoState(): boolean {
    return this.isNew && this.applied === 0;
  }

  /** Whether this member can serve clients now, so that it counts in a readiness check. */
  private get isReady(): boolean {
    return this.hasCaughtUp && this.fault === "" && this.leader !== undefined && this.isMachineReady;
  }

  /**
   * False while an external state hangs, or has not yet executed the commands with which this replica has caught up.
   */
  private get isMachineReady(): boolean {
    const { external } = this.machine;
    if (external === undefined) return true;
    if (this.hasCaughtUp) this.caughtUpAt ??= external.committed;
    return !this.isNew && !this.isMachineStalled && external.position >= (this.caughtUpAt ?? Infinity);
  }

  // Handlers.

  override recover(record: ReplicaRecord<L>): void {
    if (record.type === "discarded") this.execution.stop = record;
    else if (record.type === "committed") this.recoverCommitted(record.index);
    else super.recover(record);
  }

  /**
   * Recovers a commit index. The entries that a stored state contains already are counted and dropped at once, because
   * the log may be as large as that state, and need not fit into memory (replica-S32).
   */
  private recoverCommitted(index: Index): void {
    this.storedCommit.index = index;
    const { log, execution, machine } = this;
    const canSkip = (): boolean => machine.external?.isAhead === true && execution.isIdle;
    // Without a checkpoint, nothing shows that the stored state comes from this log.
    if (this.applied === 0 || !canSkip()) return;
    const { checkpoints } = this.compaction;
    const step = (): number => Math.floor(checkpoints.loggedBytes / SKIPPED_KEEP_BYTES);
    const before = step();
    while (this.applied < index && canSkip()) {
      const entry = log.recoverCommitted?.(this.applied + 1);
      if (entry === undefined) break;
      execution.commit(this.applied + 1, [entry]);
      checkpoints.logged(entry.data.length);
      execution.applyNext();
    }
    // Compaction takes time in proportion to the number of kept entries, so it is not done for each record.
    if (step() > before) log.compact(log.snapshotMeta(this.applied), SKIPPED_KEEP_BYTES, Infinity);
  }

  override onStart(ctx: Ctx<L, R>): void {
    this.startedAt = ctx.now;
    // Only the founders' disks have no tag.
    this.isNew = this.machine.external?.isStored === true && tagOf(ctx.self) !== "" && this.applied === 0;
    super.onStart(ctx);
    const { index } = this.storedCommit;
    if (index > 0) this.tellLog(ctx, { type: "committed", index });
    // Catch up with the leader right away instead of at the first local read, because client-facing servers and health
    // checks wait until the replica has caught up.
    this.reads.catchUp();
    ctx.setTimer("report", 0);
    this.showFault(ctx);
  }

  override onMessage(ctx: Ctx<L, R>, from: NodeId, message: ReplicaMessage<L>): void {
    const { repair, execution } = this;
    if (message.type === "log") return super.onMessage(ctx, from, message);
    if (message.type === "synced" || message.type === "vouch") return this.count(ctx, from, message);
    if (message.type === "syncWanted") return this.quorum.reportTo(message.by);
    if (message.type === "busy") return this.tellLog(ctx, { type: "busy", at: from });
    if (message.type === "vouchRequest") return this.onVouchRequest(ctx, from, message);
    if (message.type === "readAt" && message.incarnation === this.incarnation)
      this.quorum.onReadAt(this.log, message.round);
    if (message.type === "valueRequest") return repair.onRequest(ctx, execution, from, message);
    if (message.type === "valuePart") return repair.onPart(ctx, execution, from, message);
    // If the machine hangs before it has even begun the snapshot, stay silent, so that the receiver turns to another
    // member. The snapshot itself may take any time (replica-S30).
    if (message.type === "pieceRequest" && this.progress.isHung && !this.machine.external!.isTakingSnapshot) return;
    if (message.type === "turn") return this.turns.onMessage(ctx, from, message);
    if (message.type === "readinessCheck") {
      // Answer without waiting for the disk, because the answer promises nothing.
      return ctx.sendEagerly(from, { ...message, type: "readinessReply", isReady: this.isReady });
    }
    if (message.type === "readinessReply" && message.incarnation === this.incarnation)
      return this.readiness.onReply(ctx, from, message);
    if (message.type !== "report") return super.onMessage(ctx, from, message);
    const isFirst = !this.reports.has(from);
    this.reports.add(from, message);
    if (isFirst) this.sendReport(ctx, [from]);
    // Halt if the leader reports a cluster version that this release does not support. This replica may never see the
    // log entry that raised the version. That entry may already be compacted into a snapshot, which this release cannot
    // read.
    const { supported } = this.execution;
    if (from === this.leader && message.version > supported) {
      this.execution.stop = { type: "halted", reason: laterVersionText(message.version, supported) };
    }
    this.limitPromotions();
    this.compare(ctx);
    this.proposeSettings(ctx);
  }

  override onTimer(ctx: Ctx<L, R>, timer: ReplicaVocabulary<L, R>["Timer"]): void {
    if (timer === "storeCommit") return this.storedCommit.onTimer();
    if (timer === "retry") {
      this.repair.repeat(ctx);
      this.readiness.repeat(ctx, this.incarnation);
    }
    if (timer !== "report") return super.onTimer(ctx, timer);
    ctx.setTimer("report", REPORT_MS);
    const { execution } = this;
    this.progress.onInterval(this.machine.external?.progress);
    if (this.turns.isActive) this.turns.announce(ctx, members(this.log.configuration));
    execution.digests?.settle();
    // Replicas can compare checksums only if they were taken at the same index. When no new entries arrive, all
    // replicas stop at the same index, so take a checksum there too.
    if (execution.isIdle) execution.digests?.take(this.applied, this.machine);
    this.reports.age();
    this.limitPromotions();
    this.isNew &&= this.compaction.checkpoints.lastState?.isStored !== true;
    this.reportHealth(ctx);
    this.dispute &&= { ...this.dispute, intervals: this.dispute.intervals + 1 };
    this.compare(ctx);
    this.sendReport(ctx, members(this.log.configuration));
    this.hasProposed = false;
    this.proposeSettings(ctx);
    if (execution.stop?.type === "discarded") this.fetchSnapshot(ctx);
    for (const to of this.unsent.splice(0)) this.tellLog(ctx, { type: "snapshotFailed", to });
  }

  override onRequest(ctx: Ctx<L, R>, id: RequestId, request: ReplicaRequest): void {
    const { type } = request;
    if (type === "refresh") {
      if (this.reports.sources.length === 0) return this.reject(ctx, id, "stale");
      this.discard(ctx, request.reason);
      return ctx.reply(id, { type: "noted" });
    }
    if (type === "readinessCheck")
      return this.readiness.begin(ctx, this.incarnation, id, request, this.isReady, this.config.readinessTicks);
    if (type === "health") {
      this.isSlow = request.slow;
      this.reportHealth(ctx);
      return ctx.replyEagerly(id, { type: "noted" });
    }
    if (type === "busy") {
      this.tellLog(ctx, { type, at: ctx.self });
      // Send without waiting for the disk, because this thread is about to stop listening to it.
      for (const to of members(this.log.configuration))
        if (this.reports.countsQuorums(to)) ctx.sendEagerly(to, { type });
      return ctx.replyEagerly(id, { type: "noted" });
    }
    const isFromClient = type === "execute" || type === "open" || type === "read";
    if (isFromClient && this.fault !== "") return this.reject(ctx, id, "stopped");
    if (type === "execute" && this.holdsBack(ctx, id, request)) return;
    super.onRequest(ctx, id, request);
  }

  override onDurable(ctx: Ctx<L, R>, position: Position): void {
    super.onDurable(ctx, position);
    this.checkView();
    this.quorum.announce(ctx, position);
    this.commitTo(ctx, this.quorum.onDurable(this.log, ctx.self, position));
  }

  override onIdle(ctx: Ctx<L, R>): void {
    this.repairValues(ctx);
    this.checkView();
    const confirmed = this.quorum.takeConfirmed(this.log);
    if (confirmed !== undefined) this.reads.onReadAt(confirmed.round, confirmed.index);
    const { checkpoints } = this.compaction;
    const before = checkpoints.lastState;
    if (this.machine.external?.pausesForSnapshots === true) this.onIdleInTurns(ctx);
    else super.onIdle(ctx);
    if (this.unnotedPosition !== undefined) this.quorum.onWritten(this.log, this.unnotedPosition);
    this.quorum.report(ctx, this.log, this.reports, this.unnotedPosition);
    this.unnotedPosition = undefined;
    // A new checkpoint replaces all records, including the one with the commit index. That index may be ahead of the
    // checkpoint's state, so it has to be persisted again.
    if (checkpoints.lastState !== before) this.storedCommit.index = 0;
    this.storedCommit.onIdle(ctx, this.execution.lastCommitted, this.config.storeCommitMs);
    this.showFault(ctx);
  }

  /**
   * Runs `onIdle` for a machine that pauses for its snapshots, which the members therefore take in turns (replica-S31).
   */
  private onIdleInTurns(ctx: Ctx<L, R>): void {
    const { compaction, turns, machine, log } = this;
    this.reportHealth(ctx);
    compaction.hasTurn = (log.configuration.voters.length === 1 && log.role === "leader") || turns.isOwn(ctx);
    super.onIdle(ctx);
    // A machine that hangs would keep its turn for ever.
    const { isPaused, isTakingSnapshot } = machine.external!;
    const hangs = isTakingSnapshot ? this.progress.isHung : this.isMachineStalled;
    // The turn includes writing the checkpoint, which slows this member's log. Two such members would slow the
    // majority.
    const isWriting = compaction.checkpoints.lastState?.isStored === false && !compaction.wantsTurn;
    const facts = {
      isDue: compaction.wantsTurn && !this.isMachineStalled,
      isPaused: (isPaused || isWriting) && !hangs,
      isBehind: this.execution.next !== undefined,
    };
    if (turns.update(ctx, facts)) turns.announce(ctx, members(log.configuration));
  }

  override output(ctx: Ctx<L, R>, value: LogOutput): void {
    if (value.type === "committed" && value.index === 1 && this.isNew) {
      this.execution.stop ??= { type: "discarded", reason: NEW_DISK };
      ctx.setTimer("report", 0);
    }
    if (value.type === "role") this.quorum.onRole();
    super.output(ctx, value);
    if (value.type !== "role" || value.role !== "leader") return;
    this.limitPromotions();
    // A new leader should propose settings at once. Use a timer, because the log is still in the middle of its step.
    ctx.setTimer("report", 0);
  }

  override record(record: L["Record"]): ReplicaRecord<L> {
    this.storedCommit.isDue = true;
    return super.record(record);
  }

  // Quorums that a follower counts (replica-S36 to replica-S38).

  protected override logContext(ctx: Ctx<L, R>): Context<L> {
    return new LogContext(ctx, this);
  }

  protected override get announced(): Index {
    return this.quorum.announced;
  }

  protected override onWaiting(ctx: Ctx<L, R>, at: NodeId, isCommand: boolean): void {
    super.onWaiting(ctx, at, isCommand);
    const { log } = this;
    // Announce nothing for a mere reader, because all reads have to wait for the announced entries.
    if (!isCommand || log.role !== "leader" || !votes(log.configuration, at)) return;
    if (this.reports.countsQuorums(at)) this.quorum.reportTo(at);
  }

  protected override requestReadIndex(ctx: Ctx<L, R>, leader: NodeId, round: number): void {
    if (this.quorum.request(ctx, this.log, this.reports, this.incarnation, round)) return;
    super.requestReadIndex(ctx, leader, round);
  }

  private onVouchRequest(ctx: Ctx<L, R>, from: NodeId, request: VouchRequest): void {
    const { log, quorum } = this;
    const hasVouched = quorum.vouch(ctx, log, from, request);
    if (log.role !== "leader") return;
    // If the follower depends on a third member, which may be down, it gets the ordinary answer as well.
    if (hasVouched && quorum.isPair(log, ctx.self, from)) this.onWaiting(ctx, from, false);
    else super.onMessage(ctx, from, { type: "readIndex", incarnation: request.incarnation, round: request.round });
  }

  private count(ctx: Ctx<L, R>, from: NodeId, message: Synced | Vouch): void {
    const { log, quorum } = this;
    if (message.type === "vouch" && message.incarnation !== this.incarnation) return;
    this.checkView();
    const index = message.type === "synced" ? quorum.onSynced(log, from, message) : quorum.onVouch(log, from, message);
    this.commitTo(ctx, index);
  }

  private commitTo(ctx: Ctx<L, R>, index: Index): void {
    if (index > this.log.commitIndex) this.tellLog(ctx, { type: "counted", index });
  }

  private checkView(): void {
    if (this.quorum.checkView(this.log)) this.reads.repeat();
  }

  // Lost values (replica-S22).

  /**
   * Delays a command that needs a large value which this member's disk has lost. Returns true if the command was
   * delayed.
   *
   * This ensures that a command enters the log only if some member has the values that it needs. Otherwise every
   * replica could be stuck at that command for ever.
   */
  private holdsBack(ctx: Ctx<L, R>, id: RequestId, request: HeldCommand["request"]): boolean {
    const ref = this.execution.lostValueOf(request.command);
    if (ref === undefined) return false;
    const { lost } = this.machine.values!;
    if (lost.all.get(ref)?.status === "fetching") this.held.push({ id, request, ref });
    else ctx.replyEagerly(id, { type: "valueLost", reason: lost.describe(ref) });
    return true;
  }

  private repairValues(ctx: Ctx<L, R>): void {
    const { execution, held, reports } = this;
    const { values } = execution.machine;
    if (values === undefined) return;
    const others = (): readonly NodeId[] =>
      members(this.log.configuration)
        .filter((member) => member !== ctx.self)
        .toSorted((a, b) => Number(reports.has(b)) - Number(reports.has(a)));
    this.repair.onIdle(
      ctx,
      execution,
      others,
      held.map(({ ref }) => ref),
    );
    if (held.length === 0) return;
    this.held = held.filter(({ ref }) => values.lost.isAwaited(ref));
    for (const { id, request, ref } of held) {
      if (!values.lost.isAwaited(ref)) this.onRequest(ctx, id, request);
    }
  }

  /**
   * Explains why this replica is stuck, if a committed command needs a large value that the disk has lost and no other
   * member has supplied. Otherwise "".
   */
  private get lostValueFault(): string {
    const { awaited, machine, applied } = this.execution;
    const value = awaited === undefined ? undefined : machine.values?.lost.all.get(awaited);
    if (value?.status !== "unavailable") return "";
    return `entry ${applied} needs ${value.label}, which is damaged, and no member that is reachable has a good copy: start the other members, or use quorate recover --omit-damaged`;
  }

  // Reports.

  /**
   * Tells the log whether this node is slow. A follower also counts as slow while it refuses new entries because it has
   * too many left to apply. Its leader then knows that the follower is what holds up commits, and that stepping down
   * would not help (log-L10).
   *
   * A machine that hangs, or whose backlog grows during a snapshot, makes the node slow too. As the leader, it would
   * soon stop all commands (replica-S23), so it hands over before that (replica-S30).
   */
  private reportHealth(ctx: Ctx<L, R>): void {
    const { queuedBytes } = this.execution;
    this.pausedAtBytes = this.machine.external?.isPaused === true ? (this.pausedAtBytes ?? queuedBytes) : undefined;
    const isPilingUp = 4 * (queuedBytes - (this.pausedAtBytes ?? queuedBytes)) > this.config.queuedBytes;
    const slow = this.isSlow || this.isCongested || this.isMachineStalled || isPilingUp;
    if (slow === this.isReportedSlow) return;
    this.isReportedSlow = slow;
    this.tellLog(ctx, { type: "health", slow });
  }

  /**
   * Lets the log promote only learners whose state is usable. A learner may have the whole log although its machine has
   * no state, and would then weaken the majority.
   */
  private limitPromotions(): void {
    if (this.machine.external !== undefined) this.log.limitPromotions?.(this.reports.sources);
  }

  private get ownReport(): Report {
    const { supported, settings, stop, digests } = this.execution;
    const isUsable = stop === undefined && this.isMachineReady;
    return {
      type: "report",
      supported,
      version: settings.version,
      ...this.quotas,
      isUsable,
      isStalled: this.log.isStalled === true,
      digests: isUsable ? [...(digests?.latest ?? [])] : [],
      countsQuorums: this.countsQuorums,
    };
  }

  private sendReport(ctx: Ctx<L, R>, to: readonly NodeId[]): void {
    // Send without waiting for the disk, because a status report depends only on the software version and on committed
    // entries.
    for (const member of to) if (member !== ctx.self) ctx.sendEagerly(member, this.ownReport);
  }

  private proposeSettings(ctx: Ctx<L, R>): void {
    // The present settings are part of the state, so a replica that has lost its state does not know them.
    if (this.log.role !== "leader" || this.hasProposed || this.execution.isLost) return;
    const { settings } = this.execution;
    // After a restart, the commands may still be in the log, and the others' reports on their way.
    const isInformed = this.applied === this.log.lastIndex && ctx.now - this.startedAt >= REPORT_MS;
    const isUnused = isInformed && this.machine.external?.committed === 0;
    const next = this.reports.settings([ctx.self, this.ownReport], this.log.configuration, settings, isUnused);
    this.hasProposed = !areEqual(next, settings);
    // The data with which an external state was founded needs a checkpoint, and that needs an entry. Only Raft writes
    // one by itself, so the leader of an empty log repeats the settings (replica-S29).
    const needsEntry = this.machine.external !== undefined && this.log.lastIndex === 0;
    if (!this.hasProposed && !needsEntry) return;
    this.tellLog(ctx, { type: "propose", data: settingsEntry(next) });
  }

  private compare(ctx: Ctx<L, R>): void {
    const result = this.reports.compare([ctx.self, this.ownReport], this.log.configuration);
    const intervals = this.dispute?.intervals ?? 0;
    this.dispute = undefined;
    if (result.type !== "agreed") {
      const reason = `the state differs from that of ${result.others.join(" and ")}`;
      if (result.type === "disputed") this.dispute = { intervals, reason };
      else this.discard(ctx, `${reason} after entry ${result.index}`);
    }
    this.showFault(ctx);
  }

  private showFault(ctx: Ctx<L, R>): void {
    const { stop } = this.execution;
    let fault = stop?.reason ?? this.lostValueFault;
    if (stop?.type === "discarded") {
      const isAlone = members(this.log.configuration).length === 1;
      fault += isAlone ? "; restore a backup" : "; it is fetched from another member";
    }
    if (stop === undefined && this.dispute && this.dispute.intervals >= DISPUTE_INTERVALS) {
      const remedy = this.machine.external ? "recover from the right member" : "choose with quorate consensus refresh";
      fault = `${this.dispute.reason}, and no majority agrees on one state: start the other members, or ${remedy}`;
    }
    if (fault === this.fault) return;
    this.fault = fault;
    ctx.outputEagerly({ type: "fault", reason: fault, isPermanent: stop?.type === "halted" });
  }

  // Replacing a discarded state with a snapshot (replica-S17).

  private discard(ctx: Ctx<L, R>, reason: string): void {
    if (this.execution.stop !== undefined) return;
    const discarded = Object.freeze({ type: "discarded", reason } as const);
    this.execution.stop = discarded;
    ctx.persist(discarded);
    ctx.note(discarded);
    this.showFault(ctx);
    this.sendReport(ctx, members(this.log.configuration));
    this.fetchSnapshot(ctx);
  }

  private fetchSnapshot(ctx: Ctx<L, R>): void {
    // Hand over the leadership. The service on the leader has extra duties, such as expiring sessions, and cannot
    // perform them without a usable state.
    if (this.log.role === "leader") this.tellLog(ctx, { type: "transfer", to: undefined });
    const { sources } = this.reports;
    if (sources.length === 0 || this.receiver.isReceiving) return;
    const request = { type: "sendSnapshot", to: ctx.self, atLeast: Math.max(this.applied, 1) } as const;
    // Send without waiting for the disk, because this only asks for data.
    ctx.sendEagerly(sources[ctx.choose(sources.length)]!, request);
  }

  /**
   * Receives a chunk of a snapshot. This replica may be fetching the snapshot because it has discarded its state as
   * wrong, or because its disk has lost that state. Its log is intact in that case. If the log already reaches the
   * snapshot's index, the snapshot replaces only the state.
   */
  protected override onPiece(ctx: Ctx<L, R>, from: NodeId, message: PieceMessage): void {
    const { execution } = this;
    if (execution.stop?.type !== "discarded") return super.onPiece(ctx, from, message);
    const received = this.receiver.onPiece(ctx, from, message, Math.max(this.applied - 1, 0), execution);
    if (received === undefined) return;
    const { meta, senderTerm, state } = received;
    this.pending = { origin: undefined, state };
    // The disk keeps the discarded state until the next checkpoint. If the node restarts before then, it fetches
    // another snapshot.
    if (meta.index <= execution.lastCommitted) this.onInstalled(ctx, meta);
    else this.tellLog(ctx, { type: "install", meta, senderTerm });
    this.endTransfer(ctx, from, message);
    if (execution.next !== undefined) ctx.setTimer("apply", 0);
  }

  protected override sendSnapshot(ctx: Ctx<L, R>, to: NodeId, requestedBy?: NodeId): void {
    // A disputed state is not copied, because the copy would then outvote a member that may be right (replica-S16).
    const isTrusted = this.execution.stop === undefined && this.dispute === undefined;
    if (isTrusted && !this.hasNoState) return super.sendSnapshot(ctx, to, requestedBy);
    // Report the failure only if this node's log asked for the snapshot. If another node asked, that node gives up
    // after a timeout.
    if (requestedBy === undefined) this.unsent.push(to);
  }
}
