/** Aligns two lists, as `diff` does with lines (Hunt and Szymanski, Communications of the ACM 20(5), 1977). */

/** A pair of equal elements, given by their indexes in the first and the second list. */
export type Match = readonly [first: number, second: number];

/**
 * Bounds the running time for repeated values. The n-th occurrence of a value in one list can only match occurrences n
 * − REACH to n + REACH in the other list.
 */
const REACH = 16;

interface Chain {
  readonly match: Match;
  readonly before: Chain | undefined;
}

/**
 * Returns a common subsequence of two lists, as pairs of indexes that ascend in both. It is a longest one, unless some
 * value occurs more than {@link REACH} times.
 */
export function commonSubsequence(first: readonly number[], second: readonly number[]): Match[] {
  const occurrences = new Map<number, { readonly places: number[]; seen: number }>();
  for (const [place, value] of second.entries()) {
    const known = occurrences.get(value);
    if (known === undefined) occurrences.set(value, { places: [place], seen: 0 });
    else known.places.push(place);
  }
  /** For each length, the common subsequence that ends earliest in `second`. */
  const chains: Chain[] = [];
  for (const [at, value] of first.entries()) {
    const known = occurrences.get(value);
    if (known === undefined) continue;
    const rank = known.seen++;
    for (const place of known.places.slice(Math.max(0, rank - REACH), rank + REACH).toReversed()) {
      const length = countBefore(chains, place);
      if (chains[length]?.match[1] === place) continue;
      chains[length] = { match: [at, place], before: chains[length - 1] };
    }
  }
  const matches: Match[] = [];
  for (let chain = chains.at(-1); chain !== undefined; chain = chain.before) {
    matches.push(chain.match);
  }
  return matches.toReversed();
}

/** Returns how many of the candidate subsequences in `chains` end before index `place` of the second list. */
function countBefore(chains: readonly Chain[], place: number): number {
  let [low, high] = [0, chains.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (chains[middle]!.match[1] < place) low = middle + 1;
    else high = middle;
  }
  return low;
}
