/**
 * Decides when the refreshes that are due may call the `load` hook. Two aims conflict here. Few calls should run at once,
 * because they share the application's connection pool with its own queries. But calls that hang must not hold up the
 * others.
 *
 * So a call occupies a slot only for a short time. If it takes longer, its document counts as _slow_ until a refresh is
 * quick again, and slow documents have slots of their own.
 */

import type { Clock } from "@quorate/service";

/** Begins a refresh and calls `end` when it is over. Returns false instead if the document needs none now. */
type Refresh = (name: string, end: () => void) => boolean;

interface Lane {
  /** The documents that wait for a slot, oldest first. */
  readonly due: Set<string>;
  /** Number of free slots. */
  free: number;
}

const QUICK_SLOTS = 64;
const SLOW_SLOTS = 16;
/** A call gives up its slot after this long, although it goes on. */
const SLOT_MS = 500;

export class Refreshes {
  private readonly clock: Clock;
  private readonly refresh: Refresh;
  private readonly quick: Lane = { due: new Set(), free: QUICK_SLOTS };
  private readonly slow: Lane = { due: new Set(), free: SLOW_SLOTS };
  private readonly slowNames = new Set<string>();

  constructor(clock: Clock, refresh: Refresh) {
    this.clock = clock;
    this.refresh = refresh;
  }

  /** Refreshes a document as soon as a slot is free. */
  add(name: string): void {
    const lane = this.slowNames.has(name) ? this.slow : this.quick;
    lane.due.add(name);
    this.startCalls(lane);
  }

  /** Forgets a document that is no longer in use. */
  forget(name: string): void {
    this.slowNames.delete(name);
  }

  /** Drops the refreshes that have not begun. */
  close(): void {
    this.quick.due.clear();
    this.slow.due.clear();
  }

  private startCalls(lane: Lane): void {
    for (const name of lane.due) {
      if (lane.free === 0) return;
      lane.due.delete(name);
      this.start(name, lane);
    }
  }

  private start(name: string, lane: Lane): void {
    let hasSlot = true;
    const release = (isSlow: boolean): void => {
      if (!hasSlot) return;
      hasSlot = false;
      cancel();
      if (isSlow) this.slowNames.add(name);
      else this.slowNames.delete(name);
      lane.free++;
      this.startCalls(lane);
    };
    const cancel = this.clock.after(SLOT_MS, () => release(true));
    lane.free--;
    if (this.refresh(name, () => release(false))) return;
    cancel();
    lane.free++;
  }
}
