/**
 * A replicated state machine on top of any ordered log (Raft, Multi-Paxos or Zab). The log only orders entries. The
 * replica adds batching, forwarding to the leader, exactly-once execution, reads, checkpoints and snapshot transfer.
 * Its rules are replica-S1 to replica-S38 of PROTOCOL.md.
 *
 * A command joins a batch in the `Outbox` (`enqueue`), and the batch goes to the leader (`sendBatches`), which proposes
 * it as one log entry (`propose`). Once the log has committed the entry (`output`), every replica executes it
 * (`apply`), and the node that received the command answers it.
 *
 * The log is embedded as a process of its own (kernel K8). This class mostly routes events between the log and the
 * other classes in this folder. See docs/internals/tours/replica.md for a tour.
 */

import {
  type Context,
  Embedded,
  type Embedding,
  invariant,
  type NodeId,
  type Position,
  type Process,
  type RequestId,
  unreachable,
} from "@quorate/kernel";

import type { Index, SnapshotMeta } from "../log/entry.ts";
import {
  isSnapshot,
  type LogOutput,
  type LogRequest,
  type LogResponse,
  type LogVocabulary,
  type OrderedLog,
  type Rejected,
} from "../log/ordered-log.ts";
import { type BatchId, type Item, itemOf, readBatch } from "./batch.ts";
import { Compaction, VALUES_POLL_MS } from "./compaction.ts";
import { checkedConfig, type ReplicaConfig } from "./config.ts";
import { Execution } from "./execution.ts";
import { type Continuation, type Fence, fenceOf } from "./fence.ts";
import { ProposedBatches } from "./proposed-batches.ts";
import { LeaderRequests, type Requester } from "./leader-requests.ts";
import type {
  LeaderRequest,
  PieceMessage,
  ReadLevel,
  ReplicaMessage,
  ReplicaRecord,
  ReplicaRequest,
  ReplicaVocabulary,
  Seal,
  TransferId,
} from "./messages.ts";
import { Outbox } from "./outbox.ts";
import { beginningOf } from "./outgoing-transfer.ts";
import { Reads } from "./reads.ts";
import type { StateSink } from "./replicated-state.ts";
import { answerer, settleExecuted, settleRestored } from "./settlement.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";
import { SnapshotSender } from "./snapshot-sender.ts";
import type { StateMachine } from "./state-machine.ts";
import { urgentForm } from "./urgent.ts";

type Ctx<L extends LogVocabulary, R> = Context<ReplicaVocabulary<L, R>>;

/**
 * The request id shared by all proposals to the log. One id is enough, because the replica only cares whether any
 * proposal was rejected.
 */
const PROPOSAL: RequestId = 0;

/** @example new Replica(new Raft(raftDefaults({ voters: ["a"] })), machine); */
export class Replica<L extends LogVocabulary, R, M extends StateMachine<R> = StateMachine<R>>
  implements Process<ReplicaVocabulary<L, R>>, Embedding<ReplicaVocabulary<L, R>, L>
{
  readonly log: OrderedLog<L>;
  readonly execution: Execution<R>;

  protected readonly config: ReplicaConfig;
  outbox: Outbox = new Outbox();
  private readonly proposed: ProposedBatches = new ProposedBatches();
  protected readonly reads: Reads = new Reads();
  private readonly leaderRequests: LeaderRequests = new LeaderRequests();
  readonly compaction: Compaction;
  private readonly sender: SnapshotSender = new SnapshotSender();
  readonly receiver: SnapshotReceiver<StateSink<R>>;
  /**
   * Disk position of the `boot` record, which holds the number of this start of the node. Batches are identified by
   * that number. No batch is sent until the record is durable, because after a crash the next start could otherwise use
   * the same number.
   */
  private bootPosition: Position = 0;
  private isBooted = false;
  /** The id of the last request to the log. */
  private requests: RequestId = PROPOSAL;
  /**
   * A snapshot that has been read completely, from disk or from another member, but is not installed yet. It replaces
   * the state only when the log confirms it with a `snapshot` record.
   */
  protected pending: { readonly origin: TransferId | undefined; readonly state: StateSink<R> } | undefined;
  /** During recovery, whether the snapshot that is being read lacks a piece. */
  private lacksPiece = false;
  /** The batch that must precede all others, because the cluster continues from older data (replica-S35). */
  private fence: Fence | undefined;

  constructor(log: OrderedLog<L>, machine: M & StateMachine<R>, config?: ReplicaConfig) {
    this.log = log;
    this.config = checkedConfig(config);
    this.execution = new Execution(machine, this.config.sessions);
    this.compaction = new Compaction(this.config);
    this.receiver = new SnapshotReceiver(this.config.transferBytes);
  }

  get machine(): M {
    return this.execution.machine as M; // The constructor gave `execution` a machine of type `M`.
  }

  /**
   * Index of the last entry that the state machine has applied. While `execution.isUnfinished` is true, it has applied
   * only a part of that entry.
   */
  get applied(): Index {
    return this.execution.applied;
  }

  /** The seal entry that ends the log, once it is applied. */
  get seal(): Seal | undefined {
    return this.execution.seal;
  }

  /** This replica's incarnation, which rises at each start, and when its session is lost (replica-S2). */
  get incarnation(): number {
    return this.outbox.incarnation;
  }

  get leader(): NodeId | undefined {
    return this.log.leader;
  }

  /**
   * Whether the replica has caught up since its start, so that its state is at least as new as before the restart
   * (replica-S25).
   */
  get hasCaughtUp(): boolean {
    return this.reads.hasCaughtUp;
  }

  /**
   * Whether this follower refuses new entries from the leader, because it has too large a backlog of committed entries
   * that it cannot apply yet (replica-S23).
   */
  protected get isCongested(): boolean {
    const { execution, config, log } = this;
    if (execution.queuedBytes <= 2 * config.queuedBytes || log.role === "leader") return false;
    return execution.stop !== undefined || execution.isBlocked;
  }

  /** The fence, as long as the state does not contain it. */
  private get dueFence(): Fence | undefined {
    const { fence } = this;
    return fence && this.execution.lastOf(fence.client, fence.incarnation) === 0 ? fence : undefined;
  }

  /**
   * Tells the replica that its cluster continues from older data. It then serves nobody until the machine has applied
   * its `fenceCommand` (replica-S35). Call this before each start.
   */
  continueAs(continuation: Continuation): void {
    this.fence = fenceOf(this.machine, continuation);
  }

  // Handlers.

  recover(record: ReplicaRecord<L>): void {
    switch (record.type) {
      case "boot":
        this.outbox.incarnation = record.incarnation;
        break;
      case "piece":
        if (record.first) {
          this.pending?.state.discard();
          this.pending = { origin: record.origin, state: this.execution.receive(record.origin === undefined) };
          this.lacksPiece = false;
        }
        if (this.lacksPiece) break;
        invariant(this.pending !== undefined, "the first piece of a snapshot is marked");
        this.pending.state.write(record.data, true);
        break;
      case "lostPiece":
        if (this.pending !== undefined) this.execution.abandon(this.pending.state);
        this.pending = undefined;
        this.lacksPiece = true;
        break;
      case "log":
        this.log.recover?.(record.record);
        if (!isSnapshot(record.record)) break;
        // The log needs only the snapshot's index and term, so it is complete without the state (replica-S28).
        if (this.lacksPiece) return this.execution.lose(record.record.meta.index);
        this.pending?.state.finish();
        this.install(record.record.meta);
        break;
      case "committed":
      case "discarded":
        break;
      default:
        unreachable(record);
    }
  }

  onStart(ctx: Ctx<L, R>): void {
    this.beginIncarnation(ctx, this.incarnation + 1);
    // If snapshot pieces were recovered without a final `snapshot` record, the restart has interrupted their transfer.
    // Resume it if possible.
    const { origin, state } = this.pending ?? {};
    this.pending = undefined;
    if (origin !== undefined && state?.isResumable) this.receiver.begin(ctx, origin, state);
    else state?.discard();
    this.execution.onStart();
    this.log.onStart(this.logContext(ctx));
    ctx.setTimer("retry", this.config.retryMs, this.config.retryMs);
  }

  onMessage(ctx: Ctx<L, R>, from: NodeId, message: ReplicaMessage<L>): void {
    switch (message.type) {
      case "log":
        if (this.isCongested && this.log.urgent?.(message.message) === undefined) return;
        return this.log.onMessage(this.logContext(ctx), from, message.message);
      case "forward": {
        this.onWaiting(ctx, from, true);
        const batch = readBatch(message.batch);
        if (batch && this.execution.knows(batch)) return this.propose(ctx, batch, message.batch);
        return ctx.note({ type: "batchRejected", from });
      }
      case "forwarded": {
        const { incarnation, round, sequence } = message;
        if (this.proposed.hasAll(from, incarnation, sequence, this.execution.lastOf(from, incarnation))) return;
        // Answer without waiting for the disk, because the answer only causes batches to be sent again.
        return ctx.sendEagerly(from, { type: "batchLost", incarnation, round });
      }
      case "batchLost":
        return message.incarnation === this.incarnation ? this.outbox.reportLoss(message.round) : undefined;
      case "report":
      case "readinessCheck":
      case "readinessReply":
      case "turn":
      case "valueRequest":
      case "valuePart":
      case "synced":
      case "syncWanted":
      case "vouchRequest":
      case "vouch":
      case "busy":
        return;
      case "readIndex": {
        const { incarnation, round } = message;
        this.onWaiting(ctx, from, false);
        // Only a leader answers. The sender repeats the request when it has found the leader.
        if (this.log.role === "leader") this.reads.addPeer({ peer: from, incarnation, round });
        return;
      }
      case "readAt":
        // Ignore the answer if the read was requested before this node restarted, because the index may be too low. The
        // transcript `duplicate-read-context` shows this case.
        if (message.incarnation === this.incarnation) this.reads.onReadAt(message.round, message.index);
        return;
      case "leaderRequest": {
        const { incarnation, number, request } = message;
        return this.serve(ctx, request, { type: "peer", node: from, incarnation, number });
      }
      case "leaderResponse":
        return this.leaderRequests.onResponse(ctx, this.incarnation, message);
      case "piece":
        return this.onPiece(ctx, from, message);
      case "sendSnapshot":
        if (!this.sender.accepts(ctx, from, message, this.applied)) return;
        return this.sendSnapshot(ctx, message.to, from);
      default:
        return this.tellLog(ctx, this.sender.onMessage(ctx, from, message));
    }
  }

  onTimer(ctx: Ctx<L, R>, timer: ReplicaVocabulary<L, R>["Timer"]): void {
    if (timer === "values" || timer === "turn") return; // These only exist to trigger the `onIdle` call that follows.
    if (timer === "apply") return this.applyUnlessBlocked(ctx);
    if (timer === "pieces") return this.receiver.onTimeout(ctx);
    if (timer !== "retry") return this.log.onTimer?.(this.logContext(ctx), timer.slice("log:".length));
    this.outbox.checkIfStuck(ctx, this.leader);
    this.reads.repeatIfStuck();
    this.receiver.repeat(ctx);
    for (const request of this.sender.repeat(ctx)) this.tellLog(ctx, request);
    ctx.setTimer("retry", this.config.retryMs, this.config.retryMs);
  }

  onRequest(ctx: Ctx<L, R>, id: RequestId, request: ReplicaRequest): void {
    switch (request.type) {
      case "execute":
      case "open":
        return this.enqueue(ctx, id, itemOf(request), request.timeMs);
      case "read":
        return this.read(ctx, id, request.level);
      case "transfer":
      case "reconfigure":
      case "seal": {
        const { leader } = this;
        if (leader === undefined || leader === ctx.self) {
          return this.serve(ctx, request, { type: "local", id });
        }
        return this.leaderRequests.forward(ctx, this.incarnation, leader, id, request);
      }
      case "refresh":
      case "readinessCheck":
      case "busy":
        return this.reject(ctx, id, "unsupported");
      case "health":
      case "arriving":
        this.tellLog(ctx, request);
        return ctx.replyEagerly(id, { type: "noted" });
      case "waiting":
        this.onWaiting(ctx, request.at, true);
        return ctx.replyEagerly(id, { type: "noted" });
      case "checkpoint": {
        const { checkpoints } = this.compaction;
        if (checkpoints.request(id)) return;
        return ctx.replyEagerly(id, { type: "checkpointRefused", waiting: checkpoints.waiting });
      }
      default:
        unreachable(request);
    }
  }

  onDurable(ctx: Ctx<L, R>, position: Position): void {
    this.isBooted ||= position >= this.bootPosition;
    this.log.onDurable?.(this.logContext(ctx), position);
  }

  onUnreachable(ctx: Ctx<L, R>, peer: NodeId): void {
    this.log.onUnreachable?.(this.logContext(ctx), peer);
  }

  onIdle(ctx: Ctx<L, R>): void {
    this.outbox.close(ctx.self);
    this.proposeFence(ctx);
    if (this.isBooted && this.dueFence === undefined) {
      this.sendBatches(ctx);
      this.startReads(ctx);
    }
    this.log.onIdle?.(this.logContext(ctx));
    this.reads.onCommitIndex(ctx, this.log.commitIndex);
    const { execution, sender } = this;
    if (execution.checkValues() && !execution.isUnfinished && !execution.isLost) this.serveReads(ctx);
    for (const request of sender.follow(ctx, this)) this.tellLog(ctx, request);
    this.compaction.onIdle(ctx, this, sender.oldestIndex, this.receiver.isReceiving);
  }

  urgent(message: ReplicaMessage<L>): ReplicaMessage<L> | undefined {
    return urgentForm(message, this.log);
  }

  /**
   * Starts a session with a new incarnation. No command is sent until the incarnation is on disk, so that a restart
   * cannot use the same incarnation for other commands (replica-S2).
   */
  private beginIncarnation(ctx: Ctx<L, R>, incarnation: number): void {
    this.outbox.incarnation = incarnation;
    this.isBooted = false;
    this.bootPosition = ctx.persist({ type: "boot", incarnation });
  }

  // Requests of this node's users.

  private enqueue(ctx: Ctx<L, R>, id: RequestId, item: Item | undefined, timeMs: number): void {
    if (item === undefined) return ctx.replyEagerly(id, { type: "sessionLost" });
    if (!this.execution.allows(item)) return this.reject(ctx, id, "unsupported");
    const refusal = this.seal ? "sealed" : this.outbox.refusalOf(item.command, this.config);
    if (refusal !== undefined) return this.reject(ctx, id, refusal);
    if (this.outbox.add(id, item, timeMs, this.config.batchBytes)) this.outbox.close(ctx.self);
  }

  private read(ctx: Ctx<L, R>, id: RequestId, level: ReadLevel): void {
    const { reads, execution } = this;
    const isLocal = level === "local" || level === "stale";
    if (isLocal && reads.hasCaughtUp && !execution.isUnfinished) {
      return ctx.replyEagerly(id, { type: "readable", index: this.applied });
    }
    // Stale reads are exempt from the limit on waiting reads. When the quorum is lost, other reads pile up and may
    // reach that limit. A backup of the last surviving member needs a stale read, and must still work then.
    if (level === "stale") return reads.addAt(id, reads.hasCaughtUp ? 0 : execution.lastCommitted);
    if (reads.size >= this.config.waitingReads) return this.reject(ctx, id, "overloaded");
    reads.add(id, level);
  }

  private serveReads(ctx: Ctx<L, R>): void {
    const { applied: index, hasCaughtUp } = this;
    const ready = this.reads.takeReadable(index);
    if (this.hasCaughtUp !== hasCaughtUp) ctx.outputEagerly({ type: "caughtUp", index });
    for (const id of ready) ctx.replyEagerly(id, { type: "readable", index });
  }

  protected reject(ctx: Ctx<L, R>, id: RequestId, reason: Rejected["reason"]): void {
    ctx.replyEagerly(id, { type: "rejected", reason, leader: this.leader, definite: true });
  }

  /** Sends batches to the leader, or proposes them if this node leads. */
  private sendBatches(ctx: Ctx<L, R>): void {
    const { leader, incarnation } = this;
    if (leader === undefined) return;
    for (;;) {
      const batch = this.outbox.nextToSend(this.config.windowBytes);
      if (batch === undefined) return;
      const { sequence, data } = batch;
      if (leader === ctx.self) this.propose(ctx, { client: ctx.self, incarnation, sequence }, data);
      // Forward without waiting for the disk, because a batch does not depend on anything that this node has written.
      else ctx.sendEagerly(leader, { type: "forward", batch: data });
    }
  }

  private proposeFence(ctx: Ctx<L, R>): void {
    const fence = this.dueFence;
    if (fence !== undefined && this.log.role === "leader") this.propose(ctx, fence, fence.data);
  }

  private propose(ctx: Ctx<L, R>, batch: BatchId, data: Uint8Array): void {
    // Apply backpressure while the state machine has a large backlog. The leader drops the batch, and the node that
    // sent it will send it again (replica-S23).
    if (this.machine.isBusy && this.execution.queuedBytes > this.config.queuedBytes) return;
    const executed = this.execution.lastOf(batch.client, batch.incarnation);
    if (this.proposed.admits(batch, executed)) this.askLog(ctx, PROPOSAL, { type: "propose", data });
  }

  /** Requests one read index for all reads that arrived in this turn of the event loop (replica-S4). */
  private startReads(ctx: Ctx<L, R>): void {
    const { leader } = this;
    if (leader === undefined || !this.reads.wantsRound(leader === ctx.self)) return;
    if (leader !== ctx.self) return this.requestReadIndex(ctx, leader, this.reads.beginRound());
    for (const level of ["lease", "linearizable"] as const) {
      if (!this.reads.isWaiting(level)) continue;
      const request = ++this.requests;
      this.reads.begin(request, level, this.announced);
      this.askLog(ctx, request, { type: "read", level });
    }
  }

  protected requestReadIndex(ctx: Ctx<L, R>, leader: NodeId, round: number): void {
    ctx.sendEagerly(leader, { type: "readIndex", incarnation: this.incarnation, round });
  }

  /** The last entry that a follower may have committed before this leader. Here, no follower does that. */
  protected get announced(): Index {
    return 0;
  }

  /** Called when another member has passed on a command or a read, and waits for the entries that answer it. */
  protected onWaiting(ctx: Ctx<L, R>, at: NodeId, _isCommand: boolean): void {
    this.tellLog(ctx, { type: "waiting", at });
  }

  /** Passes a leader-only request to this node's log, which rejects it if this node does not lead. */
  private serve(ctx: Ctx<L, R>, request: LeaderRequest, requester: Requester): void {
    if (requester.type === "peer" && this.leaderRequests.isFull) return;
    // A member that is added may not know of the fence, so the fence has to be in the log before that member is.
    this.proposeFence(ctx);
    const id = ++this.requests;
    this.leaderRequests.wait(id, requester);
    this.askLog(ctx, id, request);
  }

  // The interface to the embedded log.

  protected logContext(ctx: Ctx<L, R>): Context<L> {
    return new Embedded<ReplicaVocabulary<L, R>, L>(ctx, this);
  }

  private askLog(ctx: Ctx<L, R>, id: RequestId, request: LogRequest): void {
    this.log.onRequest?.(this.logContext(ctx), id, request);
  }

  /** Sends the log a request, and ignores the response. */
  protected tellLog(ctx: Ctx<L, R>, request: LogRequest | undefined): void {
    const { lagging } = this.compaction;
    if (request?.type === "snapshotSent" && (this.machine.values ?? this.machine.external) !== undefined)
      lagging.onProgress(request.to, request.index, ctx.now);
    if (request !== undefined) this.askLog(ctx, ++this.requests, request);
  }

  output(ctx: Ctx<L, R>, value: LogOutput): void {
    switch (value.type) {
      case "committed":
        this.execution.commit(value.index, value.entries);
        return this.applyUnlessBlocked(ctx);
      case "role":
        this.outbox.rewind();
        this.proposed.clear();
        this.reads.repeat();
        this.leaderRequests.abandon(ctx, value.leader);
        if (value.role !== "leader") this.sender.delegation.clear();
        return ctx.outputEagerly(value);
      case "configuration":
        return ctx.outputEagerly(value);
      case "snapshotWanted":
        return this.sender.mustSend(ctx, value) ? this.sendSnapshot(ctx, value.to) : undefined;
      case "installed":
        return this.onInstalled(ctx, value.meta);
      default:
        unreachable(value);
    }
  }

  reply(ctx: Ctx<L, R>, id: RequestId, response: LogResponse): void {
    if (response.type === "readable") return this.reads.onReadable(ctx, id, response.index);
    // A rejected batch stays in the outbox, and is sent again after a timeout or to the next leader.
    if (id === PROPOSAL) return response.type === "rejected" ? this.proposed.clear() : undefined;
    if (!this.leaderRequests.settle(ctx, id, response)) this.reads.onRejected(id);
  }

  message(message: L["Message"]): ReplicaMessage<L> {
    return { type: "log", message };
  }

  timer(timer: L["Timer"]): `log:${L["Timer"]}` {
    return `log:${timer}`;
  }

  record(record: L["Record"]): ReplicaRecord<L> {
    return { type: "log", record };
  }

  note(note: L["Note"]): ReplicaVocabulary<L, R>["Note"] {
    return { type: "log", note };
  }

  checkpoint(): void {
    invariant(false, "a log offers no checkpoints of its own");
  }

  // Execution.

  private applyUnlessBlocked(ctx: Ctx<L, R>): void {
    if (this.execution.isBlocked) ctx.setTimer("apply", VALUES_POLL_MS);
    else this.apply(ctx);
  }

  /** Applies committed entries, in steps of limited size so that heartbeats are not delayed. */
  private apply(ctx: Ctx<L, R>): void {
    const { execution } = this;
    const [before, wasUnfinished] = [this.applied, execution.isUnfinished];
    const answer = answerer(ctx, this.outbox);
    let budget = this.config.applyBytes;
    for (let entry = execution.next; entry && budget > 0; entry = execution.next) {
      budget -= entry.data.length + 1;
      if (!execution.isUnfinished) this.compaction.checkpoints.logged(entry.data.length);
      const wasOpen = this.seal === undefined;
      const executed = execution.applyNext(answer);
      if (executed !== undefined) settleExecuted(ctx, this.outbox, executed);
      if (wasOpen) this.endIfSealed(ctx);
      if (execution.isUnfinished) {
        if (this.outbox.bytes > 0) execution.lookAhead(this.config.applyBytes, answer);
        return ctx.setTimer("apply", 0);
      }
    }
    if (!execution.checkValues() || (this.applied === before && !wasUnfinished)) return;
    if (execution.next !== undefined) ctx.setTimer("apply", 0);
    ctx.outputEagerly({ type: "applied", index: this.applied });
  }

  /** Rejects all waiting commands once the log has ended (replica-S8). */
  private endIfSealed(ctx: Ctx<L, R>): void {
    const { seal } = this;
    if (seal === undefined) return;
    for (const id of this.outbox.clear(ctx.self)) this.reject(ctx, id, "sealed");
    ctx.outputEagerly({ type: "sealed", ...seal });
  }

  // Snapshots.

  protected sendSnapshot(ctx: Ctx<L, R>, to: NodeId, requestedBy?: NodeId): void {
    this.sender.begin(ctx, this.incarnation, to, requestedBy, beginningOf(this));
  }

  protected onPiece(ctx: Ctx<L, R>, from: NodeId, message: PieceMessage): void {
    const { commitIndex } = this.log;
    const received = this.receiver.onPiece(ctx, from, message, commitIndex, this.execution);
    if (received === undefined) return;
    const { meta, senderTerm, state } = received;
    this.pending = { origin: undefined, state };
    this.tellLog(ctx, { type: "install", meta, senderTerm });
    this.endTransfer(ctx, from, message);
  }

  protected endTransfer(ctx: Ctx<L, R>, from: NodeId, { incarnation, stream }: PieceMessage): void {
    // If `pending` is still set, the log has rejected the snapshot as unnecessary, so release it.
    this.pending?.state.discard();
    this.pending = undefined;
    ctx.send(from, { type: "transferEnded", incarnation, stream, index: this.log.commitIndex });
  }

  protected onInstalled(ctx: Ctx<L, R>, meta: SnapshotMeta): void {
    this.install(meta);
    // Write the next checkpoint early. Until then, the installed snapshot takes up space on disk twice.
    this.compaction.abandon();
    this.compaction.checkpoints.force();
    this.renewSessionIfLost(ctx);
    settleRestored(ctx, this.outbox, this.execution);
    this.endIfSealed(ctx);
    ctx.note({ type: "restored", index: this.applied });
    ctx.outputEagerly({ type: "restored", index: this.applied });
  }

  /**
   * Begins a new incarnation if an installed snapshot disagrees with this node on which of its batches were executed,
   * as one from another history does. Otherwise every further batch would be skipped as early or as repeated
   * (replica-S2).
   */
  private renewSessionIfLost(ctx: Ctx<L, R>): void {
    const { outbox, execution, incarnation } = this;
    const recorded = execution.incarnationOf(ctx.self);
    if (recorded <= incarnation && outbox.canContinueAfter(execution.lastOf(ctx.self, incarnation))) return;
    for (const id of outbox.clear(ctx.self)) ctx.replyEagerly(id, { type: "sessionLost" });
    // The leader's answers to these requests would name the old incarnation, and be ignored.
    this.leaderRequests.abandon(ctx, this.leader);
    this.outbox = new Outbox();
    this.beginIncarnation(ctx, Math.max(incarnation, recorded) + 1);
  }

  private install({ index }: SnapshotMeta): void {
    const { pending } = this;
    invariant(pending !== undefined, "the pieces of a snapshot precede its record");
    this.pending = undefined;
    this.execution.install(index, pending.state);
  }
}
