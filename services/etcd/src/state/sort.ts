/** A stable merge sort that pauses regularly, since sorting a million keys takes seconds. */

/** Long work pauses after it has examined or changed this many keys. */
export const STEP_KEYS = 1000;

/**
 * Sorts a copy of `items`, and yields between steps.
 * @param mustPause - For an order whose comparisons are expensive. It is called before each comparison, and the sort
 *   pauses if it returns true.
 */
export function* sortInSteps<T>(
  items: readonly T[],
  order: (a: T, b: T) => number,
  mustPause?: (a: T, b: T) => boolean,
): Generator<undefined, T[]> {
  let runs: T[][] = [];
  const runLength = mustPause === undefined ? STEP_KEYS : 1;
  for (let at = 0; at < items.length; at += runLength) {
    if (at > 0 && at % STEP_KEYS === 0) yield;
    runs.push(items.slice(at, at + runLength).toSorted(order));
  }
  while (runs.length > 1) {
    const merged: T[][] = [];
    for (let at = 0; at < runs.length; at += 2) {
      const other = runs[at + 1];
      merged.push(other === undefined ? runs[at]! : yield* merge(runs[at]!, other, order, mustPause));
    }
    runs = merged;
  }
  return runs[0] ?? [];
}

function* merge<T>(
  a: T[],
  b: T[],
  order: (a: T, b: T) => number,
  mustPause?: (a: T, b: T) => boolean,
): Generator<undefined, T[]> {
  const all: T[] = [];
  let [i, j] = [0, 0];
  while (i < a.length && j < b.length) {
    if (mustPause?.(a[i]!, b[j]!) === true) yield;
    all.push(order(b[j]!, a[i]!) < 0 ? b[j++]! : a[i++]!);
    // Pause only after 16 times `STEP_KEYS` comparisons, because comparing keys is much cheaper than changing them.
    if (all.length % (16 * STEP_KEYS) === 0) yield;
  }
  return all.concat(a.slice(i), b.slice(j));
}
