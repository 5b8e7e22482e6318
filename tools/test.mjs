/**
 * The program behind the three test commands. CONTRIBUTING.md shows how to use them.
 *
 *     npm test              [-- FILTER ... OPTION ...]
 *     npm run test:long     [-- FILTER ... OPTION ...]
 *     npm run test:peers    [-- FILTER ... OPTION ...]
 *
 * A filter is a part of a job's name, which is `ROW:FILE` with a row of the table in test-jobs.mjs. So `wal` selects
 * files, and `paxos:` selects a row. With a filter, `npm test` also runs the matching long tests, with few seeds.
 * A run that selects files prints every test, and other runs print only the failures.
 *
 *     --shard I/N      runs only the I-th of N parts of about equal duration, counted from 1
 *     --changed REF    runs only the jobs of workspaces that differ from the commit REF
 *     --budget M       runs only the shortest jobs, as many as have taken M minutes in all
 *     --timeout M      ends a job after M minutes instead of 30
 *     --record         saves the durations of the jobs that passed, by which the shards are balanced
 *     --list           prints the names of the jobs instead of running them
 *     -- FLAG ...      passes flags to Node, such as --test-name-pattern=lease
 */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { jobsOf, longestFirst, shardOf, shortestWithin } from "./test-jobs.mjs";
import { runJobs } from "./test-pool.mjs";

const TIMES_FILE = "tools/test-times.json";
/**
 * How many more jobs each command runs at once than there are cores. Our own tests spend much of their time waiting,
 * while the servers of other systems keep a core busy.
 */
const EXTRA_JOBS = { quick: 2, long: 1, peers: 0 };

process.chdir(fileURLToPath(new URL("..", import.meta.url)));

const { command, filters, nodeFlags, options } = readArguments(process.argv.slice(2));
/** The seconds that each job took when it was last recorded. */
const times = JSON.parse(readFileSync(TIMES_FILE, "utf8"));
const jobs = longestFirst(shortestWithin(chosenJobs(), times, 60 * Number(options.budget)), times);

if (options.list) for (const { name } of jobs) console.log(name);
else {
  // With a filter, `npm test` also runs long tests. They start as many nodes with few seeds as with all, so they need
  // as much of the processor as under `npm run test:long`.
  const hasLongTests = command === "quick" && jobs.some(({ row }) => row.kind === "long");
  const results = await runJobs(jobs, {
    atOnce: availableParallelism() + EXTRA_JOBS[hasLongTests ? "long" : command],
    timeoutMs: 60_000 * Number(options.timeout),
    isVerbose: filters.some((filter) => !filter.endsWith(":")),
    nodeFlags,
  });
  if (options.record) record(results);
  process.exitCode = results.every(({ hasPassed }) => hasPassed) ? 0 : 1;
}

function chosenJobs() {
  let chosen = jobsOf(command, filters);
  if (chosen.length === 0) fail("no test matches");
  if (options.shard !== undefined) {
    const [index, count] = options.shard.split("/").map(Number);
    if (!/^\d+\/\d+$/.test(options.shard) || index < 1 || index > count) fail("--shard takes a value such as 2/8");
    chosen = shardOf(chosen, times, index, count);
  }
  if (options.changed === undefined) return chosen;
  const diff = execFileSync("git", ["diff", "--name-only", options.changed, "--"], { encoding: "utf8" });
  const changed = diff.split("\n").filter((file) => !file.endsWith(".md"));
  return chosen.filter(({ workspace }) => changed.some((file) => file.startsWith(`${workspace}/`)));
}

/** Updates the recorded times, and drops those of jobs that no longer exist. */
function record(results) {
  for (const { name, hasPassed, seconds } of results) if (hasPassed) times[name] = Math.ceil(seconds);
  const names = Object.keys(EXTRA_JOBS).flatMap((each) => jobsOf(each, []).map(({ name }) => name));
  const kept = names.toSorted((a, b) => (a < b ? -1 : 1)).map((name) => [name, times[name]]);
  writeFileSync(TIMES_FILE, `${JSON.stringify(Object.fromEntries(kept), undefined, 2)}\n`);
}

function readArguments([command, ...all]) {
  if (!Object.hasOwn(EXTRA_JOBS, command)) fail("the first argument must be quick, long or peers");
  const end = all.includes("--") ? all.indexOf("--") : all.length;
  const [text, flag] = [{ type: "string" }, { type: "boolean" }];
  const known = {
    shard: text,
    changed: text,
    budget: { ...text, default: "Infinity" },
    timeout: { ...text, default: "30" },
    record: flag,
    list: flag,
  };
  try {
    const { values, positionals } = parseArgs({ args: all.slice(0, end), options: known, allowPositionals: true });
    for (const name of ["budget", "timeout"])
      if (!(Number(values[name]) > 0)) fail(`--${name} takes a number of minutes`);
    return { command, filters: positionals, nodeFlags: all.slice(end + 1), options: values };
  } catch (error) {
    return fail(error.message);
  }
}

function fail(reason) {
  console.error(reason);
  process.exit(2);
}
