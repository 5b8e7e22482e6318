/** Chooses round tick values for a chart's axes. */

const MINUTE_MS = 60_000;

/** Returns ticks from 0 to at least `top`, in at most four steps. The step is 1, 2 or 5 times a power of ten. */
export function valueTicks(top: number): readonly number[] {
  // The step is at least 0.1, because labels have at most one decimal place.
  const least = Math.max(0.1, (top || 1) / 4);
  const power = 10 ** Math.floor(Math.log10(least));
  const step = [1, 2, 5, 10].find((factor) => factor * power >= least)! * power;
  return Array.from({ length: Math.ceil((top || 1) / step) + 1 }, (_, at) => at * step);
}

/** Returns two to four ticks on whole minutes, for a time span of up to twenty minutes. */
export function timeTicks(fromMs: number, toMs: number): readonly number[] {
  const stepMs = ([1, 2].find((minutes) => toMs - fromMs < 4 * minutes * MINUTE_MS) ?? 5) * MINUTE_MS;
  const ticks: number[] = [];
  for (let atMs = Math.ceil(fromMs / stepMs) * stepMs; atMs <= toMs; atMs += stepMs) ticks.push(atMs);
  return ticks;
}
