/** Statistics over observed values, such as request latencies. */

/** Number of recent observations from which quantiles are computed. */
const SAMPLES = 1024;
const QUANTILES = [0.5, 0.95, 0.99, 0.999] as const;

/** Number, sum and extremes of all observations. */
export class AvgMinMax {
  count = 0;
  sum = 0;
  last = 0;
  private lowest = Infinity;
  private highest = 0;

  observe(value: number): void {
    this.count++;
    this.sum += value;
    this.last = value;
    if (value < this.lowest) this.lowest = value;
    if (value > this.highest) this.highest = value;
  }

  reset(): void {
    this.count = 0;
    this.sum = 0;
    this.last = 0;
    this.lowest = Infinity;
    this.highest = 0;
  }

  get min(): number {
    return this.count === 0 ? 0 : this.lowest;
  }

  get max(): number {
    return this.highest;
  }

  get average(): number {
    return this.count === 0 ? 0 : this.sum / this.count;
  }
}

/** An {@link AvgMinMax} that also keeps the latest observations, to compute quantiles. */
export class Distribution extends AvgMinMax {
  private readonly samples = new Float64Array(SAMPLES);

  override observe(value: number): void {
    this.samples[this.count % SAMPLES] = value;
    super.observe(value);
  }

  /** The value of each quantile, keyed by its fraction, such as 0.99. */
  get quantiles(): ReadonlyMap<number, number> {
    const sorted = this.samples.slice(0, this.count).toSorted();
    return new Map(QUANTILES.map((share) => [share, sorted[Math.floor(sorted.length * share)] ?? 0]));
  }
}
