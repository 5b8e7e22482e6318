/**
 * Shortens the log of a replica: on the disk by checkpoints (replica-S5), and in memory between them. A checkpoint refers to
 * values in their file, so it is offered only when those are durable (replica-S20). Entries are applied meanwhile.
 */

import type { Context, RequestId } from "@quorate/kernel";

import type { Index } from "../log/entry.ts";
import type { LogVocabulary } from "../log/ordered-log.ts";
import { CheckpointRecords, Checkpoints } from "./checkpoints.ts";
import type { ReplicaConfig } from "./config.ts";
import { LaggingMembers } from "./lagging-members.ts";
import type { ReplicaVocabulary } from "./messages.ts";
import type { Original } from "./outgoing.ts";
import type { StateSource } from "./replicated-state.ts";

/** Interval at which a replica looks whether its values have reached the disk. */
export const VALUES_POLL_MS = 2;

/** Values are costly to send from this many windows of a transfer on. */
const COSTLY_WINDOWS = 32;

type Parts<L extends LogVocabulary, R> = Original<L, R> & { readonly epoch: number };

export class Compaction {
  readonly checkpoints: Checkpoints = new Checkpoints();
  readonly lagging: LaggingMembers = new LaggingMembers();
  private readonly config: ReplicaConfig;
  /** The state of the next checkpoint. */
  private opened: { readonly index: Index; readonly source: StateSource } | undefined;
  /** The requests that it answers. */
  private requests: readonly RequestId[] = [];

  constructor(config: ReplicaConfig) {
    this.config = config;
  }

  /**
   * @param keepAfter - The entries after this one are needed by receivers of snapshots.
   * @param isReceiving - A checkpoint would replace the stored pieces of an incomplete snapshot.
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
    // A virtual log cannot describe a state before its current generation (virtual-log-G7).
    if (isReceiving || execution.stop || (this.opened?.index ?? start) < start) this.abandon();
    // A machine that is slower than its callers never catches up, and its log must be shortened all the same.
    const isBehind =
      execution.machine.isBusy === true && !execution.stop && !execution.isUnfinished;
    const canOpen = execution.isIdle || (isBehind && execution.applied >= start);
    const isPossible = this.opened === undefined && canOpen && !isReceiving;
    if (isPossible && checkpoints.isDue(config.checkpointBytes, execution.machine)) {
      this.requests = [...this.requests, ...checkpoints.begin(execution.machine)];
      // A node that joins has no members yet, and receives its first state from others.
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

  /** Gives up the checkpoint that waits for its values. Another one follows as soon as possible. */
  abandon(): void {
    if (this.opened === undefined) return;
    this.opened.source.close();
    this.opened = undefined;
    this.checkpoints.hasten();
  }

  /** Offers the state and the log after it as a replacement for all persisted records. */
  private offer<L extends LogVocabulary, R>(
    ctx: Context<ReplicaVocabulary<L, R>>,
    { log, execution, epoch }: Parts<L, R>,
    { index, source }: NonNullable<Compaction["opened"]>,
    keepAfter: Index,
  ): void {
    const meta = log.snapshotMeta(index);
    this.opened = undefined;
    const needed = Math.min(keepAfter, this.neededAfter({ log, execution }, ctx.now));
    log.compact(meta, this.config.keepBytes, needed);
    this.checkpoints.offered(source, execution.machine);
    ctx.note({ type: "checkpoint", index });
    ctx.checkpoint(new CheckpointRecords<L>(epoch, source, log.image(meta)));
    this.answer(ctx, index);
  }

  /** The entries after this one spare a member a costly snapshot. */
  private neededAfter<L extends LogVocabulary, R>(
    { log, execution }: Original<L, R>,
    nowMs: number,
  ): Index {
    const bytes = execution.machine.values?.sizes().usedBytes ?? 0;
    const isCostly = bytes >= COSTLY_WINDOWS * this.config.transferBytes;
    return isCostly ? this.lagging.oldestIndex(log.peers, nowMs) : Infinity;
  }

  private answer<L extends LogVocabulary, R>(
    ctx: Context<ReplicaVocabulary<L, R>>,
    index: Index,
  ): void {
    for (const id of this.requests) ctx.reply(id, { type: "checkpointed", index });
    this.requests = [];
  }
}
