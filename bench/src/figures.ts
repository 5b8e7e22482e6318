/** Turns the results of repeated rounds into a median with a range, and decides which of two systems has won. */

/** A higher value is better for a rate ("/s"). All other units are costs, for which a lower value is better. */
export type Unit =
  | "/s"
  | "µs"
  | "ms"
  | "s"
  | "%"
  | "bytes"
  | "MB"
  | "requests"
  | "statements"
  | "moves"
  | "seeds"
  | "round trips";

/** One quantity, measured for Quorate and for another system. Each list has one value for each round. */
export interface Rounds {
  readonly unit: Unit;
  readonly ours: readonly number[];
  readonly theirs: readonly number[];
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}

/** Formats rounds as "1,230 ms (1,100–1,400)". The range is left out if all rounds gave the same value. */
export function medianText(values: readonly number[], unit: Unit): string {
  const [middle, low, high] = [median(values), Math.min(...values), Math.max(...values)].map((value) =>
    rounded(value).toLocaleString("en", { maximumSignificantDigits: 3 }),
  );
  return low === high ? `${middle} ${unit}` : `${middle} ${unit} (${low}–${high})`;
}

/**
 * Returns how many times better Quorate's median is: above 1 for a win, and below 1 for a loss. If the two ranges
 * overlap, the result is exactly 1, because the rounds have not shown a difference.
 */
export function advantage(rounds: Rounds): number {
  // Compare the values as they are printed, so that a reader who compares the ranges comes to the same verdict.
  const [ours, theirs] = [rounds.ours.map(rounded), rounds.theirs.map(rounded)];
  if (Math.min(...ours) <= Math.max(...theirs) && Math.min(...theirs) <= Math.max(...ours)) return 1;
  return rounds.unit === "/s" ? median(ours) / median(theirs) : median(theirs) / median(ours);
}

/** Puts a comparison's result into words: "3.3× better", "1.5× worse" or "tie". */
export function verdict(rounds: Rounds): string {
  const ratio = advantage(rounds);
  if (ratio === 1) return "tie";
  return ratio > 1 ? `${factorText(ratio)} better` : `${factorText(1 / ratio)} worse`;
}

/** Says what Quorate costs beside a baseline that does not do its job: "overhead: 1.7× the cost" or "no overhead". */
export function overhead(rounds: Rounds): string {
  const ratio = advantage(rounds);
  return ratio < 1 ? `overhead: ${factorText(1 / ratio)} the cost` : "no overhead";
}

function factorText(factor: number): string {
  return `${factor.toFixed(factor < 1.1 ? 2 : factor < 10 ? 1 : 0)}×`;
}

export function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
