/** A binary heap of events, ordered by time, then by the order of scheduling. */

export interface Due {
  readonly time: number;
  readonly order: number;
  /** The item's index in the heap, or a negative number if it is not in the heap. */
  at: number;
}

/** The value of {@link Due.at} for an item that is not in any queue. */
export const OUT = -1;

export class Heap<T extends Due> {
  readonly items: T[] = [];

  get size(): number {
    return this.items.length;
  }

  peek(): T | undefined {
    return this.items[0];
  }

  push(item: T): void {
    this.items.push(item);
    this.rise(item, this.items.length - 1);
  }

  /** Removes an item from the heap. */
  remove(item: T): void {
    const { items } = this;
    const { at } = item;
    const last = items.pop()!;
    item.at = OUT;
    if (last === item) return;
    if (isBefore(last, item)) this.rise(last, at);
    else this.sink(last, at);
  }

  private rise(item: T, at: number): void {
    const { items } = this;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = items[parent]!;
      if (!isBefore(item, above)) break;
      items[at] = above;
      above.at = at;
      at = parent;
    }
    items[at] = item;
    item.at = at;
  }

  private sink(item: T, at: number): void {
    const { items } = this;
    const { length } = items;
    for (;;) {
      let child = 2 * at + 1;
      if (child >= length) break;
      if (child + 1 < length && isBefore(items[child + 1]!, items[child]!)) child++;
      const below = items[child]!;
      if (!isBefore(below, item)) break;
      items[at] = below;
      below.at = at;
      at = child;
    }
    items[at] = item;
    item.at = at;
  }
}

export function isBefore(a: Due, b: Due): boolean {
  return a.time < b.time || (a.time === b.time && a.order < b.order);
}
