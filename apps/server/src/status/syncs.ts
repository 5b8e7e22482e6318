const KEPT = 200;

/** Remembers how long the most recent durable writes to the log took. */
export class RecentSyncs {
  private readonly durationsMs: number[] = [];
  private count = 0;

  readonly add = (seconds: number): void => {
    this.durationsMs[this.count++ % KEPT] = seconds * 1000;
  };

  /** The median and the 99th percentile; 0 before the first write. */
  get summary(): { readonly medianMs: number; readonly p99Ms: number } {
    const sorted = this.durationsMs.toSorted((a, b) => a - b);
    const at = (share: number): number => sorted[Math.floor((sorted.length - 1) * share)] ?? 0;
    return { medianMs: at(0.5), p99Ms: at(0.99) };
  }
}
