/**
 * Runs many seeds of the recipes' simulations. This is faster than the tests, because `node:test` tracks every promise.
 *
 *     node libraries/client/dist/simulation/run.fixture.js --seeds 10000 [RECIPE ...]
 *
 * `--from` sets the first seed, and `--bug` plants the bug at that index of `BUGS`.
 */

import { registerHooks } from "node:module";
import { parseArgs } from "node:util";

import { BUGS, planting } from "./bugs.fixture.ts";

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seeds: { type: "string", default: "200" },
    from: { type: "string", default: "1" },
    bug: { type: "string" },
  },
});
if (values.bug !== undefined) registerHooks(planting(BUGS[Number(values.bug)]!));
// The client must load after the hook that plants the bug.
const { simulate } = await import("quorate/testing");
const { RECIPES } = await import("./recipes.fixture.ts");

/** Progress is printed after this many seeds, so that an interrupted run shows where to continue. */
const BATCH = 250;
const end = Number(values.from) + Number(values.seeds);
const scenarios = new Map(Object.entries(RECIPES));
for (const name of positionals.length > 0 ? positionals : scenarios.keys()) {
  const scenario = scenarios.get(name);
  if (scenario === undefined) throw new RangeError(`there is no recipe ${name}`);
  for (let seed = Number(values.from); seed < end; seed += BATCH) {
    const seeds = Math.min(BATCH, end - seed);
    const before = process.cpuUsage();
    await simulate({ seed, seeds }, scenario);
    const { user, system } = process.cpuUsage(before);
    const eachMs = ((user + system) / 1000 / seeds).toFixed(1);
    console.log(`${name}: seeds ${seed} to ${seed + seeds - 1} passed, ${eachMs} ms of CPU each`);
  }
}
