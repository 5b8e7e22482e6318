/**
 * A common interface for collaborative-editing servers, and a measurement of their CPU time and memory while people
 * type.
 */

import { setTimeout as pause } from "node:timers/promises";

import { NAMES } from "@quorate/testkit/cluster";

import { cpuSeconds, HOST, residentMegabytes, startQuorate } from "../clusters.ts";
import { percentile } from "../report.ts";
import { counted, OURS, Samples, setting } from "../samples.ts";
import { DocumentLoad, type LoadSettings } from "./documents-load.ts";

const ROUNDS = setting("ROUNDS", 3);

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
  const documents = await Documents.start({ ...(dataDir ? { dataDir } : { database: pool }), load, ...(isExporting && { change }), flags: { documentsAnonymous: true } });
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

export async function startNodes(nodes: number): Promise<Server> {
  const cluster = startQuorate({ services: "documents", names: NAMES.slice(0, nodes) });
  await cluster.ready;
  const urls = cluster.ports.map((port) => `ws://${HOST}:${port - 2}/documents`);
  return { name: OURS, urls, pids: cluster.pids(), stop: cluster.stop };
}

/** Lets people type on each of the servers in turn. */
export async function measureTyping(
  servers: readonly Server[],
  settings: LoadSettings,
  usualMs: number,
): Promise<Samples> {
  const roundMs = setting("MS", usualMs);
  const loads: DocumentLoad[] = [];
  try {
    loads.push(...(await Promise.all(servers.map(({ urls }) => DocumentLoad.open(urls, settings)))));
    // Warm up the servers before measuring.
    await Promise.all(loads.map((load) => load.type(roundMs / 2)));
    const samples = new Samples();
    const editors = counted(settings.documents * settings.peoplePerDocument, "editor");
    await pause(settings.storeMs ?? 0);
    for (let left = ROUNDS; left > 0; left--) {
      for (const [i, { name, pids }] of servers.entries()) {
        const before = cpuSeconds(pids);
        const { letters, delays } = await loads[i]!.type(roundMs);
        await pause(settings.storeMs ?? 0);
        samples.add(name, `CPU time per edit, ${editors}`, (1e6 * (cpuSeconds(pids) - before)) / letters, "µs");
        samples.add(name, `median delay of an edit, ${editors}`, percentile(delays, 0.5), "ms");
        samples.add(name, `p99 delay of an edit, ${editors}`, percentile(delays, 0.99), "ms");
        samples.add(
          name,
          `memory, ${counted(settings.documents, "open document")}`,
          Math.max(...residentMegabytes(pids)),
          "MB",
        );
      }
    }
    return samples;
  } finally {
    for (const load of loads) load.close();
  }
}
