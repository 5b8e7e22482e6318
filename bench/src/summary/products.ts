/**
 * Says for each product which benchmarks the summary runs, and which of their rows it shows. Where a benchmark has both
 * a load that suits Quorate and one that does not, the summary shows both.
 *
 * The sizes are chosen so that all products together take about eight minutes on two cores.
 */

import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { etcdProgram, peerFile } from "@quorate/testkit/peers/installed";

import type { Comparison } from "./results.ts";
import { runBenchmark } from "./rows.ts";

export interface Product {
  readonly name: string;
  /** Returns the name and the installed version of the system that the product is compared with. */
  readonly peer: () => string;
  readonly measure: () => readonly Comparison[];
}

const RATE = { unit: "/s", better: "higher" } as const;
const MEMORY = { unit: "MB", better: "lower" } as const;
const CPU_TIME = { unit: "µs", better: "lower" } as const;

function locks(): readonly Comparison[] {
  const cell = runBenchmark(["locks", "--quick"], { MS: 1500 });
  const rates = (load: string) => ({
    ...RATE,
    ours: cell("per s", { load, system: "quorate" }),
    theirs: cell("per s", { load, system: "redlock" }),
  });
  return [
    { what: "locks taken and released, 64 callers", ...rates("64 callers, separate names") },
    { what: "locks taken and released, one caller", ...rates("one caller") },
  ];
}

function etcd(): readonly Comparison[] {
  const cell = runBenchmark(["etcd", "--quick"], { MS: 1000, ROUNDS: 3 });
  const rates = (clients: number) => ({
    ...RATE,
    ours: cell("per s", { clients, server: "quorate" }),
    theirs: cell("per s", { clients, server: "etcd" }),
  });
  const cold = runBenchmark(["first-writes"], { ROUNDS: 3 });
  return [
    { what: "writes, 64 clients", ...rates(64) },
    { what: "writes, one client", ...rates(1) },
    {
      what: "writes, one client, first 4 s of a cluster",
      ...RATE,
      ours: cold("per s", { server: "quorate" }),
      theirs: cold("per s", { server: "etcd" }),
    },
  ];
}

function zooKeeper(): readonly Comparison[] {
  const cell = runBenchmark(["zookeeper", "--quick"], { MS: 2000 });
  const rates = (connections: number) => ({
    ...RATE,
    ours: cell("per s", { connections, server: "quorate" }),
    theirs: cell("per s", { connections, server: "zookeeper" }),
  });
  return [
    { what: "writes, 64 clients", ...rates(64) },
    { what: "writes, one client", ...rates(1) },
  ];
}

function serf(): readonly Comparison[] {
  const cell = runBenchmark(["serf"]);
  const both = (column: string) => ({
    ours: cell(column, { agent: "quorate" }),
    theirs: cell(column, { agent: "serf" }),
  });
  return [
    { what: "memory of an idle agent", ...MEMORY, ...both("MB") },
    { what: "CPU use of an idle agent", unit: "%", better: "lower", ...both("% of a core") },
  ];
}

function chubby(): readonly Comparison[] {
  const cell = runBenchmark(["chubby", "--quick"], { MS: 2000 });
  // The slower of Quorate's two rows is the one that an application gets from `cell.lock`.
  const ours = cell("pairs per s", { system: "quorate, opened each time" });
  return [
    { what: "locks taken and released, 64 clients", ...RATE, ours, theirs: cell("pairs per s", { system: "etcd" }) },
  ];
}

function raft(): readonly Comparison[] {
  const cell = runBenchmark(["open"], { SCALE: 0.4 });
  const times = (callers: number) => ({
    ...CPU_TIME,
    ours: cell("CPU µs per command", { callers, state: "warm", system: "open" }),
    theirs: cell("CPU µs per command", { callers, state: "warm", system: "hashicorp/raft" }),
  });
  return [
    { what: "CPU time per command, 64 callers", ...times(64) },
    { what: "CPU time per command, one caller", ...times(1) },
  ];
}

function documents(): readonly Comparison[] {
  const cell = runBenchmark(["hocuspocus", "--quick"], { ROUNDS: 1 });
  const [ours, theirs] = [{ server: "one node" }, { server: "Hocuspocus" }];
  const perEdit = (server: typeof ours): number => 1e6 / cell("edits per CPU s", server);
  return [
    { what: "CPU time per edit, 900 editors", ...CPU_TIME, ours: perEdit(ours), theirs: perEdit(theirs) },
    {
      what: "memory, 300 open documents",
      ...MEMORY,
      ours: cell("MB per process", ours),
      theirs: cell("MB per process", theirs),
    },
  ];
}

function transactions(): readonly Comparison[] {
  const cell = runBenchmark(["run-cost"], { MS: 700 });
  const total = (what: string): number => 1000 * (cell("client ms", { what }) + cell("servers ms", { what }));
  const what = "CPU time, two databases (prepare and commit)";
  return [{ what, ...CPU_TIME, ours: total("run"), theirs: total("bare prepares and commits") }];
}

function mesh(): readonly Comparison[] {
  const cell = runBenchmark(["mesh-cost", "--only", "memory"]);
  const sizes = (type: string) => ({ ...MEMORY, ours: cell("MB", { type }), theirs: cell("Redis MB", { type }) });
  const message = runBenchmark(["mesh-messages", "--members", "3", "--rates", "200"]);
  const delays = { ours: message("delay ms", {}), theirs: message("Redis delay ms", {}) };
  return [
    { what: "delay of a message, 3 members", unit: "ms", better: "lower", ...delays },
    { what: "CPU time of a message, 3 members", ...CPU_TIME, ours: message("µs", {}), theirs: message("Redis µs", {}) },
    { what: "memory for 100,000 counters", ...sizes("counters") },
    { what: "memory for 100,000 counters with a TTL", ...sizes("expiring counters") },
    { what: "memory for 100,000 registers", ...sizes("registers") },
  ];
}

function crdts(): readonly Comparison[] {
  const text = runBenchmark(["crdt", "--quick", "--only", "remote"]);
  const list = runBenchmark(["catch-up"]);
  const yjsMs = text("Yjs", {});
  const missed = { work: "bytes: one title changed (target: 3)" };
  return [
    {
      what: "CPU time to merge 20,000 text edits",
      unit: "ms",
      better: "lower",
      ours: yjsMs * text("ours/Yjs", {}),
      theirs: yjsMs,
    },
    {
      what: "download after one missed edit",
      unit: "bytes",
      better: "lower",
      ours: list("Quorate", missed),
      theirs: list("Yjs", missed),
    },
  ];
}

function ethereum(): readonly Comparison[] {
  const cell = runBenchmark(["ethereum-token"], { ROUNDS: 2 });
  const times = (work: string) => ({
    ...CPU_TIME,
    ours: cell("CPU µs each", { work, server: "quorate" }),
    theirs: cell("CPU µs each", { work, server: "hardhat 3" }),
  });
  return [
    { what: "CPU time per token transfer", ...times("transfer, 250 in a block") },
    { what: "CPU time per call between contracts", ...times("call between contracts") },
  ];
}

/** Runs a program, and returns the first version number that it prints. */
function versionFrom(program: string, ...args: readonly string[]): string {
  return /\d+\.\d+\.\d+/.exec(execFileSync(program, args, { encoding: "utf8" }))![0];
}

function npmVersion(manifest: string): string {
  return (JSON.parse(readFileSync(manifest, "utf8")) as { readonly version: string }).version;
}

const debianVersion = (name: string): string => versionFrom("dpkg-query", "--show", name);
const peerVersion = (peer: string, name: string): string =>
  npmVersion(peerFile(peer, `node_modules/${name}/package.json`));
const etcdPeer = (): string => `etcd ${versionFrom(etcdProgram("etcd"), "--version")}`;

/** All products, in the order of the table's rows. Each key is the name that `--only` accepts. */
export const PRODUCTS: Readonly<Record<string, Product>> = {
  locks: { name: "Distributed lock", peer: () => `Redlock ${peerVersion("redlock", "redlock")}`, measure: locks },
  etcd: { name: "etcd API", peer: etcdPeer, measure: etcd },
  zookeeper: { name: "ZooKeeper API", peer: () => `ZooKeeper ${debianVersion("zookeeper")}`, measure: zooKeeper },
  serf: { name: "Serf agent", peer: () => `Serf ${debianVersion("serf")}`, measure: serf },
  chubby: { name: "Chubby locks", peer: etcdPeer, measure: chubby },
  // tools/peers.sh builds this peer from Debian 12's sources, which have this version.
  raft: { name: "Raft library", peer: () => "hashicorp/raft 1.1.2", measure: raft },
  documents: {
    name: "Documents",
    peer: () => `Hocuspocus ${peerVersion("hocuspocus", "@hocuspocus/server")}`,
    measure: documents,
  },
  transactions: { name: "Transactions", peer: () => "plain SQL, without recovery", measure: transactions },
  mesh: {
    name: "Mesh",
    peer: () => `Redis ${versionFrom(peerFile("redis", "env/bin/redis-server"), "--version")}`,
    measure: mesh,
  },
  crdts: {
    name: "CRDTs",
    peer: () => `Yjs ${npmVersion(fileURLToPath(import.meta.resolve("yjs/package.json")))}`,
    measure: crdts,
  },
  ethereum: { name: "Ethereum node", peer: () => `Hardhat ${peerVersion("solidity", "hardhat")}`, measure: ethereum },
};
