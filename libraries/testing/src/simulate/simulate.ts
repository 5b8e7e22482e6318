/** Deterministic simulation testing for ordinary `async` code. The guide is docs/guides/simulation.md. */

import { CALL_OPTIONS, type CallOptions, cancelled, checkCall, QuorateError } from "@quorate/calls";
import { loadCron } from "@quorate/client";
import { checkWholeNumber, type OptionNames } from "@quorate/kernel";

import { currentProcess } from "./app-process.ts";
import type { FaultKind } from "./faults.ts";
import type { PostgresOptions } from "./interfaces.ts";
import { Database } from "./postgres/database.ts";
import { startPostgres } from "./postgres/host.ts";
import type { Scenario } from "./run.ts";
import { inSandbox } from "./sandbox.ts";
import { Search } from "./search.ts";
import { createContext, type TestContext } from "./test-context.ts";

/** `signal` and `timeoutMs` count in real time, and are looked at before each seed. By default there is no limit. */
export interface SimulateOptions extends CallOptions {
  /** How many seeds to try, counting up from `seed`. Default: 100, or 1 if `seed` is given. */
  readonly seeds?: number | undefined;
  /**
   * The first seed. Default: 1. The environment variable `QUORATE_SEED` repeats the failure of one seed.
   */
  readonly seed?: number | undefined;
  /**
   * The faults that the simulator injects by itself. Default: all kinds. With `[]`, only the timing of messages varies.
   */
  readonly faults?: readonly FaultKind[] | undefined;
  /** A run fails if it has not ended after this much virtual time. Default: 600,000, which is ten minutes. */
  readonly timeLimitMs?: number | undefined;
  /** Number of members in the test's `cluster`. Default: 3. */
  readonly nodes?: number | undefined;
  /** Puts a real PostgreSQL behind the host `postgres`. This needs the `pg` package. */
  readonly postgres?: PostgresOptions | undefined;
}

const OPTIONS: OptionNames<SimulateOptions> = {
  ...CALL_OPTIONS,
  seeds: true,
  seed: true,
  faults: true,
  timeLimitMs: true,
  nodes: true,
  postgres: true,
};
const FAULT_KINDS: readonly FaultKind[] = [
  "delay",
  "cut",
  "reset",
  "pause",
  "crash",
  "kill-leader",
  "clock",
  "slow-io",
];

/**
 * Runs a test once for each seed, in virtual time and with injected faults. The seed decides all timing, faults and
 * random numbers, so a failure can be repeated exactly. The test's function may run more than once for a seed, and must
 * create all of its state itself.
 * @throws SimulationFailure for the first seed that fails, with the faults that matter and a timeline. It is also
 *   thrown if the code uses a real socket or a child process, or writes a file, and if a server's entry file never
 *   listens.
 * @throws QuorateError `refused` if PostgreSQL cannot be reached, or its role may not create a database or replace its
 *   clock.
 * @throws QuorateError `cancelled` or `unavailable` if `signal` or `timeoutMs` ends it before the last seed.
 * @throws TypeError or RangeError for an invalid option.
 * @example
 * await simulate({ seeds: 200 }, async ({ hosts }) => {
 *   const issued = [];
 *   await hosts(3, () => issueInvoices(issued));
 *   assert.equal(new Set(issued).size, issued.length);
 * });
 */
export async function simulate(options: SimulateOptions, test: (context: TestContext) => unknown): Promise<void> {
  checkCall(options, OPTIONS);
  if (typeof test !== "function") throw new TypeError("simulate needs options and a function");
  if (currentProcess() !== undefined) throw new TypeError("simulate cannot run inside a simulation");
  const { first, count, only } = seedsOf(options);
  const nodes = wholeNumber("nodes", options.nodes ?? 3, 1);
  const kinds = kindsOf(options);
  const timeLimitMs = wholeNumber("timeLimitMs", options.timeLimitMs ?? 600_000, 1);
  await loadCron();
  const { signal, timeoutMs = Infinity } = options;
  const endMs = performance.now() + timeoutMs;
  const beforeSeed = (seed: number): void => {
    if (signal?.aborted === true) throw cancelled(signal);
    if (performance.now() > endMs)
      throw new QuorateError("unavailable", `only ${seed - first} of ${count} seeds have run within ${timeoutMs} ms`);
  };
  const database = options.postgres === undefined ? undefined : await Database.create(options.postgres);
  const scenario: Scenario = {
    kinds,
    timeLimitMs,
    database,
    main: (world, faults, self) =>
      test(createContext(world, faults, self, nodes, database && startPostgres(world, database))),
  };
  const search = new Search(scenario, beforeSeed);
  try {
    await inSandbox(() => (only === undefined ? search.run(first, count) : search.repeat(only, first, count)));
  } finally {
    await database?.drop();
  }
}

function seedsOf({ seed, seeds }: SimulateOptions): { first: number; count: number; only?: number } {
  const first = wholeNumber("seed", seed ?? 1, 0);
  const count = wholeNumber("seeds", seeds ?? (seed === undefined ? 100 : 1), 1);
  const only = process.env["QUORATE_SEED"];
  if (only === undefined || only === "") return { first, count };
  return { first, count, only: wholeNumber("QUORATE_SEED", Number(only), 0) };
}

function kindsOf({ faults = FAULT_KINDS }: SimulateOptions): readonly FaultKind[] {
  const isValid = Array.isArray(faults) && faults.every((kind: FaultKind) => FAULT_KINDS.includes(kind));
  if (isValid) return FAULT_KINDS.filter((kind) => faults.includes(kind));
  throw new TypeError(`faults must be an array with any of: ${FAULT_KINDS.join(", ")}`);
}

function wholeNumber(name: string, value: number, least: number): number {
  checkWholeNumber(name, value, least);
  return value;
}
