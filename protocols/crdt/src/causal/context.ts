/**
 * A causal context is the set of dots that a replica has observed (Almeida, Shoker and Baquero, _Delta state replicated
 * data types_, 2018, §7). For each actor it stores the counter up to which all dots were observed, plus ranges of later
 * dots, called the dot cloud. Adjacent ranges are merged, so a context without gaps is just a version vector, whatever
 * order the dots arrived in.
 */

import { counterOf, indexOf, type PackedDot } from "./dots.ts";

/**
 * Inclusive ranges of counters in one flat array: from, to, from, to … They are ascending, with a gap between any two.
 */
type Ranges = number[];

/** A set of dots, as mutable plain data. It identifies each actor by the index that the replica has assigned to it. */
export class CausalContext {
  /**
   * For each actor's index, the dots 1 … `vector[index]` were observed. The array may be shorter than the number of
   * actors.
   */
  readonly vector: number[] = [];
  /** The dot cloud: for each actor that has any, the ranges of dots observed after a gap. */
  readonly cloud: Map<number, Ranges> = new Map();

  has(dot: PackedDot): boolean {
    return this.hasCounter(indexOf(dot), counterOf(dot));
  }

  hasCounter(index: number, counter: number): boolean {
    if (counter <= this.upTo(index)) return true;
    const ranges = this.cloud.get(index);
    return ranges !== undefined && counter <= endOfRangeAt(ranges, counter);
  }

  /** The counter up to which all dots of an actor were observed. */
  upTo(index: number): number {
    return this.vector[index] ?? 0;
  }

  /** The highest observed counter of an actor. */
  highest(index: number): number {
    return this.cloud.get(index)?.at(-1) ?? this.upTo(index);
  }

  /** Returns the lowest counter observed for an actor, or 0 if none was observed. */
  lowest(index: number): number {
    return this.upTo(index) > 0 ? 1 : (this.cloud.get(index)?.[0] ?? 0);
  }

  /** Number of ranges in the dot cloud. Each one follows a gap of unobserved dots. */
  get gaps(): number {
    let gaps = 0;
    for (const ranges of this.cloud.values()) gaps += ranges.length / 2;
    return gaps;
  }

  /** Number of dots. */
  get size(): number {
    let size = 0;
    for (const upTo of this.vector) size += upTo;
    for (const ranges of this.cloud.values()) {
      for (let i = 0; i < ranges.length; i += 2) size += ranges[i + 1]! - ranges[i]! + 1;
    }
    return size;
  }

  add(dot: PackedDot): void {
    const counter = counterOf(dot);
    this.addRange(indexOf(dot), counter, counter);
  }

  /** Adds the dots `from` … `to` of an actor. */
  addRange(index: number, from: number, to: number): void {
    const upTo = this.upTo(index);
    if (to <= upTo) return;
    if (from > upTo + 1) return this.addToCloud(index, from, to);
    while (this.vector.length <= index) this.vector.push(0);
    this.vector[index] = to;
    const ranges = this.cloud.get(index);
    if (ranges === undefined) return;
    let absorbed = 0;
    while (absorbed < ranges.length && ranges[absorbed]! <= this.vector[index] + 1) {
      this.vector[index] = Math.max(this.vector[index], ranges[absorbed + 1]!);
      absorbed += 2;
    }
    if (absorbed === ranges.length) this.cloud.delete(index);
    else ranges.splice(0, absorbed);
  }

  private addToCloud(index: number, from: number, to: number): void {
    const ranges = this.cloud.get(index);
    if (ranges === undefined) {
      this.cloud.set(index, [from, to]);
      return;
    }
    const last = ranges.length - 1;
    if (from > ranges[last]!) {
      if (from === ranges[last]! + 1) ranges[last] = to;
      else ranges.push(from, to);
      return;
    }
    let start = afterRangeAt(ranges, from);
    if (start > 0 && ranges[start - 1]! >= from - 1) start -= 2;
    let end = start;
    while (end < ranges.length && ranges[end]! <= to + 1) end += 2;
    const low = start < end ? Math.min(from, ranges[start]!) : from;
    const high = start < end ? Math.max(to, ranges[end - 1]!) : to;
    ranges.splice(start, end - start, low, high);
  }

  merge(other: CausalContext): void {
    for (const index of other.indexes()) {
      other.eachRange(index, (from, to) => this.addRange(index, from, to));
    }
  }

  /** Returns the dots of this context that are not in `other`. */
  minus(other: CausalContext): CausalContext {
    const rest = new CausalContext();
    for (const index of this.indexes()) {
      const holes: Ranges = [];
      other.eachRange(index, (from, to) => holes.push(from, to));
      let at = 0;
      this.eachRange(index, (from, to) => {
        let next = from;
        for (; at < holes.length && holes[at]! <= to; at += 2) {
          if (holes[at]! > next) rest.addRange(index, next, holes[at]! - 1);
          next = Math.max(next, holes[at + 1]! + 1);
          // This range of `other` extends past our current range. Do not advance `at`, because it may also overlap our
          // next range.
          if (next > to) return;
        }
        rest.addRange(index, next, to);
      });
    }
    return rest;
  }

  includes(other: CausalContext): boolean {
    let outside = 0;
    for (const index of other.indexes()) {
      other.eachRange(index, (from, to) => {
        if (!this.includesRange(index, from, to)) outside += 1;
      });
      if (outside > 0) return false;
    }
    return true;
  }

  /** Returns the indexes of the actors that have observed dots, in ascending order. */
  indexes(): readonly number[] {
    const indexes = [...this.cloud.keys()].filter((index) => this.upTo(index) === 0);
    for (let index = 0; index < this.vector.length; index++) {
      if (this.vector[index]! > 0) indexes.push(index);
    }
    return indexes.toSorted((a, b) => a - b);
  }

  /** Visits the observed dots of an actor, as ranges in order. */
  eachRange(index: number, visit: (from: number, to: number) => void): void {
    if (this.upTo(index) > 0) visit(1, this.upTo(index));
    const ranges = this.cloud.get(index) ?? [];
    for (let i = 0; i < ranges.length; i += 2) visit(ranges[i]!, ranges[i + 1]!);
  }

  private includesRange(index: number, from: number, to: number): boolean {
    if (to <= this.upTo(index)) return true;
    const rest = Math.max(from, this.upTo(index) + 1);
    return to <= endOfRangeAt(this.cloud.get(index) ?? [], rest);
  }
}

/** The end of the last range that begins at or before `counter`; 0 if there is none. */
function endOfRangeAt(ranges: Ranges, counter: number): number {
  const after = afterRangeAt(ranges, counter);
  return after === 0 ? 0 : ranges[after - 1]!;
}

/** The position in `ranges` that follows the last range that begins at or before `counter`; 0 if there is none. */
function afterRangeAt(ranges: Ranges, counter: number): number {
  let low = 0;
  let high = ranges.length / 2;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (ranges[2 * middle]! <= counter) low = middle + 1;
    else high = middle;
  }
  return 2 * low;
}
