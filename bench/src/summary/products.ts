/**
 * Says for each product which benchmarks the summary runs, and which systems it is compared with. The rows are the
 * measurements that those benchmarks record.
 */

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { etcdProgram, peerFile } from "@quorate/testkit/peers/installed";
import { zookeeperClassPath } from "@quorate/testkit/zookeeper-ensemble";

import { BASELINE } from "../samples.ts";

export interface Product {
  readonly name: string;
  /** Each benchmark's name with its flags, as on the command line. */
  readonly benchmarks: readonly string[];
  /** Environment variables for the benchmarks. */
  readonly env?: Readonly<Record<string, string>>;
  /** The entries of tools/peers.sh that the benchmarks need. */
  readonly needs: readonly string[];
  /** Maps the name under which a benchmark records another system to that system's name and version on the page. */
  readonly peers: () => Readonly<Record<string, string>>;
  /**
   * The measurement of the product's main job, which the front page shows whether we win or lose it. Choose it before
   * you measure. If several systems are compared in it, the page shows the last one, so list the strongest last.
   * Prefer a row with a network.
   */
  readonly headline?: string;
  /**
   * Whether the other side is a baseline that does not do the product's job, such as SQL without recovery. Such rows
   * show our overhead, and count neither as wins nor as losses.
   */
  readonly isOverhead?: boolean;
  /** Whether both sides are Quorate. Such rows show a cost, and count neither as wins nor as losses. */
  readonly isAgainstItself?: boolean;
}

/** Runs a program, and returns the first version number that it prints. */
function versionFrom(program: string, ...args: readonly string[]): string {
  return /\d+\.\d+\.\d+/.exec(execFileSync(program, args, { encoding: "utf8" }))![0];
}

function npmVersion(manifest: string): string {
  return (JSON.parse(readFileSync(manifest, "utf8")) as { readonly version: string }).version.replace(/^v/, "");
}

const peerVersion = (peer: string, name: string): string =>
  npmVersion(peerFile(peer, `node_modules/${name}/package.json`));
const libraryVersion = (name: string): string =>
  npmVersion(fileURLToPath(new URL(`../../../node_modules/${name}/package.json`, import.meta.url)));
const etcd = () => ({ etcd: `etcd ${versionFrom(etcdProgram("etcd"), "--version")}` });
const etcd3 = () => ({ etcd3: `etcd3 ${peerVersion("etcd3", "etcd3")} on ${etcd().etcd}` });
const zookeeper = () => {
  const main = ["-cp", zookeeperClassPath(), "org.apache.zookeeper.version.VersionInfoMain"];
  return { ZooKeeper: `ZooKeeper ${versionFrom("java", ...main)}` };
};
const itself = (baseline: string) => ({ peers: () => ({ [BASELINE]: baseline }), isAgainstItself: true });

/** All products, in the order of the page. Each key is the name that `--only` accepts, and names the page's table. */
export const PRODUCTS: Readonly<Record<string, Product>> = {
  locks: {
    name: "Lock on a cluster",
    headline: "locks, one caller, with a network",
    benchmarks: ["locks --quick", "locks --quick --network"],
    needs: ["redis", "redlock", "etcd", "etcd3", "slow-machine"],
    peers: () => ({ ...etcd3(), Redlock: `Redlock ${peerVersion("redlock", "redlock")}` }),
  },
  "postgres-locks": {
    name: "Lock on PostgreSQL",
    headline: "locks, one caller",
    benchmarks: ["postgres-locks --only locks"],
    needs: ["debian", "verrou"],
    peers: () => ({ verrou: `verrou ${peerVersion("verrou", "@verrou/core")}` }),
  },
  "postgres-jobs": {
    name: "Cron jobs on PostgreSQL",
    headline: "SQL sent per minute by 20 instances with 12 jobs",
    benchmarks: ["postgres-jobs"],
    needs: ["debian", "graphile-worker"],
    peers: () => ({ "Graphile Worker": `Graphile Worker ${peerVersion("graphile-worker", "graphile-worker")}` }),
  },
  "postgres-schedules": {
    name: "Stored schedules on PostgreSQL",
    benchmarks: ["postgres-schedules"],
    needs: ["debian", "job-queues"],
    peers: () => ({ "pg-boss": `pg-boss ${peerVersion("job-queues", "pg-boss")}` }),
  },
  client: {
    name: "Starting a client",
    benchmarks: ["client-start"],
    needs: [],
    peers: () => ({ floor: "bare `node:http2`" }),
    isOverhead: true,
  },
  etcd: {
    name: "etcd API",
    headline: "writes, 64 clients, with a network",
    benchmarks: ["etcd", "etcd --network", "first-writes", "up", "failover", "etcd-watchers"],
    needs: ["etcd", "slow-machine"],
    peers: etcd,
  },
  "key-value": {
    name: "Key-value client",
    headline: "`q.put`, 64 callers, with a network",
    benchmarks: ["key-value", "key-value --network"],
    needs: ["etcd", "etcd3", "slow-machine"],
    peers: etcd3,
  },
  "round-trips": { name: "Round trips", benchmarks: ["round-trips"], needs: ["etcd", "slow-machine"], peers: etcd },
  "large-state": { name: "etcd API, data on disk", benchmarks: ["large-state"], needs: ["etcd"], peers: etcd },
  "etcd-lists": {
    name: "etcd API, large lists",
    benchmarks: ["etcd-lists --only lists"],
    needs: ["etcd"],
    peers: etcd,
  },
  zookeeper: {
    name: "ZooKeeper API",
    headline: "writes of 100 bytes, 64 clients, with a network",
    benchmarks: ["zookeeper --quick", "zookeeper --network"],
    needs: ["debian", "zookeeper", "slow-machine"],
    peers: zookeeper,
  },
  fleet: {
    name: "Fleets of clients",
    // Three rounds with the default of 10,000 clients would take half of the summary's time.
    benchmarks: ["fleet --clients 2000"],
    env: { QUORATE_BENCH_TTL_MS: "25000" },
    needs: ["debian", "etcd", "zookeeper"],
    peers: () => ({ ...etcd(), ...zookeeper() }),
  },
  serf: {
    name: "Serf agent",
    headline: "CPU use of an idle agent, after a minute",
    benchmarks: ["serf"],
    needs: ["hashicorp-serf"],
    // tools/peers.sh builds this peer from Debian 13's sources, which have this version.
    peers: () => ({ Serf: "Serf 0.10.1" }),
  },
  chubby: {
    name: "Chubby",
    headline: "locks, 64 callers with separate locks",
    benchmarks: ["chubby"],
    needs: ["etcd"],
    peers: etcd,
  },
  raft: {
    name: "Raft library",
    headline: "commands, 64 callers, with a network",
    benchmarks: ["open --quick", "open --network"],
    needs: ["hashicorp-raft", "slow-machine"],
    // tools/peers.sh builds this peer from Debian 13's sources, which have this version.
    peers: () => ({ "hashicorp/raft": "hashicorp/raft 1.5.0" }),
  },
  "postgres-documents": {
    name: "Documents on PostgreSQL",
    benchmarks: ["document-instances"],
    env: { QUORATE_BENCH_CASES: "few" },
    needs: ["debian", "redis", "hocuspocus-redis"],
    peers: () => ({ Hocuspocus: `Hocuspocus ${peerVersion("hocuspocus-redis", "@hocuspocus/server")}` }),
  },
  documents: {
    name: "Documents on a node",
    headline: "median delay of an edit, 900 editors",
    benchmarks: ["hocuspocus --quick"],
    needs: ["debian", "hocuspocus"],
    peers: () => ({ Hocuspocus: `Hocuspocus ${peerVersion("hocuspocus", "@hocuspocus/server")}` }),
  },
  transactions: {
    name: "Transactions",
    headline: "CPU time per transaction across two databases",
    benchmarks: ["run-cost --quick"],
    needs: ["debian"],
    peers: () => ({ "bare drivers": "plain SQL, without recovery" }),
    isOverhead: true,
  },
  mesh: {
    name: "Mesh",
    headline: "median delay, 3 members that each publish 40 /s",
    benchmarks: ["mesh-messages", "mesh-cost --only memory"],
    needs: ["redis", "redis-adapter"],
    peers: () => ({ Redis: `Redis ${versionFrom(peerFile("redis", "env/bin/redis-server"), "--version")}` }),
  },
  crdts: {
    name: "CRDTs",
    headline: "CPU time to merge 20,000 text edits",
    benchmarks: ["crdt --quick --only remote", "catch-up"],
    needs: [],
    peers: () => ({ Yjs: `Yjs ${libraryVersion("yjs")}`, Loro: `Loro ${libraryVersion("loro-crdt")}` }),
  },
  browser: {
    name: "CRDTs in the browser",
    benchmarks: ["browser-storage"],
    needs: ["debian"],
    peers: () => ({ "y-indexeddb": `y-indexeddb ${libraryVersion("y-indexeddb")}` }),
  },
  ethereum: {
    name: "Ethereum node",
    headline: "CPU time per token transfer, 250 in a block",
    benchmarks: ["ethereum-token"],
    needs: ["anvil", "solidity"],
    peers: () => ({
      Hardhat: `Hardhat ${peerVersion("solidity", "hardhat")}`,
      anvil: `anvil ${peerVersion("anvil", "@foundry-rs/anvil")}`,
    }),
  },
  simulate: {
    name: "Simulation tests",
    headline: "test runs of an Express shop on PostgreSQL",
    benchmarks: ["simulate-postgres"],
    needs: ["debian", "job-queues", "services"],
    peers: () => ({ floor: "real sockets, without faults" }),
    isOverhead: true,
  },
  "simulated-nodes": { name: "Simulated nodes", benchmarks: ["simulate"], needs: [], ...itself("real nodes") },
  pgbouncer: {
    name: "PgBouncer",
    benchmarks: ["postgres-locks --only idle"],
    needs: ["debian", "verrou"],
    ...itself("without PgBouncer"),
  },
  contention: { name: "Contention", benchmarks: ["contention"], needs: ["debian"], ...itself("the easier case") },
  replicate: { name: "Replicated JSON state", benchmarks: ["replicate"], needs: [], ...itself("the easier case") },
  "ethereum-attack": {
    name: "A hostile validator",
    benchmarks: ["ethereum-attack"],
    needs: [],
    ...itself("that validator stopped"),
  },
};
