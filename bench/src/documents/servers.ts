/**
 * A common interface for collaborative-editing servers, and a measurement of their CPU time and memory while people
 * type.
 */

import { setTimeout as pause } from "node:timers/promises";

import { NAMES } from "@quorate/testkit/cluster";

import { cpuSeconds, HOST, residentMegabytes, startQuorate } from "../clusters.ts";
import { percentile, type Row } from "../report.ts";
import { DocumentLoad, type LoadSettings } from "./documents-load.ts";

const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 3);

/**
 * Source code of the Hocuspocus server. It has the default settings, except that it does not disconnect idle editors.
 * Our editors are idle whenever another server is being measured.
 */
export const HOCUSPOCUS = `
const { createRequire } = require("node:module");
const [folder, connectionString, address, port, redisPort] = process.argv.slice(1);
const peer = createRequire(folder + "/");
const pool = new (peer("pg").Pool)({ connectionString });
const database = new (peer("@hocuspocus/extension-database").Database)({
  fetch: async ({ documentName }) =>
    (await pool.query("SELECT data FROM documents WHERE name = $1", [documentName])).rows[0]?.data ?? null,
  store: ({ documentName, state }) =>
    pool.query("INSERT INTO documents VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET data = $2", [documentName, state]),
});
const redis = redisPort ? [new (peer("@hocuspocus/extension-redis").Redis)({ host: address, port: Number(redisPort) })] : [];
const server = new (peer("@hocuspocus/server").Server)({ address, port: Number(port), quiet: true, timeout: 3_600_000, extensions: [...redis, database] });
pool.query("CREATE TABLE IF NOT EXISTS documents (name text PRIMARY KEY, data bytea)").then(() => server.listen()).then(() => console.log("listens"));
`;

/** Source of an application that embeds Quorate. With an empty `dataDir`, its log is in PostgreSQL. */
export const EMBEDDED = `
const [folder, connectionString, address, port, entry, dataDir, isExporting] = process.argv.slice(1);
const pool = new (require("node:module").createRequire(folder + "/")("pg").Pool)({ connectionString });
import(entry).then(async ({ Documents, postgresHooks }) => {
  await pool.query("CREATE TABLE IF NOT EXISTS documents (name text PRIMARY KEY, data bytea)");
  const { load, change } = postgresHooks(pool);
  const documents = await Documents.start({ ...(dataDir ? { dataDir } : { database: pool }), load, ...(isExporting && { change }) });
  documents.mount(require("node:http").createServer().listen(Number(port), address, () => console.log("listens")), "/");
  process.once("SIGTERM", () => documents.close().finally(() => process.exit()));
});
`;

export interface Server {
  readonly name: string;
  readonly urls: readonly string[];
  readonly pids: readonly number[];
  readonly stop: () => Promise<void>;
}

export interface Measured {
  readonly name: string;
  /** Edits per second of processor time, of all processes together. */
  readonly rate: number;
  /** Memory of the server's largest process. */
  readonly megabytes: number;
  /** Median time in milliseconds until an edit has reached all other editors. */
  readonly p50: number;
  readonly p99: number;
}

/** @param checkout - Another checkout of this repository, whose program is started instead of ours. */
export async function startNodes(nodes: number, checkout?: string): Promise<Server> {
  const cluster = startQuorate({ services: "documents", names: NAMES.slice(0, nodes) }, checkout);
  await cluster.ready;
  const urls = cluster.ports.map((port) => `ws://${HOST}:${port - 2}/documents`);
  const name = nodes === 1 ? "one node" : `${nodes} nodes`;
  return { name, urls, pids: cluster.pids(), stop: cluster.stop };
}

/** Lets people type on each of the servers in turn. */
export async function measureTyping(
  servers: readonly Server[],
  settings: LoadSettings,
  usualMs: number,
): Promise<readonly Measured[]> {
  const roundMs = Number(process.env["QUORATE_BENCH_MS"] ?? usualMs);
  const loads: DocumentLoad[] = [];
  try {
    loads.push(...(await Promise.all(servers.map(({ urls }) => DocumentLoad.open(urls, settings)))));
    // Warm up the servers before measuring.
    await Promise.all(loads.map((load) => load.type(roundMs / 2)));
    const rounds = servers.map(() => ({ letters: 0, cpu: 0, p50: [] as number[], p99: [] as number[] }));
    await pause(settings.storeMs ?? 0);
    for (let left = ROUNDS; left > 0; left--) {
      for (const [i, { pids }] of servers.entries()) {
        const total = rounds[i]!;
        const before = cpuSeconds(pids);
        const { letters, delays } = await loads[i]!.type(roundMs);
        await pause(settings.storeMs ?? 0);
        total.letters += letters;
        total.cpu += cpuSeconds(pids) - before;
        total.p50.push(percentile(delays, 0.5));
        total.p99.push(percentile(delays, 0.99));
      }
    }
    return servers.map(({ name, pids }, i) => {
      const { letters, cpu, p50, p99 } = rounds[i]!;
      const megabytes = Math.max(...residentMegabytes(pids));
      return { name, rate: letters / cpu, megabytes, p50: median(p50), p99: median(p99) };
    });
  } finally {
    for (const load of loads) load.close();
  }
}

export function rowOf({ name, rate, megabytes, p50, p99 }: Measured, peer: Measured): Row {
  return {
    server: name,
    "edits per CPU s": Math.round(rate),
    ratio: (rate / peer.rate).toFixed(2),
    "MB per process": megabytes,
    "MB ratio": (megabytes / peer.megabytes).toFixed(2),
    "p50 ms": p50.toFixed(1),
    "p99 ms": p99.toFixed(1),
  };
}

function median(values: readonly number[]): number {
  return percentile(Float64Array.from(values), 0.5);
}
