/**
 * A filter collects changes until its client polls for them. After a reorganisation, a log filter first returns the
 * replaced blocks' logs marked as removed, and then the new ones.
 */

import { randomBytes } from "node:crypto";

import type { HeadChange } from "../chain/chain.ts";
import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import { hashOf } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { type LogRange, logsOf } from "./log-filter.ts";
import { refused } from "./errors.ts";
import { FilterBudget } from "./filter-budget.ts";
import { formatTransaction } from "./format.ts";

export type FilterKind =
  | { readonly type: "blocks" }
  | { readonly type: "transactions"; readonly isFull: boolean }
  | ({ readonly type: "logs" } & LogRange);

interface Open {
  readonly kind: FilterKind;
  readonly release: () => void;
  changes: unknown[];
  polledMs: number;
}

/** A filter that is not polled for this long is removed. */
const IDLE_MS = 300_000;
/** Maximum number of changes that one filter may hold between two polls. */
const CHANGES = 100_000;
/** Maximum number of changes that all filters together may hold. */
const ALL_CHANGES = 1_000_000;

export class Filters {
  /** The open filters by id, ordered from least to most recently polled. */
  private readonly open = new Map<string, Open>();
  private readonly budget = new FilterBudget();
  private readonly release: readonly (() => void)[];

  constructor({ chain, pool }: ExecutionClient) {
    this.release = [
      chain.onHead((change) => this.onHead(change)),
      pool.onAdded((tx) => {
        const hashes = [hashOf(tx)];
        let full: readonly unknown[] | undefined;
        this.push("transactions", (kind) => {
          return kind.type === "transactions" && kind.isFull ? (full ??= [formatTransaction(tx)]) : hashes;
        });
      }),
    ];
  }

  /**
   * Creates a filter.
   * @param client - The client's IP address, whose budget is charged.
   * @returns the filter's id.
   */
  add(kind: FilterKind, client: string = ""): string {
    this.removeIdle();
    const release = this.budget.take(client, kind.type === "logs" ? kind.filter : undefined);
    const id = `0x${randomBytes(16).toString("hex").replace(/^0+/, "") || "0"}`;
    this.open.set(id, { kind, release, changes: [], polledMs: performance.now() });
    return id;
  }

  /**
   * Returns the changes since the filter was last polled.
   * @throws RpcError for an unknown filter.
   */
  take(id: unknown): readonly unknown[] {
    const filter = this.get(id);
    const { changes } = filter;
    filter.changes = [];
    filter.polledMs = performance.now();
    this.open.delete(id as string);
    this.open.set(id as string, filter);
    return changes;
  }

  kindOf(id: unknown): FilterKind {
    return this.get(id).kind;
  }

  remove(id: unknown): boolean {
    if (typeof id !== "string") return false;
    this.open.get(id)?.release();
    return this.open.delete(id);
  }

  close(): void {
    for (const release of this.release) release();
  }

  private get(id: unknown): Open {
    const filter = typeof id === "string" ? this.open.get(id) : undefined;
    if (filter === undefined) throw refused("filter not found");
    return filter;
  }

  private onHead(change: HeadChange): void {
    this.removeIdle();
    this.push("blocks", () => change.added.map(({ hash }) => hash));
    this.push("logs", (kind) => (kind.type === "logs" ? changedLogs(change, kind) : []));
  }

  private push(type: FilterKind["type"], changesFor: (kind: FilterKind) => readonly unknown[]): void {
    let total = 0;
    // Start with the most recently polled filters, so that they are the ones kept if the total limit is reached.
    for (const [id, filter] of [...this.open].toReversed()) {
      if (filter.kind.type === type && total <= ALL_CHANGES) {
        for (const each of changesFor(filter.kind)) filter.changes.push(each);
      }
      total += filter.changes.length;
      // Remove a filter that overflows. Dropping only some changes would give its client an incomplete list without
      // warning.
      if (total > ALL_CHANGES || filter.changes.length > CHANGES) this.remove(id);
    }
  }

  private removeIdle(): void {
    const limitMs = performance.now() - IDLE_MS;
    for (const [id, { polledMs }] of this.open) if (polledMs < limitMs) this.remove(id);
  }
}

/**
 * Returns the logs that a filter should report when the chain's head changes: first those of the removed blocks, newest
 * first, and then those of the added blocks. The filter's `from` and `to` apply only if they are block numbers. A tag
 * such as `latest` moves with the chain, and so excludes nothing.
 */
export function changedLogs(change: HeadChange, { filter, from, to }: LogRange): readonly unknown[] {
  const isWithin = (block: ExecutedBlock): boolean =>
    (typeof from !== "number" || numberOf(block) >= from) && (typeof to !== "number" || numberOf(block) <= to);
  return [
    ...change.removed.filter(isWithin).flatMap((block) => logsOf(block, filter, true).toReversed()),
    ...change.added.filter(isWithin).flatMap((block) => logsOf(block, filter)),
  ];
}
