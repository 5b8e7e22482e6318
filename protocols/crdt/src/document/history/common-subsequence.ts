/** Aligns two lists, as `diff` does with lines (Hunt and Szymanski, Communications of the ACM 20(5), 1977). */

/** An index into each of two lists. */
export type Match = readonly [first: number, second: number];

/** The n-th occurrence of a value is matched only with occurrences this close to the n-th. That bounds the time. */
const REACH = 16;

interface Chain {
  readonly match: Match;
  readonly before: Chain | undefined;
}

/** Places of equal values, ascending in both lists. No alignment has more, unless a value is frequent. */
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

/** Number of chains that end before `place`. */
function countBefore(chains: readonly Chain[], place: number): number {
  let [low, high] = [0, chains.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (chains[middle]!.match[1] < place) low = middle + 1;
    else high = middle;
  }
  return low;
}
