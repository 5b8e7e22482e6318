/**
 * Tracks which operations are pending (called but not yet returned) at one position of a history. This depends only on
 * the position, so the search keeps one instance and moves it back and forth.
 */

import { ANYTHING, type Event, type Item, type Timeline } from "./timeline.ts";

export class OpenOperations<Op> {
  /** Position in the history. All events before it have been processed. */
  position = 0;
  /** The pending operations that may write. `readers` has those that only read. */
  readonly writers: Set<Item<Op>> = new Set<Item<Op>>();
  readonly readers: Set<Item<Op>> = new Set<Item<Op>>();
  /**
   * Counts the pending operations that are possible in only one state. There is one count per state, indexed by the id
   * of the state's name.
   */
  private readonly watching: number[];
  /**
   * Counts the pending operations that are possible in every state but one. There is one count per excluded state,
   * indexed by the id of the state's name.
   */
  private readonly avoiding: number[];
  /** Number of pending operations for which the model does not say in which states they are possible. */
  private watchingAnything = 0;
  private readonly events: readonly Event<Op>[];

  constructor(timeline: Timeline<Op>) {
    this.events = timeline.events;
    this.watching = Array.from({ length: timeline.names }, () => 0);
    this.avoiding = this.watching.slice();
  }

  /** Returns whether the state with this name might reject one of the pending operations. */
  mayNeedChange(name: number): boolean {
    return name < 0 || this.watchingAnything > 0 || this.avoiding[name]! > 0;
  }

  /** Returns whether one of the pending operations might require exactly the state with this name. */
  isWatched(name: number): boolean {
    return name < 0 || this.watching[name]! > 0;
  }

  moveTo(position: number): void {
    while (this.position < position) {
      const { type, item } = this.events[this.position++]!;
      this.count(item, type === "call" ? 1 : -1);
    }
    while (this.position > position) {
      const { type, item } = this.events[--this.position]!;
      this.count(item, type === "call" ? -1 : 1);
    }
  }

  private count(item: Item<Op>, change: 1 | -1): void {
    const { effect } = item;
    if (change === -1) this.among(item).delete(item);
    else if (!item.unknown) this.among(item).add(item);
    if (effect.needs >= 0) this.watching[effect.needs]! += change;
    else if (effect.needs === ANYTHING) this.watchingAnything += change;
    else if (effect.avoids >= 0) this.avoiding[effect.avoids]! += change;
  }

  private among(item: Item<Op>): Set<Item<Op>> {
    return item.effect.readOnly ? this.readers : this.writers;
  }
}
