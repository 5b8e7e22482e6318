/**
 * Says what each test command runs. A _job_ is one process that runs one or more test files in the environment of a
 * row of the table below. The working directory must be the root.
 */
import { execFileSync } from "node:child_process";
import path from "node:path";

import { walk, workspaces } from "./workspaces.mjs";

const FEW_SEEDS = { QUORATE_SEEDS: "2" };
/**
 * V8's flags for the quick tests. Most of their code runs for less than a second, so the optimising compiler and the
 * garbage collector would otherwise take almost a third of the processor time. With these flags, V8 inlines only small
 * functions, starts with a heap that is large enough for most jobs, and collects it without helper threads.
 */
const SHORT_RUN = [
  "--max-inlined-bytecode-size=60",
  "--max-inlined-bytecode-size-cumulative=60",
  "--no-turbo-loop-peeling",
  "--min-semi-space-size=16",
  "--initial-old-space-size=256",
  "--single-threaded-gc",
];
const ETCD_CLIENTS = ["etcd/etcd3.", "etcd/etcdctl.", "etcd/python."];
const ZOOKEEPER_CLIENTS = ["zookeeper/zookeeper."];

/**
 * Each row has these fields:
 *
 * - `command`: the command that runs the row.
 * - `kind`: selects the files `*.KIND.test.ts`, where `quick` stands for plain `*.test.ts`. `only` filters
 *   them by parts of their paths. A row with `files` lists its files instead.
 * - `env`: environment variables. The caller's own variables take precedence.
 * - `flags`: flags for Node.
 * - `prepare`: runs before the row's first job.
 * - `isOnlyFiltered`: the row runs only if the caller gives a filter.
 *
 * The rows `quick`, `long` and `clients` have no filters, so every test file runs in one of them. The other rows repeat
 * some files under other conditions.
 */
const ROWS = {
  quick: { command: "quick", kind: "quick", env: FEW_SEEDS, flags: SHORT_RUN },
  // With few seeds, each fault test also runs on only one consensus engine, instead of on all three.
  short: { command: "quick", kind: "long", env: FEW_SEEDS, isOnlyFiltered: true },

  long: { command: "long", kind: "long" },
  // The quick tests again, but each simulation runs its full number of seeds.
  seeds: { command: "long", kind: "quick" },

  clients: { command: "peers", kind: "clients" },
  site: { command: "peers", files: ["tools/site/site.test.mjs"], prepare: installSite },
  mysql: {
    command: "peers",
    kind: "clients",
    only: [
      "/mariadb.",
      "/mariadb-endings.",
      "/mariadb-refusals.",
      "/participants/contention.",
      "/participants/deadlocks.",
      "/participants/guarding-locks.",
      "/participants/identity.",
      "/participants/isolation.",
      "/participants/old-markers.",
      "/participants/risks.",
      "/client/deployment.",
      "/client/key-tables.",
      "/transactions/dumps.",
      "/upgrade/transactions.",
      "/orm-bank.",
      "/orms.",
    ],
    env: { QUORATE_TEST_DATABASE: "mysql" },
  },
  "oldest-postgres": onPostgres("postgres-14"),
  "newest-postgres": onPostgres("postgres-newest"),
  // These rows run the services on consensus engines other than their default.
  paxos: onEngine("paxos", [...ETCD_CLIENTS, ...ZOOKEEPER_CLIENTS]),
  zab: onEngine("zab", ETCD_CLIENTS),
  raft: onEngine("raft", [...ZOOKEEPER_CLIENTS, "node-zookeeper."]),
};

/**
 * These files run while no other job does. They keep the processor busy by themselves, and their members must answer
 * each other in real time.
 */
const ALONE = [
  "mesh/dist/rolling.",
  "serf/dist/many-agents.",
  "etcd/e2e/",
  "package/postgres-deployments.",
  "package/tenant-service.",
];
/**
 * Quick test files share a process, so that modules are loaded and optimised once. This many at most go into one job.
 */
const FILES_PER_JOB = 60;
/** The duration that is assumed for a job without a recorded time. */
const USUAL_SECONDS = 30;

/** Returns the jobs of a command. With filters, only the files whose `ROW:FILE` contains one of them are included. */
export function jobsOf(command, filters) {
  return Object.entries(ROWS).flatMap(([rowName, row]) => {
    if (row.command !== command || (row.isOnlyFiltered && filters.length === 0)) return [];
    const files = filesOf(rowName, row).filter((file) => matches(`${rowName}:${file}`, filters));
    return [...new Set(files.map(workspaceOf))].flatMap((workspace) => {
      const own = files.filter((file) => workspaceOf(file) === workspace);
      if (row.kind !== "quick") {
        return own.map((file) => ({
          name: `${rowName}:${file}`,
          row,
          workspace,
          files: [file],
          isAlone: matches(file, ALONE),
        }));
      }
      return partsOf(own).map((part, i, all) => {
        const name = `${rowName}:${workspace}${all.length > 1 ? ` (part ${i + 1})` : ""}`;
        return { name, row, workspace, files: part };
      });
    });
  });
}

/** Sorts jobs so that no long one starts near the end of a run, when the other cores would have nothing left to do. */
export function longestFirst(jobs, times) {
  return jobs.toSorted((a, b) => secondsOf(b, times) - secondsOf(a, times));
}

/**
 * Divides the jobs into `count` shards of about equal duration, and returns the shard with this index, counted from 1.
 * Each job, beginning with the longest, goes to the shard that has the least work so far.
 */
export function shardOf(jobs, times, index, count) {
  const totals = Array.from({ length: count }, () => 0);
  return longestFirst(jobs, times).filter((job) => {
    const lightest = totals.indexOf(Math.min(...totals));
    totals[lightest] += secondsOf(job, times);
    return lightest === index - 1;
  });
}

/** Returns the shortest jobs, as many as take `seconds` when they run one after the other. */
export function shortestWithin(jobs, times, seconds) {
  let total = 0;
  return longestFirst(jobs, times)
    .toReversed()
    .filter((job) => (total += secondsOf(job, times)) <= seconds);
}

/** A long test with few seeds has no record of its own, and takes at most as long as with all of them. */
function secondsOf({ name }, times) {
  return times[name.replace(/^short:/, "long:")] ?? USUAL_SECONDS;
}

function filesOf(rowName, { files, kind, only = [] }) {
  if (files !== undefined) return files;
  const all = testFiles().filter((file) => (/\.(long|clients)\.test\./.exec(file)?.[1] ?? "quick") === kind);
  // Fail if a filter matches nothing, so that a renamed file cannot silently drop out of its row.
  const stale = only.find((part) => !all.some((file) => file.includes(part)));
  if (stale !== undefined) throw new Error(`no test file matches ${stale} in the row ${rowName}`);
  return all.filter((file) => matches(file, only));
}

let listed;

/** Lists the compiled test files. It reads the sources, because `dist` also has the output of deleted files. */
function testFiles() {
  listed ??= workspaces()
    .flatMap((directory) => walk(path.join(directory, "src")))
    .filter((file) => file.endsWith(".test.ts"))
    .map((file) => file.replaceAll(path.sep, "/").replace("/src/", "/dist/").replace(/ts$/, "js"))
    .toSorted();
  return listed;
}

function matches(text, parts) {
  return parts.length === 0 || parts.some((part) => text.includes(part));
}

function workspaceOf(file) {
  return file.includes("/dist/") ? file.split("/dist/")[0] : path.dirname(file);
}

/** Cuts a list of files into as few parts of equal length as `FILES_PER_JOB` allows. */
function partsOf(files) {
  const count = Math.ceil(files.length / FILES_PER_JOB);
  const size = Math.ceil(files.length / count);
  return Array.from({ length: count }, (_, i) => files.slice(i * size, (i + 1) * size));
}

function onEngine(engine, only) {
  return { command: "peers", kind: "clients", only, env: { QUORATE_TEST_ENGINE: engine } };
}

/** Runs the tests of the client and of documents on another release of PostgreSQL than Debian's. */
function onPostgres(peer) {
  const prepare = async () => (await import("../tests/testkit/dist/peers/installed.js")).installPeer(peer);
  return {
    command: "peers",
    kind: "clients",
    only: ["libraries/client/dist/store/", "documents/postgres.", "upgrade/client-tables.", "upgrade/document-tables."],
    env: { QUORATE_TEST_POSTGRES: peer },
    prepare,
  };
}

function installSite() {
  execFileSync("npm", ["ci", "--prefix", "tools/site", "--no-audit", "--no-fund", "--loglevel=error"], {
    stdio: "inherit",
  });
}
