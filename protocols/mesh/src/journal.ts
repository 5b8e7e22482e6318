/**
 * Persists a replica as a log of records, and recovers it.
 *
 * A process writes under a new actor name after each start (mesh-R1), so it cannot reuse a dot even if the disk has
 * lost records. A lost tail or a restored backup just gives a replica that lags behind. Changes are therefore sent
 * without waiting for the disk. Only the confirmations that a change is stored have to wait.
 */

import { batches, bytesOf, type Change } from "./change.ts";
import type { CausalReplica } from "./causal-replica.ts";
import { bytesOfRows, pieceOf } from "./table.ts";
import type { Ctx, MeshConfig, MeshRecord } from "./vocabulary.ts";

type PruningRecord = Extract<MeshRecord, { type: "pruningState" }>;

export class Journal {
  private readonly config: MeshConfig;
  /** The estimated size of the log in bytes. */
  private bytes = 0;
  private pruning: PruningRecord | undefined = undefined;

  constructor(config: MeshConfig) {
    this.config = config;
  }

  recover(record: MeshRecord, replica: CausalReplica): void {
    this.bytes += recordBytes(record);
    if (record.type === "changes") replica.receive(record.changes);
    if (record.type === "prune") replica.prune(record.generation);
    if (record.type === "state") replica.store.unstage();
    if (record.type === "rows") replica.stage(record.rows);
    if (record.type !== "merge") return;
    if (record.isJoin) replica.join(record.header);
    else replica.restore(record.header);
    replica.receive(record.changes);
  }

  append(ctx: Ctx, record: MeshRecord): void {
    if (!this.config.isDurable) return;
    if (record.type === "pruningState") this.pruning = Object.freeze(record);
    this.bytes += recordBytes(record);
    ctx.persist(record);
  }

  appendChanges(ctx: Ctx, changes: readonly Change[]): void {
    if (!this.config.isDurable) return;
    for (const batch of batches(changes, this.config.bufferBytes >> 2)) {
      this.append(ctx, { type: "changes", changes: batch });
    }
  }

  /**
   * Replaces the log with a checkpoint once the log is much larger than the state. This waits while another member's
   * state is being received, because the checkpoint would drop the pieces that have been logged so far.
   */
  compact(ctx: Ctx, replica: CausalReplica): void {
    if (replica.store.isStaging) return;
    if (this.bytes < this.config.bufferBytes + 2 * replica.store.bytes) return;
    this.bytes = replica.store.bytes;
    ctx.checkpoint([...this.recordsOf(replica), ...(this.pruning ? [this.pruning] : [])]);
  }

  private *recordsOf(replica: CausalReplica): Generator<MeshRecord> {
    const { rows, ...header } = replica.snapshot();
    yield { type: "state" };
    for (let offset = 0; offset < rows.length;) {
      const piece = pieceOf(rows, offset, this.config.bufferBytes >> 2);
      yield { type: "rows", rows: piece };
      offset += piece.length;
    }
    yield { type: "merge", header, isJoin: false, changes: [] };
  }
}

function recordBytes(record: MeshRecord): number {
  if (record.type === "rows") return bytesOfRows(record.rows);
  if (record.type !== "changes") return 200;
  return record.changes.reduce((sum, write) => sum + bytesOf(write), 0);
}
