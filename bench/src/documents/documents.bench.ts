/**
 * Simulates a thousand people typing into a hundred documents. Quorate runs on one node and on three, and syncs each
 * edit to disk. We compare it with y-websocket's own server, which writes to LevelDB without syncing. Install that
 * server in DIR:
 *
 *     npm install --prefix DIR @y/websocket-server@0.1.1 yjs@13.6.33
 *     npm run bench -w bench -- documents --peer DIR
 *
 * Later versions of that server lose all edits from clients with Yjs 13. Each document begins with a text of 20,000
 * edits. The servers take turns. `QUORATE_BENCH_ROUNDS` is the number of rounds (3), and `QUORATE_BENCH_MS` is the
 * length of a round (8,000).
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";

import { Program } from "@quorate/testkit/programs";

import { HOST, nextPortBase } from "../clusters.ts";
import { report } from "../report.ts";
import { fill, type LoadSettings, writtenText } from "./documents-load.ts";
import { type Measured, measureTyping, rowOf, type Server, startNodes } from "./servers.ts";

const PEOPLE = 10;
const SETTINGS: LoadSettings = {
  documents: 100,
  peoplePerDocument: PEOPLE,
  lettersPerSecond: 3,
  content: writtenText(PEOPLE, 20_000),
  provider: "y-websocket",
};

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

/** Lets people type on each of the servers in turn. */
async function measure(starts: readonly (() => Promise<Server>)[]): Promise<readonly Measured[]> {
  const servers: Server[] = [];
  try {
    for (const start of starts) servers.push(await start());
    for (const server of servers) await fill(server.urls, SETTINGS);
    return await measureTyping(servers, SETTINGS, 8000);
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
  }
}

const at = process.argv.indexOf("--peer");
const peer = at < 0 ? undefined : process.argv[at + 1];
if (peer === undefined) console.error("without --peer DIR there is no comparison: see --help");
const beside = peer === undefined ? [] : [() => startPeer(peer)];
const measured = await measure([() => startNodes(1), ...beside]);
const floor = measured.at(-1)!;
report(
  "1,000 people type into 100 documents, 10 in each",
  measured.map((each) => rowOf(each, floor)),
);
// The three-node cluster is measured separately, because a small machine cannot run all servers at once.
report(
  "the same on three nodes",
  (await measure([() => startNodes(3)])).map((each) => rowOf(each, floor)),
);
