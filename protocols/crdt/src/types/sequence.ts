/** The elements of a list, sorted by position. It finds an element's index without visiting the other elements. */

import { type Key } from "../causal/stores.ts";
import { comparePositions, type Position } from "../position.ts";

export interface Placed {
  readonly key: string;
  readonly place: Position;
}

/**
 * Callbacks for each removal and insertion during an update. Each index assumes that the earlier ones have been
 * applied.
 */
interface Steps {
  removed(index: number, key: string): void;
  inserted(index: number, key: string): void;
}

export class Sequence {
  readonly all: Placed[] = [];
  private readonly byKey = new Map<Key, Placed>();

  get length(): number {
    return this.all.length;
  }

  at(index: number): Placed | undefined {
    return this.all[index];
  }

  /** The index of an element that is in the sequence. */
  indexOf(key: Key): number {
    return this.search(this.byKey.get(key)!);
  }

  /**
   * Brings the elements with these keys up to date. An element that has moved is removed and inserted again.
   * @param placeOf - Returns an element's current position, or `undefined` if it no longer exists.
   */
  update(keys: Iterable<Key>, placeOf: (key: Key) => Position | undefined, steps?: Steps): void {
    const arrivals: Placed[] = [];
    for (const key of keys) {
      const [before, place] = [this.byKey.get(key), placeOf(key)];
      if (before?.place === place) continue;
      if (place !== undefined) arrivals.push({ key: key as string, place });
      if (before === undefined) continue;
      const index = this.search(before);
      this.all.splice(index, 1);
      this.byKey.delete(key);
      steps?.removed(index, before.key);
    }
    // In ascending order, the elements of a new list are all appended, so none has to be shifted.
    for (const element of arrivals.toSorted(compare)) {
      const index = this.search(element);
      if (index === this.all.length) this.all.push(element);
      else this.all.splice(index, 0, element);
      this.byKey.set(element.key, element);
      steps?.inserted(index, element.key);
    }
  }

  /** Returns the index of an element, or the index at which it belongs. */
  private search(element: Placed): number {
    let [low, high] = [0, this.all.length];
    if (high > 0 && compare(this.all[high - 1]!, element) < 0) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compare(this.all[middle]!, element) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function compare(a: Placed, b: Placed): number {
  return comparePositions(a.place, b.place) || compareText(a.key, b.key);
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}
