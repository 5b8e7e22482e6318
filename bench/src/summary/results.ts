/** Runs a product's benchmarks, and turns their output into the results that bench/summary.json keeps. */

import { execFileSync } from "node:child_process";
import os from "node:os";
import { fileURLToPath } from "node:url";

import { type Rounds, rounded } from "../figures.ts";
import { type Measurement, OURS } from "../samples.ts";
import { PRODUCTS } from "./products.ts";

/** One row of the page. */
export interface Comparison extends Rounds {
  readonly what: string;
  /** The system that Quorate is compared with, with its version. */
  readonly peer: string;
}

/**
 * The measurements of one product. Each result records when and on which machine it was taken, because `--only` can
 * measure one product again without the others. It also records how its rows were to be shown and counted, so that a
 * later choice applies only to a later measurement, and nobody picks a row because of its figure.
 */
export interface Result {
  /** The product's key in {@link PRODUCTS}. */
  readonly product: string;
  /** The product's `headline` and `isOverhead` at the time of the measurement. */
  readonly headline?: string | undefined;
  readonly isOverhead?: boolean | undefined;
  readonly date: string;
  readonly cores: number;
  readonly node: string;
  readonly comparisons: readonly Comparison[];
}

/** Returns the results that count as wins and losses, because they compare Quorate with an alternative. */
export function againstOthers(results: readonly Result[]): readonly Result[] {
  return results.filter(({ product, isOverhead }) => !isOverhead && !PRODUCTS[product]!.isAgainstItself);
}

const RUNNER = fileURLToPath(new URL("../run.js", import.meta.url));

export function measure(product: string): Result {
  const { benchmarks, env, peers, headline, isOverhead } = PRODUCTS[product]!;
  const labels = peers();
  const outputs = benchmarks.map((command) =>
    execFileSync(process.execPath, [RUNNER, ...command.split(" "), "--json"], {
      encoding: "utf8",
      env: { ...env, ...process.env },
      stdio: ["ignore", "pipe", "inherit"],
    }),
  );
  return {
    product,
    headline,
    isOverhead,
    date: new Date().toISOString().slice(0, 10),
    cores: os.availableParallelism(),
    node: process.versions.node,
    comparisons: comparisonsIn(outputs.join(""), labels),
  };
}

/**
 * Pairs Quorate's rounds with those of each peer, in the output of benchmarks that ran with `--json`.
 *
 * @throws Error if a peer, a round or a value is missing, so that a failure cannot silently take a row off the page
 */
export function comparisonsIn(output: string, peers: Readonly<Record<string, string>>): readonly Comparison[] {
  const lines = output.split("\n").filter((line) => line.startsWith("{"));
  // The cast is safe because all of the summary's benchmarks print with `Samples`.
  const measurements = lines.map((line) => JSON.parse(line) as Measurement).filter(({ isDetail }) => !isDetail);
  const alone = measurements.find(({ rounds }) => !Object.keys(peers).some((system) => system in rounds));
  if (alone !== undefined) throw new Error(`no other system was measured for "${alone.what}"`);
  return Object.entries(peers).flatMap(([system, peer]) => {
    const shared = measurements.filter(({ rounds }) => system in rounds);
    if (shared.length === 0) throw new Error(`${peer} was not measured`);
    return shared.map(({ what, unit, rounds }) => {
      const [ours, theirs] = [rounds[OURS] ?? [], rounds[system]!];
      if (ours.length !== theirs.length || ![...ours, ...theirs].every((value) => value > 0)) {
        throw new Error(`a round of "${what}" has no positive value: ${JSON.stringify(rounds)}`);
      }
      return { what, peer, unit, ours: ours.map(rounded), theirs: theirs.map(rounded) };
    });
  });
}
