/**
 * Tracks the operations that have been called but have not returned at one position of a history. They are the same for
 * all configurations at that position, so the search keeps one instance and moves it back and forth.
 */

import { ANYTHING, type Event, type Item, type Timeline } from "./timeline.ts";

export class OpenOperations<Op> {
  /** Position in the history. All events before it have been processed. */
  position = 0;
  /** The pending operations that may write. `readers` has those that only read. */
  readonly writers: Set<Item<Op>> = new Set<Item<Op>>();
  readonly readers: Set<Item<Op>> = new Set<Item<Op>>();
  /** For each named state, the number of pending operations that need it. */
  private readonly watching: number[];
  /** For each named state, the number of pending operations that every state accepts except this one. */
  private readonly avoiding: number[];
  /** Number of pending operations that may depend on the state in unknown ways. */
  private watchingAnything = 0;
  private readonly events: readonly Event<Op>[];

  constructor(timeline: Timeline<Op>) {
    this.events = timeline.events;
    this.watching = Array.from({ length: timeline.names }, () => 0);
    this.avoiding = this.watching.slice();
  }

  /** Returns whether some pending operation may require the state to change from the one with this name. */
  mayNeedChange(name: number): boolean {
    return name < 0 || this.watchingAnything > 0 || this.avoiding[name]! > 0;
  }

  /** Whether a pending operation needs the named state. */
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
