/** A store in memory, for chains that need not outlive the process. */

import { LOG_KEYS } from "./log-index.ts";
import type { Change, KeyRange, Store } from "./store.ts";

/** A page of keys is split in two when it reaches this size, so that an insertion never moves many keys. */
const PAGE = 512;

export class MemoryStore implements Store {
  private readonly values = new Map<string, Uint8Array>();
  /**
   * The keys of the index of logs in ascending order, as in the leaves of a B-tree. No page is empty, unless it is the
   * only one. Other keys are rarely listed, and keeping them in order too would make each block a quarter more
   * expensive.
   */
  private readonly pages: string[][] = [[]];

  get(key: string): Promise<Uint8Array | undefined> {
    return Promise.resolve(this.values.get(key));
  }

  keys({ gte, lt, limit }: KeyRange): Promise<readonly string[]> {
    if (!gte.startsWith(LOG_KEYS) || !lt.startsWith(LOG_KEYS)) {
      const found = [...this.values.keys()].filter((key) => key >= gte && key < lt);
      return Promise.resolve(found.toSorted().slice(0, limit));
    }
    let [page, at] = this.placeOf(gte);
    const keys = this.pages[page]!.slice(at, at + limit);
    while (keys.length < limit && ++page < this.pages.length)
      keys.push(...this.pages[page]!.slice(0, limit - keys.length));
    return Promise.resolve(keys.filter((key) => key < lt));
  }

  write(changes: readonly Change[]): Promise<void> {
    for (const [key, value] of changes) {
      if (key.startsWith(LOG_KEYS) && this.values.has(key) !== (value !== undefined)) this.toggle(key);
      if (value === undefined) this.values.delete(key);
      else this.values.set(key, value);
    }
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Adds a key to its page, or removes it if it is there. */
  private toggle(key: string): void {
    const [page, at] = this.placeOf(key);
    const keys = this.pages[page]!;
    if (keys[at] === key) keys.splice(at, 1);
    else keys.splice(at, 0, key);
    if (keys.length >= PAGE) this.pages.splice(page + 1, 0, keys.splice(PAGE / 2));
    if (keys.length === 0 && this.pages.length > 1) this.pages.splice(page, 1);
  }

  /** Returns the page and the position in it at which a key is, or would be inserted. */
  private placeOf(key: string): [page: number, at: number] {
    const page = firstIndex(this.pages.length - 1, (i) => this.pages[i]!.at(-1)! >= key);
    const keys = this.pages[page]!;
    return [page, firstIndex(keys.length, (i) => keys[i]! >= key)];
  }
}

/** Finds by binary search the first index below `count` that passes the test, or else returns `count`. */
function firstIndex(count: number, passes: (index: number) => boolean): number {
  let [low, high] = [0, count];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (passes(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
