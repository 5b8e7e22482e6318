/**
 * A thousand people typing into a hundred documents: on one node and on three, with each edit synced to disk, beside
 * y-websocket's own server, which writes to LevelDB without syncing. DIR must have that server:
 *
 *     npm install --prefix DIR @y/websocket-server@0.1.1 yjs@13.6.33
 *     npm run bench -w bench -- documents --peer DIR
 *
 * Later versions of that server lose all edits of clients with Yjs 13. Each document begins with a text of 20,000 edits.
 * `QUORATE_BENCH_ROUNDS` is the number of rounds (3), which alternate between the servers, and `QUORATE_BENCH_MS` the
 * length of one (8,000).
 */

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { NAMES } from "@quorate/testkit/cluster";
import { Program } from "@quorate/testkit/programs";
import * as Y from "yjs";

import { cpuSeconds, nextPortBase, startQuorate, HOST } from "../clusters.ts";
import { GENERATED, readTrace } from "../crdt/crdt-traces.ts";
import { percentile, report, type Row } from "../report.ts";
import { type Content, DocumentLoad, type LoadSettings, type Place } from "./documents-load.ts";

const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 3);
const ROUND_MS = Number(process.env["QUORATE_BENCH_MS"] ?? 8000);
const PEOPLE = 10;
const SETTINGS: LoadSettings = {
  documents: 100,
  peoplePerDocument: PEOPLE,
  lettersPerSecond: 3,
  content: writtenText(PEOPLE),
};

interface Server {
  readonly name: string;
  readonly urls: readonly string[];
  readonly pids: readonly number[];
  readonly stop: () => Promise<void>;
}

interface Measured {
  readonly name: string;
  /** Edits per second of processor time. */
  readonly rate: number;
  /** Of the largest process. */
  readonly megabytes: number;
  /** Milliseconds until all others have an edit. */
  readonly p50: number;
  readonly p99: number;
}

async function startNodes(nodes: number): Promise<Server> {
  const cluster = startQuorate({ services: "documents", names: NAMES.slice(0, nodes) });
  await cluster.ready;
  const urls = cluster.ports.map((port) => `ws://${HOST}:${port - 2}/documents`);
  const name = nodes === 1 ? "one node" : `${nodes} nodes`;
  return { name, urls, pids: cluster.pids(), stop: cluster.stop };
}

async function startPeer(directory: string): Promise<Server> {
  const data = mkdtempSync(path.join(tmpdir(), "y-websocket-"));
  const port = nextPortBase();
  const program = path.resolve(directory, "node_modules/@y/websocket-server/src/server.js");
  const child = new Program(process.execPath, [program], { HOST, PORT: `${port}`, YPERSISTENCE: data });
  await child.prints(/running/);
  const stop = async (): Promise<void> => {
    await child.terminate();
    rmSync(data, { recursive: true, force: true });
  };
  return { name: "@y/websocket-server", urls: [`ws://${HOST}:${port}`], pids: [child.pid], stop };
}

/** A text as one person writes it, with corrections, and a place in it for each of the others. */
function writtenText(people: number): Content {
  const doc = new Y.Doc();
  const client = 0;
  doc.clientID = client;
  const text = doc.getText("text");
  for (const { patches } of readTrace("", GENERATED).txns) {
    for (const [at, deleted, inserted] of patches) {
      if (deleted > 0) text.delete(at, deleted);
      if (inserted !== "") text.insert(at, inserted);
    }
  }
  const clockAt = (index: number): number => {
    return Y.createRelativePositionFromTypeIndex(text, index).item!.clock;
  };
  const places = Array.from({ length: people }, (_, person): Place => {
    const at = Math.floor(((person + 0.5) * text.length) / people);
    return [clockAt(at - 1), clockAt(at)];
  });
  return { client, update: Y.encodeStateAsUpdate(doc), places };
}

function megabytesOf(pid: number): number {
  return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))![1]) / 1024;
}

function median(values: readonly number[]): number {
  return percentile(Float64Array.from(values), 0.5);
}

/** Lets people type on each of the servers in turn. Returns a row for each, without ratios. */
async function measure(starts: readonly (() => Promise<Server>)[]): Promise<readonly Measured[]> {
  const servers: Server[] = [];
  const loads: DocumentLoad[] = [];
  try {
    for (const start of starts) servers.push(await start());
    for (const { urls } of servers) loads.push(await DocumentLoad.open(urls, SETTINGS));
    // To warm up.
    for (const load of loads) await load.type(ROUND_MS / 2);
    const rounds = servers.map(() => ({ letters: 0, cpu: 0, p50: [] as number[], p99: [] as number[] }));
    for (let left = ROUNDS; left > 0; left--) {
      for (const [i, { pids }] of servers.entries()) {
        const total = rounds[i]!;
        const before = cpuSeconds(pids);
        const { letters, delays } = await loads[i]!.type(ROUND_MS);
        total.letters += letters;
        total.cpu += cpuSeconds(pids) - before;
        total.p50.push(percentile(delays, 0.5));
        total.p99.push(percentile(delays, 0.99));
      }
    }
    return servers.map(({ name, pids }, i) => {
      const { letters, cpu, p50, p99 } = rounds[i]!;
      const megabytes = Math.max(...pids.map(megabytesOf));
      return { name, rate: letters / cpu, megabytes, p50: median(p50), p99: median(p99) };
    });
  } finally {
    for (const load of loads) load.close();
    await Promise.all(servers.map((server) => server.stop()));
  }
}

const at = process.argv.indexOf("--peer");
const peer = at < 0 ? undefined : process.argv[at + 1];
if (peer === undefined) console.error("without --peer DIR there is no comparison: see --help");
const beside = peer === undefined ? [] : [() => startPeer(peer)];
const measured = await measure([() => startNodes(1), ...beside]);
const floor = measured.at(-1)!;
const rowOf = ({ name, rate, megabytes, p50, p99 }: Measured): Row => ({
  server: name,
  "edits per CPU s": Math.round(rate),
  ratio: (rate / floor.rate).toFixed(2),
  "MB per process": Math.round(megabytes),
  "MB ratio": (megabytes / floor.megabytes).toFixed(2),
  "p50 ms": p50.toFixed(1),
  "p99 ms": p99.toFixed(1),
});
report("1,000 people type into 100 documents, 10 in each", measured.map(rowOf));
// Afterwards, since all servers together are too much for a small machine.
report("the same on three nodes", (await measure([() => startNodes(3)])).map(rowOf));
