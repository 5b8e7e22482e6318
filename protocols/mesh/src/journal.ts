/**
 * Persists a replica as a log of records, and recovers it.
 *
 * A process writes under a new actor name after each start (mesh-R1), so it cannot reuse a dot even if the disk has
 * lost records. A lost tail or a restored backup just gives a replica that lags behind. Changes are therefore sent
 * without waiting for the disk. Only the confirmations that a change is stored have to wait.
 */

import { batches, bytesOf, type Change, type Entry } from "./change.ts";
import type { Replica, Snapshot } from "./replica.ts";
import type { Ctx, MeshConfig, MeshRecord } from "./vocabulary.ts";

type ProgressRecord = Extract<MeshRecord, { type: "progress" }>;

export class Journal {
  private readonly config: MeshConfig;
  /** The estimated size of the log in bytes. */
  private bytes = 0;
  private progress: ProgressRecord | undefined = undefined;
  /**
   * During recovery, a state record and the entries read for it so far. It is restored only when complete, because a
   * crash may have lost the remaining entries.
   */
  private partial: (Snapshot & { readonly count: number; entries: Entry[] }) | undefined =
    undefined;

  constructor(config: MeshConfig) {
    this.config = config;
  }

  recover(record: MeshRecord, replica: Replica): void {
    this.bytes += recordBytes(record);
    if (record.type === "changes") replica.receive(record.changes);
    if (record.type === "prune") replica.prune(record.generation);
    if (record.type === "state") this.partial = { ...record, entries: [] };
    if (record.type === "entries")
      for (const entry of record.entries) this.partial!.entries.push(entry);
    if (this.partial === undefined || this.partial.entries.length < this.partial.count) return;
    replica.restore(this.partial);
    this.partial = undefined;
  }

  append(ctx: Ctx, record: MeshRecord): void {
    if (!this.config.isDurable) return;
    if (record.type === "progress") this.progress = Object.freeze(record);
    this.bytes += recordBytes(record);
    ctx.persist(record);
  }

  appendChanges(ctx: Ctx, changes: readonly Change[]): void {
    if (!this.config.isDurable) return;
    for (const batch of batches(changes, this.config.bufferBytes >> 2)) {
      this.append(ctx, { type: "changes", changes: batch });
    }
  }

  appendState(ctx: Ctx, replica: Replica): void {
    if (!this.config.isDurable) return;
    for (const record of this.recordsOf(replica)) this.append(ctx, record);
  }

  /** Replaces the records by a checkpoint if they are much longer than the state. */
  shorten(ctx: Ctx, replica: Replica): void {
    if (this.bytes < this.config.bufferBytes + 2 * replica.store.bytes) return;
    this.bytes = replica.store.bytes;
    ctx.checkpoint([...this.recordsOf(replica), ...(this.progress ? [this.progress] : [])]);
  }

  private *recordsOf(replica: Replica): Generator<MeshRecord> {
    const { entries, ...rest } = replica.snapshot();
    yield { type: "state", count: entries.length, ...rest };
    for (const batch of batches(entries, this.config.bufferBytes >> 2)) {
      yield { type: "entries", entries: batch };
    }
  }
}

function recordBytes(record: MeshRecord): number {
  if (record.type !== "changes" && record.type !== "entries") return 200;
  const writes = record.type === "changes" ? record.changes : record.entries;
  return writes.reduce((sum, write) => sum + bytesOf(write), 0);
}
