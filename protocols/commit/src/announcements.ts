/** Keeps each outcome that this node has decided until every participant has acknowledged it. */

import type { NodeId } from "@quorate/kernel";

import type { Outcome, TxId } from "./outcome.ts";
import type { Record } from "./messages.ts";

export interface Announcement {
  readonly outcome: Outcome;
  /** Participants that have not acknowledged. */
  readonly waiting: Set<NodeId>;
}

export class Announcements {
  private readonly all: Map<TxId, Announcement> = new Map();

  get size(): number {
    return this.all.size;
  }

  get(tx: TxId): Announcement | undefined {
    return this.all.get(tx);
  }

  keys(): Iterable<TxId> {
    return this.all.keys();
  }

  add(tx: TxId, outcome: Outcome, participants: Iterable<NodeId>): void {
    this.all.set(tx, { outcome, waiting: new Set(participants) });
  }

  delete(tx: TxId): void {
    this.all.delete(tx);
  }

  /** Records a participant's acknowledgement. Returns whether it was the last one missing. */
  acknowledge(tx: TxId, participant: NodeId): boolean {
    const waiting = this.all.get(tx)?.waiting;
    if (waiting === undefined || !waiting.delete(participant) || waiting.size > 0) return false;
    this.all.delete(tx);
    return true;
  }

  /** Whether a participant has yet to acknowledge at least `count` outcomes. */
  awaits(participant: NodeId, count: number): boolean {
    return (
      this.size >= count && [...this.all.values()].filter(({ waiting }) => waiting.has(participant)).length >= count
    );
  }

  /** Returns the records for a checkpoint. They list only the participants that have not acknowledged yet. */
  image(): readonly Record[] {
    return [...this.all].map(([tx, { outcome, waiting }]) => {
      return { type: "decided", tx, outcome, participants: [...waiting] };
    });
  }
}
