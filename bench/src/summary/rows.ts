/** Runs a benchmark with `--json`, and looks numbers up in the rows that it prints. */

import { execFileSync } from "node:child_process";
import { fileURLToPath } from "node:url";

import type { Row } from "../report.ts";

/** Returns the number in a column of the one row that has all the values in `where`. */
type Lookup = (column: string, where: Row) => number;

/**
 * @param args - The benchmark's name and flags.
 * @param sizes - Values of the `QUORATE_BENCH_*` variables, without that prefix. A variable that the user has set wins.
 */
export function runBenchmark(args: readonly string[], sizes: Row = {}): Lookup {
  const variables = Object.entries(sizes).map(([name, value]) => [`QUORATE_BENCH_${name}`, String(value)] as const);
  const output = execFileSync(
    process.execPath,
    [fileURLToPath(new URL("../run.js", import.meta.url)), ...args, "--json"],
    {
      encoding: "utf8",
      env: { ...Object.fromEntries(variables), ...process.env },
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  return lookupIn(output);
}

/** The lookup throws instead of guessing, so that a renamed row or a missing peer cannot put a wrong number on a page. */
export function lookupIn(output: string): Lookup {
  const rows = output
    .split("\n")
    .filter((line) => line.startsWith("{"))
    .map((line) => JSON.parse(line) as Row);
  return (column, where) => {
    const found = rows.filter((row) => Object.entries(where).every(([key, value]) => row[key] === value));
    const number = found.length === 1 ? Number.parseFloat(String(found[0]![column])) : Number.NaN;
    if (number > 0 && Number.isFinite(number)) return number;
    throw new Error(
      `expected one row with ${JSON.stringify(where)} and a positive "${column}", but the benchmark printed:\n${output}`,
    );
  };
}
