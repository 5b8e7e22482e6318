/**
 * Prints how many times faster than real time an hour of pg-boss runs, for
 * `bench/src/package/simulate-postgres.bench.ts`.
 */

import { simulate } from "quorate/testing";

import { database, hour, HOUR_MS } from "./hour.js";

// A single seed runs at least twice, so we count the runs. The time includes that of creating the database.
let runs = 0;
const startMs = performance.now();
await simulate(
  { seeds: 1, faults: [], timeLimitMs: 2 * HOUR_MS, postgres: database },
  (context) => (runs++, hour(context)),
);
console.log(JSON.stringify({ perSecond: (runs * HOUR_MS) / (performance.now() - startMs) }));
