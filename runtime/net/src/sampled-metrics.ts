/** Prometheus metrics whose values are read only when they are scraped. Hot paths then just increment plain fields. */

import { Counter, Gauge, type Metric, type Registry, Summary } from "@prometheus-io/client";

/** Reports one value; `labels` has a value for each label name of the metric. */
export type Report = (value: number, labels?: Readonly<Record<string, string>>) => void;

/** Reads a metric: returns its value, or reports one for each combination of labels. */
export type Read = (report: Report) => number | void;

/** The data of a summary metric: the count, sum and quantiles of all observations so far. */
export interface Observed {
  readonly count: number;
  readonly sum: number;
  /** The value at each quantile, keyed by a fraction such as 0.99. */
  readonly quantiles: ReadonlyMap<number, number>;
}

/** The histogram buckets for one combination of labels. */
interface Distribution {
  readonly labels: Readonly<Record<string, string>>;
  readonly buckets: Buckets;
}

/**
 * The counters of a histogram. They replace the library's own, which convert bucket bounds to strings for every
 * observation.
 */
export class Buckets {
  /** Upper bounds, in ascending order. */
  readonly bounds: readonly number[];
  /**
   * The number of observations in each bucket, not cumulative. The extra last element counts those above all bounds.
   */
  readonly counts: number[];
  count = 0;
  sum = 0;

  constructor(bounds: readonly number[]) {
    this.bounds = bounds;
    this.counts = [...bounds.map(() => 0), 0];
  }

  observe(value: number): void {
    const { bounds } = this;
    let bucket = 0;
    while (bucket < bounds.length && value > bounds[bucket]!) bucket++;
    this.counts[bucket]!++;
    this.count++;
    this.sum += value;
  }
}

export class SampledMetrics {
  private readonly registry: Registry;
  private readonly names: string[] = [];

  constructor(registry: Registry) {
    this.registry = registry;
  }

  /** Registers a gauge. It is left out of a scrape if `read` reports no value. */
  gauge(name: string, help: string, read: Read, labelNames: readonly string[] = []): void {
    const gauge: Gauge<string> = new Gauge({
      name,
      help,
      labelNames: [...labelNames],
      registers: [],
      collect: () => {
        gauge.reset();
        // Remove the default series, or a gauge without labels would show 0 although nothing was reported.
        if (labelNames.length === 0) gauge.remove();
        sample(read, (value, labels = {}) => gauge.set(labels, value));
      },
    });
    this.register(name, gauge);
  }

  counter(name: string, help: string, read: Read, labelNames: readonly string[] = []): void {
    const counter: Counter<string> = new Counter({
      name,
      help,
      labelNames: [...labelNames],
      registers: [],
      collect: () => {
        counter.reset();
        sample(read, (value, labels = {}) => counter.inc(labels, value));
      },
    });
    this.register(name, counter);
  }

  /** A summary: the number, sum and quantiles of observations. */
  summary(name: string, help: string, read: () => Observed): void {
    this.register(name, new SampledSeries("summary", name, help, () => quantilesOf(name, read())));
  }

  /** A histogram, with buckets for each combination of labels. */
  histogram(name: string, help: string, read: () => readonly Distribution[]): void {
    this.register(name, new SampledSeries("histogram", name, help, () => read().flatMap((one) => seriesOf(name, one))));
  }

  close(): void {
    for (const name of this.names) this.registry.removeSingleMetric(name);
    this.names.length = 0;
  }

  private register(name: string, metric: Metric<string>): void {
    this.registry.registerMetric(metric);
    this.names.push(name);
  }
}

type Sample = Awaited<ReturnType<Summary<string>["get"]>>;

/**
 * A summary or a histogram whose series come from a function. It extends `Summary` in both cases, because the registry
 * reads a summary through the public method `get`, but a histogram through a private one.
 */
class SampledSeries extends Summary<string> {
  private readonly type: Sample["type"];
  private readonly read: () => Sample["values"];

  constructor(type: "summary" | "histogram", name: string, help: string, read: () => Sample["values"]) {
    super({ name, help, registers: [] });
    this.type = type;
    this.read = read;
  }

  override async get(): Promise<Sample> {
    return { ...(await super.get()), type: this.type, values: this.read() };
  }
}

function quantilesOf(name: string, { count, sum, quantiles }: Observed) {
  return [
    ...Array.from(quantiles, ([quantile, value]) => ({ labels: { quantile }, value })),
    { metricName: `${name}_sum`, labels: {}, value: sum },
    { metricName: `${name}_count`, labels: {}, value: count },
  ];
}

function seriesOf(name: string, { labels, buckets }: Distribution) {
  const { bounds, counts, sum } = buckets;
  let total = 0;
  const series = counts.map((count, at) => {
    total += count;
    const le = bounds[at] ?? "+Inf";
    return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: total };
  });
  return [
    ...series,
    { metricName: `${name}_sum`, labels, value: sum },
    { metricName: `${name}_count`, labels, value: total },
  ];
}

function sample(read: Read, report: Report): void {
  const value = read(report);
  if (typeof value === "number") report(value);
}
