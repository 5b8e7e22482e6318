/** Ranges of keys, sorted so that a binary search finds whether one of them overlaps another range. */

import { type Binary, endOf } from "../wire/binary.ts";

interface Range {
  readonly key: Binary;
  /** The end of the range, or "" for a single key. */
  readonly rangeEnd?: Binary;
}

/** A string that sorts after every key, since the characters of keys are bytes. */
const LAST = "\u0100";

export class RangeIndex {
  /** The first keys of the ranges, in ascending order. */
  private readonly starts: Binary[] = [];
  /** For each index of `starts`, the highest end of all ranges up to that index. */
  private readonly ends: Binary[] = [];

  constructor(ranges: readonly Range[]) {
    let highest = "";
    for (const { key, rangeEnd = "" } of ranges.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
      const end = limitOf(key, rangeEnd);
      if (end > highest) highest = end;
      this.starts.push(key);
      this.ends.push(highest);
    }
  }

  overlaps(key: Binary, rangeEnd: Binary = ""): boolean {
    const end = limitOf(key, rangeEnd);
    let [low, high] = [0, this.starts.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.starts[middle]! < end) low = middle + 1;
      else high = middle;
    }
    return low > 0 && this.ends[low - 1]! > key;
  }
}

/** The first key after a range. */
function limitOf(key: Binary, rangeEnd: Binary): Binary {
  return rangeEnd === "" ? `${key}\0` : (endOf(rangeEnd) ?? LAST);
}
