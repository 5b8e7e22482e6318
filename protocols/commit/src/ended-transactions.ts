/**
 * A participant's memory of transactions that have ended. It is needed because a duplicate `prepare` may arrive after
 * any delay (K3) and must not prepare the transaction again (commit-P4), and because other participants may ask for the
 * outcome.
 *
 * A record is removed when the coordinator restarts, or raises its _floor_ above the transaction's sequence number. The
 * floor is the sequence number below which all of the coordinator's transactions have ended.
 */

import type { NodeId } from "@quorate/kernel";

import type { TxId } from "./outcome.ts";
import type { Fate, Record } from "./messages.ts";
import { parseTxId, type TxName } from "./tx-id.ts";

/** The transactions of one coordinator. */
interface CoordinatorHistory {
  /**
   * The highest incarnation that this node has seen from the coordinator. Records from earlier incarnations are
   * removed.
   */
  readonly incarnation: number;
  /** All transactions of this incarnation with a lower sequence number have ended, and their records are removed. */
  floor: number;
  readonly fates: Map<TxId, Fate>;
}

export class EndedTransactions {
  private readonly histories: Map<NodeId, CoordinatorHistory> = new Map();

  /** How a transaction ended here: "forgotten" if its record has been removed, and undefined if it has not ended. */
  fateOf(tx: TxId): Fate | "forgotten" | undefined {
    const { coordinator, incarnation, sequence } = parseTxId(tx)!;
    const history = this.histories.get(coordinator);
    if (history === undefined || history.incarnation < incarnation) return undefined;
    if (history.incarnation > incarnation || sequence < history.floor) return "forgotten";
    return history.fates.get(tx);
  }

  add(tx: TxId, fate: Fate): void {
    this.historyOf(parseTxId(tx)!)?.fates.set(tx, fate);
  }

  /**
   * Forgets old transactions of the coordinator that began `tx`: those with a sequence number below `floor`, and all
   * from before its last restart.
   */
  raiseFloor(tx: TxId, floor: number): void {
    const history = this.historyOf(parseTxId(tx)!);
    if (history === undefined || floor <= history.floor) return;
    history.floor = floor;
    for (const ended of history.fates.keys()) {
      if (parseTxId(ended)!.sequence < floor) history.fates.delete(ended);
    }
  }

  /**
   * Returns the low-water mark (floor) of the coordinator that began `tx`, or 0 if none is known. All transactions from
   * the same incarnation as `tx` with a lower sequence number have ended.
   */
  floorOf(tx: TxId): number {
    const { coordinator, incarnation } = parseTxId(tx)!;
    const history = this.histories.get(coordinator);
    return history?.incarnation === incarnation ? history.floor : 0;
  }

  recover({ coordinator, incarnation, floor }: Extract<Record, { readonly type: "memory" }>): void {
    this.histories.set(coordinator, { incarnation, floor, fates: new Map() });
  }

  image(): readonly Record[] {
    const histories = [...this.histories].map(([coordinator, { incarnation, floor }]): Record => {
      return { type: "memory", coordinator, incarnation, floor };
    });
    const ended = [...this.entries()].map(([tx, fate]): Record => ({ type: "ended", tx, fate }));
    return [...histories, ...ended];
  }

  private *entries(): Iterable<readonly [TxId, Fate]> {
    for (const { fates } of this.histories.values()) yield* fates;
  }

  /**
   * Returns what this node remembers about a coordinator's transactions. A higher `incarnation` than before means that
   * the coordinator has restarted, so the old data is discarded. For a lower `incarnation`, the result is undefined.
   */
  private historyOf({ coordinator, incarnation }: TxName): CoordinatorHistory | undefined {
    const known = this.histories.get(coordinator);
    if (known !== undefined && known.incarnation >= incarnation) {
      return known.incarnation === incarnation ? known : undefined;
    }
    const history = { incarnation, floor: 0, fates: new Map<TxId, Fate>() };
    this.histories.set(coordinator, history);
    return history;
  }
}
