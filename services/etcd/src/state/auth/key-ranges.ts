/** A set of keys as sorted ranges that neither overlap nor touch. */

import { type Binary, NO_END } from "../../wire/binary.ts";

/**
 * A range as etcd's requests give it. An empty `rangeEnd` means the single key, and `NO_END` means all keys from `key`
 * on.
 */
export interface KeyRange {
  readonly key: Binary;
  readonly rangeEnd: Binary;
}

/** The half-open range of keys from `start` to `end`. It is unbounded if `end` is undefined. */
export interface Span {
  readonly start: Binary;
  readonly end: Binary | undefined;
}

export class KeyRanges {
  private readonly starts: Binary[] = [];
  /** The exclusive end of each range. The last entry is `undefined` if that range is unbounded. */
  private readonly ends: (Binary | undefined)[] = [];

  constructor(ranges: readonly KeyRange[]) {
    for (const range of ranges.toSorted((a, b) => (a.key < b.key ? -1 : 1))) {
      const end = endOf(range);
      const last = this.ends.length - 1;
      if (last >= 0 && isAtMost(range.key, this.ends[last])) {
        if (!isAtMost(end, this.ends[last])) this.ends[last] = end;
        continue;
      }
      this.starts.push(range.key);
      this.ends.push(end);
    }
  }

  /** Whether all keys of a range are in the set. */
  covers(range: KeyRange): boolean {
    const { key } = range;
    let low = 0;
    let high = this.starts.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.starts[middle]! <= key) low = middle + 1;
      else high = middle;
    }
    if (low === 0) return false;
    const end = this.ends[low - 1];
    return (end === undefined || key < end) && isAtMost(endOf(range), end);
  }

  /** The parts of a span that are in the set, in order. */
  within(span: Span): readonly Span[] {
    return this.starts.flatMap((own, at) => {
      const start = own > span.start ? own : span.start;
      const end = isAtMost(span.end, this.ends[at]) ? span.end : this.ends[at];
      return isAtMost(end, start) ? [] : [{ start, end }];
    });
  }
}

function endOf({ key, rangeEnd }: KeyRange): Binary | undefined {
  // A range of one key ends at the lowest string that is greater than the key.
  if (rangeEnd === "") return `${key}\0`;
  return rangeEnd === NO_END ? undefined : rangeEnd;
}

/** Whether `a <= b` for two range ends, where `undefined` means unbounded. */
function isAtMost(a: Binary | undefined, b: Binary | undefined): boolean {
  return b === undefined || (a !== undefined && a <= b);
}
