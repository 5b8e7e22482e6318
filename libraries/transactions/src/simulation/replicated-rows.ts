/**
 * The storage of a model database: a primary and its standby. A write is on the primary's disk at once, and reaches the
 * standby later. Replication is synchronous, so the write is acknowledged and becomes visible only then. As in
 * PostgreSQL, a restart also makes it visible. A failover loses the writes that the standby lacks.
 */

import type { TxId } from "@quorate/commit";
import { Future, type Reply } from "@quorate/commit/ledger";

import { LOST, type World } from "./world.ts";

/** A prepared branch, or the marker row of one that has ended. */
export interface Row {
  readonly state: "prepared" | "follows" | "decides" | "refused";
  readonly atMs: number;
}

interface Write {
  /** The rows that this write sets. An undefined value removes the row. */
  readonly rows: ReadonlyMap<TxId, Row | undefined>;
  readonly acknowledged: Future<void>;
  readonly onReplicated: (() => void) | undefined;
  isVisible: boolean;
}

export class ReplicatedRows {
  /** The standby receives no writes until this simulated time. */
  stalledUntilMs = 0;
  private readonly world: World;
  private readonly standby = new Map<TxId, Row>();
  /** The writes that the standby lacks, in order. */
  private writes: Write[] = [];
  private isShipping = false;

  constructor(world: World) {
    this.world = world;
  }

  get isReplicated(): boolean {
    return this.writes.length === 0;
  }

  /** The row as a query reads it. */
  visible(tx: TxId): Row | undefined {
    return (this.writes.findLast(({ rows, isVisible }) => isVisible && rows.has(tx))?.rows ?? this.standby).get(tx);
  }

  /**
   * Returns a row as a new write would see it. That includes earlier writes that queries cannot see yet, because the
   * new write would wait for them.
   */
  latest(tx: TxId): Row | undefined {
    return (this.writes.findLast(({ rows }) => rows.has(tx))?.rows ?? this.standby).get(tx);
  }

  /** The names of the visible rows that match. */
  select(matches: (row: Row) => boolean): readonly TxId[] {
    const names = new Set<TxId>();
    for (const [tx, row] of this.standby) if (matches(row)) names.add(tx);
    for (const { rows } of this.writes.filter(({ isVisible }) => isVisible)) {
      for (const [tx, row] of rows) {
        if (row !== undefined && matches(row)) names.add(tx);
        else names.delete(tx);
      }
    }
    return [...names];
  }

  /** Sets or removes rows atomically. */
  write(txs: readonly TxId[], state: Row["state"] | undefined, onReplicated?: () => void): Reply<void> {
    const rows = new Map(txs.map((tx) => [tx, state && { state, atMs: this.world.timeMs }]));
    const acknowledged = new Future<void>();
    const isVisible = state === "prepared";
    this.writes.push({ rows, acknowledged, onReplicated, isVisible });
    if (!this.isShipping) this.ship();
    return acknowledged;
  }

  restart(): void {
    for (const write of this.writes) {
      write.isVisible = true;
      write.acknowledged.reject(LOST);
    }
  }

  failOver(): void {
    this.restart();
    this.replicate(this.world.random.below(this.writes.length + 1));
    if (!this.isReplicated) this.world.run.mark("fail-over");
    this.writes = [];
    this.stalledUntilMs = 0;
  }

  private ship(): void {
    const { run, random } = this.world;
    this.isShipping = true;
    run.after(run.now < this.stalledUntilMs ? 100 : 1 + random.below(10), () => {
      if (this.world.hasFaults && run.now < this.stalledUntilMs) return this.ship();
      this.isShipping = false;
      this.replicate(this.writes.length);
    });
  }

  private replicate(count: number): void {
    for (const { rows, acknowledged, onReplicated } of this.writes.splice(0, count)) {
      for (const [tx, row] of rows) {
        if (row === undefined) this.standby.delete(tx);
        else this.standby.set(tx, row);
      }
      onReplicated?.();
      acknowledged.resolve();
    }
  }
}
