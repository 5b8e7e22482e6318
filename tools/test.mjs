/**
 * Runs the compiled tests of all workspaces.
 *
 *     node tools/test.mjs [--long] [--clients] [FILTER ...] [-- NODE_TEST_FLAG ...]
 *     node tools/test.mjs --sample | --full [SUITE ...]
 *
 * A filter is a part of a path: `node tools/test.mjs consensus wal`. Without `--long`, simulations run with two seeds, and
 * files named `*.long.test.ts` run only if a filter selects them. `--clients` runs `*.clients.test.ts` instead of all others.
 *
 * `--full` runs the suites of the table below, and `--sample` the part of each that CI runs after `npm test`. Both go on
 * after a failure, and end with the time of each suite and the tests that have failed.
 */
import path from "node:path";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";

import { runFiles, runSuites, testFiles } from "./test-runner.mjs";
import { windowsNode } from "./wine.mjs";

const FEW_SEEDS = { QUORATE_SEEDS: "2" };
const ETCD_CLIENTS = ["etcd/etcd3.", "etcd/etcdctl.", "etcd/python."];
const ZOOKEEPER_CLIENTS = ["zookeeper/zookeeper."];
const WINDOWS_FILES = [
  "runtime/",
  "apps/cli/",
  "apps/server/",
  "client/dist/",
  "package/dist/",
  "serf/dist/agent/",
  "zookeeper/dist/compat/",
];

/**
 * The suites that `--full` and `--sample` run. Each has these fields:
 *
 * - `kind`: selects the files `*.KIND.test.ts`, where `unit` stands for plain `*.test.ts`. `only` and `except` filter
 *   them.
 * - `env`: environment variables, or a function that resolves to them. The caller's variables take precedence, except
 *   for PATH.
 * - `atOnce`: number of files that run at the same time.
 * - `skipped`: regular expressions for the names of single tests that do not run. This needs Node 22.
 * - `prepareNode`: resolves to a function that starts another Node than this one.
 * - `sample`: the fields that `--sample` overrides. A suite without it runs only with `--full`.
 * - `isOnRequest`: the suite runs only if it is named.
 */
const SUITES = {
  // The same files as `npm test`, but each simulation runs its full number of seeds.
  seeds: {
    kind: "unit",
    sample: { only: [".sim.", "/simulation/", "package/dist/simulate/", "specs/"], env: { QUORATE_SEEDS: "10" } },
  },
  // If QUORATE_SEEDS is set, each fault test runs on one engine in rotation, instead of on all three.
  long: {
    kind: "long",
    sample: {
      env: FEW_SEEDS,
      except: [
        "client/dist/simulation/bugs.",
        "consensus/followers.",
        "engine-costs.",
        "etcd/floods.",
        "etcd/force-new-cluster.",
        "ethereum/consortium.",
        "ethereum/forks.",
        "gossip/experiments/",
        "lab-memory.",
        "hosts/deployment-guide.",
        "mesh/crowd.",
        "mesh/dist/rolling.",
        "models/lock-models.",
        "models/raft-guided.",
        "node/damage.",
        "node/differences.",
        "node/large-deletions.",
        "node/monotonic.",
        "node/lost-disks.",
        "node/moves.",
        "node/outages.",
        "node/slow-links.",
        "node/stalled-leader.",
        "package/process-guides.",
        "partial-partitions.",
        "transactions/remote-keyspace.",
        "values/kills.",
        "zookeeper/groups.",
        "zookeeper/large-nodes.",
        "zookeeper/quorum-login.",
        "zookeeper/rare-routines.",
      ],
    },
  },
  // This simulation needs more than the sample's ten seeds to reach all of its marks, so it also runs with its own number.
  marks: { kind: "unit", only: ["simulation/hooks/subject.sim."], sample: {} },
  agents: { kind: "long", only: ["many-agents"], env: { QUORATE_AGENTS: "200" }, sample: {} },
  // `--sample` omits some of these test files. The remaining files still use every third-party application except Flink
  // and Spark.
  clients: {
    kind: "clients",
    sample: {
      atOnce: 2,
      env: { ...FEW_SEEDS, QUORATE_FUZZ_SECONDS: "20", QUORATE_SECRETS_MB: "20" },
      except: [
        "client/dist/restores.",
        "deploy/chart-lifecycle.",
        "deploy/image.",
        "deploy/outages.",
        "etcd/bump-revision.",
        "etcd/etcdctl-commands.",
        "etcd/kubernetes/isolated-leader.",
        "etcd/lifecycle.",
        "etcd/migration.",
        "etcd/observed",
        "ethereum/multicall.",
        "ethereum/proof-of-authority.",
        "ethereum/proof-of-work.",
        "ethereum/tools-by-stake.",
        "ethereum/tools-by-work.",
        "package/chat.",
        "package/nextjs.",
        "package/package-managers.",
        "participants/mariadb-engines.",
        "transactions/nestjs.",
        "zookeeper/applications/flink.",
        "zookeeper/applications/spark.",
        "zookeeper/conversion.",
        "zookeeper/kazoo-handlers.",
        "zookeeper/kazoo-recipes.",
        "zookeeper/migration.",
      ],
    },
  },
  mysql: {
    kind: "clients",
    only: [
      "/mariadb.",
      "/mariadb-refusals.",
      "/participants/contention.",
      "/participants/identity.",
      "/participants/isolation.",
      "/client/deployment.",
      "/bank.",
      "/orm-bank.",
      "/orms.",
    ],
    env: { QUORATE_TEST_DATABASE: "mysql" },
    sample: { only: ["/mariadb.", "/orms."], env: { ...FEW_SEEDS, QUORATE_TEST_DATABASE: "mysql" } },
  },
  // These suites run the services on consensus engines other than their default.
  paxos: onEngine("paxos", [...ETCD_CLIENTS, ...ZOOKEEPER_CLIENTS], "etcd/etcdctl."),
  zab: onEngine("zab", ETCD_CLIENTS, "etcd/etcd3."),
  raft: onEngine("raft", [...ZOOKEEPER_CLIENTS, "node-zookeeper."], "node-zookeeper."),
  "newest-node": { kind: "long", only: ["package/package."], env: withNewestNode, sample: {} },
  // The quick tests that touch the operating system, on Node for Windows under Wine. Pure protocols and simulations are
  // left out, because Wine is slow. Tests that cannot pass on Windows itself are marked in their own files (see
  // testkit/src/platform.ts). The lists below exclude only those that fail because of Wine.
  windows: {
    kind: "unit",
    prepareNode: windowsNode,
    env: FEW_SEEDS,
    atOnce: 2,
    only: WINDOWS_FILES,
    except: [
      "/simulation/",
      "apps/cli/dist/lab/",
      // These need the native code of lmdb, which does not work under Wine, and of esbuild, which is installed for
      // Linux.
      "values/lmdb-file.",
      "portable/browser.",
      // Wine cannot create junctions.
      "storage/dist/log-directory.",
    ],
    skipped: [
      "^lmdb: ",
      // Under Wine, 2,000 concurrent streams stall even between Node's own HTTP/2 client and server.
      "many concurrent calls each get their own answer",
      // This test reads the source through Git, which is not installed under Wine.
      "the source contains each message that the page quotes",
    ],
  },
  // This suite's data is not in this repository: see tests/README.md.
  "execution-apis": { kind: "external", only: ["execution-apis"], isOnRequest: true },
};

process.chdir(fileURLToPath(new URL("..", import.meta.url)));

const { long, clients, sample, full, names, flags } = readArguments(process.argv.slice(2));
process.exitCode = sample || full ? await runSuites(chosenSuites(), flags) : runFiltered();

function runFiltered() {
  const kinds = clients ? ["clients"] : long || names.length > 0 ? ["unit", "long"] : ["unit"];
  const files = testFiles(kinds, names);
  if (files.length === 0) fail("no test matches");
  return runFiles({ files, flags, env: long ? {} : FEW_SEEDS, inGroups: !long && !clients });
}

function chosenSuites() {
  if (long || clients || (sample && full)) fail("--sample and --full take no other option");
  const known = Object.keys(SUITES).filter((name) => full || "sample" in SUITES[name]);
  const chosen = names.length > 0 ? names : known.filter((name) => !SUITES[name].isOnRequest);
  return chosen.map((name) => {
    if (!known.includes(name)) fail(`there is no suite ${name}, only ${known.join(", ")}`);
    const suite = { ...SUITES[name], ...(sample && SUITES[name].sample) };
    const { kind, only = [], except = [], env, atOnce, prepareNode, skipped } = suite;
    // Fail if a filter matches nothing, so that a renamed file cannot silently drop out of its suite.
    const stale = [...only, ...except].find((filter) => testFiles([kind], [filter]).length === 0);
    if (stale !== undefined) fail(`suite ${name}: no test matches ${stale}`);
    return { name, files: testFiles([kind], only, except), env, atOnce, prepareNode, skipped };
  });
}

function onEngine(engine, only, sampled) {
  const env = { QUORATE_TEST_ENGINE: engine };
  return { kind: "clients", only, env, atOnce: 2, sample: { only: [sampled] } };
}

/**
 * Returns a PATH that starts with the newest Node, because the tests of the packed package take `node` and `npm` from
 * the PATH.
 */
async function withNewestNode() {
  const { peerFile } = await import("../testkit/dist/peers/installed.js");
  return { PATH: [peerFile("node", "env/bin"), process.env.PATH].join(path.delimiter) };
}

function readArguments(all) {
  const end = all.includes("--") ? all.indexOf("--") : all.length;
  const flag = { type: "boolean" };
  const options = { long: flag, clients: flag, sample: flag, full: flag };
  try {
    const own = parseArgs({ args: all.slice(0, end), options, allowPositionals: true });
    return { ...own.values, names: own.positionals, flags: all.slice(end + 1) };
  } catch (error) {
    return fail(error.message);
  }
}

function fail(reason) {
  console.error(reason);
  process.exit(2);
}
