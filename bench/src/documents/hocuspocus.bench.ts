/**
 * Compares Quorate, both standalone and embedded, with Hocuspocus 4 and its database extension on PostgreSQL. A
 * thousand documents are open, with three editors each. We measure the time to open a stored document, and the CPU time
 * and memory while people type. PostgreSQL's own CPU time and memory are not counted.
 *
 *     npm run peers -- debian hocuspocus
 *     npm run bench -w bench -- hocuspocus
 *
 * Each document begins with a text of 3,000 edits. Each editor
 * types a letter every two seconds, and moves its cursor.
 *
 * `QUORATE_BENCH_NODES` is the size of the cluster (1), and `QUORATE_BENCH_ROUNDS` the number of rounds (3).
 * `QUORATE_BENCH_MS` is the length of a round (10,000, the longest that Hocuspocus waits before it stores a document).
 * `--quick` opens 300 documents, and leaves out the embedded server and the time to open.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";

import { cpuSeconds, HOST, nextPortBase } from "../clusters.ts";
import { percentile, report, type Row } from "../report.ts";
import { setting } from "../samples.ts";
import { fill, type LoadSettings, timeToOpen, writtenText } from "./documents-load.ts";
import { HOCUSPOCUS, measureTyping, type Server, startNodes } from "./servers.ts";

const IS_QUICK = process.argv.includes("--quick");
const NODES = setting("NODES", 1);
const PEOPLE = 3;
const SETTINGS: LoadSettings = {
  documents: IS_QUICK ? 300 : 1000,
  peoplePerDocument: PEOPLE,
  lettersPerSecond: 0.5,
  content: writtenText(PEOPLE, 3000),
  provider: "hocuspocus",
  hasCursors: true,
  storeMs: 2500,
};
/** How long to wait for the nodes to close their idle documents. */
const CLOSING_MS = 45_000;
/** Number of documents that are opened one after another to measure the time to open. */
const OPENED = 200;

/** Source of a program that embeds a Quorate node in its own thread and HTTP server, the way Hocuspocus is run. */
const EMBEDDED = `
const [entry, dataDir, address, port] = process.argv.slice(1);
import(entry).then(async ({ Documents }) => {
  const documents = await Documents.start({ dataDir, flags: { documentsAnonymous: true } });
  documents.mount(require("node:http").createServer().listen(Number(port), address, () => console.log("listens")));
});
`;

async function startEmbedded(): Promise<Server> {
  const data = mkdtempSync(path.join(tmpdir(), "documents-"));
  const port = nextPortBase();
  const entry = import.meta.resolve("quorate/node");
  const child = new Program(process.execPath, ["-e", EMBEDDED, entry, data, HOST, `${port}`]);
  const stop = async (): Promise<void> => {
    await child.killed();
    rmSync(data, { recursive: true });
  };
  await child.prints(/listens/);
  return { name: "embedded", urls: [`ws://${HOST}:${port}/documents`], pids: [child.pid], stop };
}

async function startHocuspocus(): Promise<Server> {
  const postgres = new PostgresServer();
  await postgres.start();
  const port = nextPortBase();
  const url = postgres.url.replace("@", `:${postgres.password}@`);
  const flags = ["-e", HOCUSPOCUS, peerFile("hocuspocus", ""), url, HOST, `${port}`];
  const child = new Program(process.execPath, flags);
  const stop = async (): Promise<void> => {
    await child.killed();
    await postgres.remove();
  };
  await child.prints(/listens/);
  return { name: "Hocuspocus", urls: [`ws://${HOST}:${port}`], pids: [child.pid], stop };
}

/** Measures the time to open a document. Each sampled document is opened on every server in turn. */
async function measureOpening(servers: readonly Server[]): Promise<readonly Row[]> {
  const times = servers.map(() => new Float64Array(OPENED));
  const before = servers.map(({ pids }) => cpuSeconds(pids));
  for (let document = 0; document < OPENED; document++) {
    for (const [i, { urls }] of servers.entries()) times[i]![document] = await timeToOpen(urls[0]!, document, SETTINGS);
  }
  return servers.map(({ name, pids }, i) => ({
    server: name,
    "p50 ms": percentile(times[i]!, 0.5).toFixed(2),
    ratio: (percentile(times[i]!, 0.5) / percentile(times.at(-1)!, 0.5)).toFixed(2),
    "CPU ms": ((1000 * (cpuSeconds(pids) - before[i]!)) / OPENED).toFixed(2),
  }));
}

const servers: Server[] = [];
try {
  servers.push(await startNodes(NODES));
  if (!IS_QUICK) servers.push(await startEmbedded());
  servers.push(await startHocuspocus());
  await Promise.all(servers.map(({ urls }) => fill(urls, SETTINGS)));
  if (!IS_QUICK) {
    await pause(CLOSING_MS);
    report("opening a stored document", await measureOpening(servers));
  }
  const samples = await measureTyping(servers, SETTINGS, 10_000);
  samples.print(`${PEOPLE * SETTINGS.documents} people type into ${SETTINGS.documents} documents`);
} finally {
  await Promise.all(servers.map((server) => server.stop()));
}
