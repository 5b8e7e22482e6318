/**
 * Records OpenTelemetry metrics if the application has registered a meter provider. Like tracing.ts, it reads that
 * package's global registry instead of importing it.
 */

import { type Attributes, quietly, REGISTRY } from "./tracing.ts";

export interface Instrument {
  readonly name: string;
  readonly description: string;
  readonly unit: string;
  /** The upper bounds of a histogram's buckets. An instrument without them is a counter. */
  readonly buckets?: readonly number[];
}

interface Meter {
  createCounter(name: string, options: object): { add(value: number, attributes: Attributes): void };
  createHistogram(name: string, options: object): { record(value: number, attributes: Attributes): void };
}

type Recorder = (value: number, attributes: Attributes) => void;

const globals: object & { readonly [REGISTRY]?: { readonly metrics?: { getMeter(name: string): Meter } } } = globalThis;
/** The instruments that have been created, for each provider. */
const recorders = new WeakMap<object, Map<Instrument, Recorder>>();

/** Adds a value to a counter or a histogram. An error of the application's provider is ignored. */
export function measure(instrument: Instrument, value: number, attributes: Attributes): void {
  const provider = globals[REGISTRY]?.metrics;
  if (provider === undefined) return;
  quietly(() => {
    const own = recorders.get(provider) ?? new Map<Instrument, Recorder>();
    const record = own.get(instrument) ?? recorderOf(provider.getMeter("quorate"), instrument);
    recorders.set(provider, own.set(instrument, record));
    record(value, attributes);
  });
}

function recorderOf(meter: Meter, { name, description, unit, buckets }: Instrument): Recorder {
  if (buckets === undefined) {
    const counter = meter.createCounter(name, { description, unit });
    return (value, attributes) => counter.add(value, attributes);
  }
  const histogram = meter.createHistogram(name, { description, unit, advice: { explicitBucketBoundaries: buckets } });
  return (value, attributes) => histogram.record(value, attributes);
}
