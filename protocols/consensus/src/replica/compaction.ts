/**
 * Compacts a replica's log: on disk by writing checkpoints (replica-S5), and in memory between checkpoints.
 *
 * A checkpoint only refers to large values, which live in their own file. So it is offered to the driver only once
 * those values are durable (replica-S20). The replica keeps applying entries while it waits.
 */

import type { Context, RequestId } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { LogVocabulary } from "../log/ordered-log.ts";
import { CheckpointRecords, Checkpoints } from "./checkpoints.ts";
import type { ReplicaConfig } from "./config.ts";
import type { Execution } from "./execution.ts";
import { LaggingMembers } from "./lagging-members.ts";
import type { ReplicaVocabulary } from "./messages.ts";
import type { SnapshotOrigin } from "./outgoing-transfer.ts";
import type { StateSource } from "./replicated-state.ts";

/** How often a replica checks whether its large values have reached the disk. */
export const VALUES_POLL_MS = 2;

/**
 * A snapshot counts as costly to send if its large values, or its external state, add up to at least this multiple of
 * `transferBytes`. The leader then keeps more of its log, so that lagging members can catch up without a snapshot.
 */
const COSTLY_WINDOWS = 32;

type Parts<L extends LogVocabulary, R> = SnapshotOrigin<L, R> & { readonly incarnation: number };

export class Compaction {
  readonly checkpoints: Checkpoints = new Checkpoints();
  readonly lagging: LaggingMembers = new LaggingMembers();
  /** Whether it is this member's turn to pause for a checkpoint (replica-S31). */
  hasTurn = true;
  /** Whether a checkpoint is due, but waits for {@link hasTurn}. */
  wantsTurn = false;
  private readonly config: ReplicaConfig;
  /**
   * The snapshot that will become the next checkpoint. It waits here until the large values that it refers to are on
   * disk.
   */
  private opened: { readonly index: Index; readonly source: StateSource } | undefined;
  /** The `checkpoint` requests that the next checkpoint will answer. */
  private requests: readonly RequestId[] = [];

  constructor(config: ReplicaConfig) {
    this.config = config;
  }

  /**
   * Starts, offers or abandons a checkpoint as needed, and shortens the in-memory log.
   * @param keepAfter - Members that are receiving a snapshot need the entries after this index.
   * @param isReceiving - Whether a snapshot is arriving. No checkpoint is taken then, because it would replace the
   *   stored pieces.
   */
  onIdle<L extends LogVocabulary, R>(
    ctx: Context<ReplicaVocabulary<L, R>>,
    parts: Parts<L, R>,
    keepAfter: Index,
    isReceiving: boolean,
  ): void {
    const { checkpoints, config } = this;
    const { log, execution } = parts;
    const start = log.start ?? 0;
    // Abandon the checkpoint if a snapshot is arriving, or if execution has stopped. Also abandon it if the log has
    // switched to another engine since the checkpoint began, because the log can no longer describe a state from before
    // the switch (virtual-log-G7).
    if (isReceiving || execution.stop || (this.opened?.index ?? start) < start) this.abandon();
    // Take checkpoints even while the state machine has a backlog. A machine that is slower than its clients never
    // becomes idle, but the log must still be compacted.
    const isBehind = execution.machine.isBusy === true && !execution.stop && !execution.isUnfinished;
    const canOpen = execution.isIdle || (isBehind && execution.applied >= start);
    const isPossible = this.opened === undefined && canOpen && !isReceiving;
    if (this.isTimeFor(execution, isPossible)) {
      this.requests = [...this.requests, ...checkpoints.begin(execution.machine)];
      // A joining node has nothing to checkpoint. It knows no members yet, and gets its initial state from the others.
      if (execution.applied === 0 && log.configuration.voters.length === 0) this.answer(ctx, 0);
      else this.opened = { index: execution.applied, source: execution.snapshot("stored") };
    }
    if (this.opened?.source.sync() === false) return ctx.setTimer("values", VALUES_POLL_MS);
    if (this.opened !== undefined) this.offer(ctx, parts, this.opened, keepAfter);
    if (execution.applied < start) return;
    const kept = checkpoints.shortenTo(log.configuration, config);
    if (kept === undefined) return;
    const needed = Math.min(keepAfter, this.neededAfter(parts, ctx.now));
    log.compact(log.snapshotMeta(execution.applied), kept, needed);
  }

  /** Decides whether to begin a checkpoint, and notes if one only waits for its turn. */
  private isTimeFor<R>({ machine, applied, stop }: Execution<R>, isPossible: boolean): boolean {
    const { checkpoints, config } = this;
    const wanted = this.wantsTurn;
    // Keep the place in the queue through a short backlog, during which no checkpoint can begin.
    this.wantsTurn = wanted && !isPossible && stop === undefined;
    // Before the first entry or snapshot, an external state may belong to another cluster (replica-S29).
    if (!isPossible || (applied === 0 && machine.external !== undefined)) return false;
    if (!checkpoints.isDue(config.checkpointBytes, machine)) return false;
    this.wantsTurn = !this.hasTurn && !checkpoints.isOverdue(config.checkpointBytes, machine);
    return !this.wantsTurn;
  }

  /**
   * Cancels a checkpoint that is still waiting for its large values to reach the disk. A new one starts as soon as
   * possible.
   */
  abandon(): void {
    if (this.opened === undefined) return;
    this.opened.source.close();
    this.opened = undefined;
    this.checkpoints.force();
  }

  /**
   * Hands the driver a checkpoint, which consists of the state and the log entries after it. The checkpoint replaces
   * all records persisted so far.
   */
  private offer<L extends LogVocabulary, R>(
    ctx: Context<ReplicaVocabulary<L, R>>,
    { log, execution, incarnation }: Parts<L, R>,
    { index, source }: NonNullable<Compaction["opened"]>,
    keepAfter: Index,
  ): void {
    const meta = log.snapshotMeta(index);
    this.opened = undefined;
    if (this.requests.length > 0 && execution.machine.external !== undefined) {
      // The application may have asked so that it can delete the code for old commands, which a new member must then
      // never replay. Only the entries that are still on their way to the present members stay (replica-S34).
      log.compact(meta, 0, Math.min(keepAfter, this.lagging.oldestIndex(log.peers, ctx.now)));
    } else {
      log.compact(meta, this.config.keepBytes, Math.min(keepAfter, this.neededAfter({ log, execution }, ctx.now)));
    }
    this.checkpoints.offered(source, execution.machine);
    ctx.note({ type: "checkpoint", index });
    ctx.checkpoint(new CheckpointRecords<L>(incarnation, source, log.image(meta)));
    this.answer(ctx, index);
  }

  /**
   * Returns the index after which entries should be kept, so that no lagging member needs a costly snapshot. `Infinity`
   * if snapshots are cheap.
   */
  private neededAfter<L extends LogVocabulary, R>({ log, execution }: SnapshotOrigin<L, R>, nowMs: number): Index {
    const { values, external } = execution.machine;
    const bytes = values?.sizes().usedBytes ?? external?.snapshotBytes ?? 0;
    const isCostly = bytes >= COSTLY_WINDOWS * this.config.transferBytes;
    return isCostly ? this.lagging.oldestIndex(log.peers, nowMs) : Infinity;
  }

  private answer<L extends LogVocabulary, R>(ctx: Context<ReplicaVocabulary<L, R>>, index: Index): void {
    for (const id of this.requests) ctx.reply(id, { type: "checkpointed", index });
    this.requests = [];
  }
}
