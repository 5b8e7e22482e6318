/** The history of a value that changes over time, with lookup by time. */

export class Track<T> {
  private readonly times: number[] = [];
  private readonly values: T[] = [];

  /** Records that the value is `value` from `atMs` on. `atMs` must not be earlier than in the previous call. */
  set(atMs: number, value: T): void {
    if (this.times.at(-1) === atMs) {
      this.values[this.values.length - 1] = value;
      return;
    }
    this.times.push(atMs);
    this.values.push(value);
  }

  /** The latest value; `undefined` if there is none. */
  get last(): T | undefined {
    return this.values.at(-1);
  }

  /** The value at a time; `undefined` before the first one. */
  at(ms: number): T | undefined {
    return this.values[firstAfter(this.times, ms) - 1];
  }

  /**
   * Returns the values that held between two times, each with the time at which it was set. The first is the value in
   * force at `fromMs`.
   */
  between(fromMs: number, toMs: number): readonly { readonly atMs: number; readonly value: T }[] {
    const spans: { readonly atMs: number; readonly value: T }[] = [];
    const first = Math.max(0, firstAfter(this.times, fromMs) - 1);
    for (let i = first; i < this.times.length && this.times[i]! <= toMs; i++) {
      spans.push({ atMs: this.times[i]!, value: this.values[i]! });
    }
    return spans;
  }
}

/** The index of the first time after `ms` in an ascending list. */
export function firstAfter(times: readonly number[], ms: number): number {
  let low = 0;
  let high = times.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (times[middle]! <= ms) low = middle + 1;
    else high = middle;
  }
  return low;
}
