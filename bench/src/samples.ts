/** Collects what each round of a benchmark has measured. The summary reads these values from the output of `--json`. */

import { medianText, type Unit, verdict } from "./figures.ts";
import { report } from "./report.ts";

/** The name under which a benchmark records this checkout's results. All other systems are compared with this one. */
export const OURS = "Quorate";
/** The name for Quorate under easier conditions, in a benchmark that shows what the harder ones cost. */
export const BASELINE = "baseline";

export interface Measurement {
  /** What was measured, in the words that the page of benchmarks shows. */
  readonly what: string;
  readonly unit: Unit;
  /** Whether the summary leaves this measurement out. */
  readonly isDetail: boolean;
  /** The value of each round, by the system's name. */
  readonly rounds: Record<string, number[]>;
}

export class Samples {
  private readonly measurements = new Map<string, Measurement>();

  /** Records one round's value. If the summary runs this benchmark, the measurement becomes one of its rows. */
  add(system: string, what: string, value: number, unit: Unit): void {
    this.record(system, value, { what, unit, isDetail: false, rounds: {} });
  }

  /** Records a value that helps a developer to explain a result, and that only the benchmark's own table shows. */
  addDetail(system: string, what: string, value: number, unit: Unit): void {
    this.record(system, value, { what, unit, isDetail: true, rounds: {} });
  }

  /** Prints a table of medians and ranges, or with `--json` one line for each measurement with all of its rounds. */
  print(title: string): void {
    const all = [...this.measurements.values()];
    if (process.argv.includes("--json")) {
      for (const measurement of all) console.log(JSON.stringify({ benchmark: title, ...measurement }));
      return;
    }
    const rows = all.flatMap(({ what, unit, rounds }) =>
      Object.entries(rounds).map(([system, theirs], index) => {
        const ours = system === OURS ? undefined : rounds[OURS];
        return {
          measurement: index === 0 ? what : "",
          system,
          "median (range)": medianText(theirs, unit),
          "result for Quorate": ours === undefined ? "" : verdict({ unit, ours, theirs }),
        };
      }),
    );
    report(title, rows);
  }

  private record(system: string, value: number, empty: Measurement): void {
    const measurement = this.measurements.get(empty.what) ?? empty;
    this.measurements.set(measurement.what, measurement);
    (measurement.rounds[system] ??= []).push(value);
  }
}

/** Returns the number in the environment variable `QUORATE_BENCH_<name>`, or `usual` if that is not set. */
export function setting(name: string, usual: number): number {
  return Number(process.env[`QUORATE_BENCH_${name}`] ?? usual);
}

/** Counts things in a measurement's name: "one client" or "2,000 clients". */
export function counted(count: number, thing: string): string {
  return count === 1 ? `one ${thing}` : `${count.toLocaleString("en")} ${thing}s`;
}
