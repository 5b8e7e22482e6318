/**
 * Measures what storage in PostgreSQL costs an application, with embedded Quorate and with Hocuspocus 4. Both run
 * with their default settings, on the same table layout. PostgreSQL's own CPU time is not counted.
 *
 *     npm run peers -- debian hocuspocus
 *     npm run bench -w bench -- document-storage
 *
 * It opens a document of 2.5 MB, types six bursts of five letters into it, and waits after each burst until the row has
 * changed. Then it opens 300 stored documents of 3,000 edits for the first time.
 *
 * `QUORATE_BENCH_SCALE` (1) shrinks both for a trial run. `QUORATE_BENCH_PROFILE` names a directory for CPU profiles.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import pg from "pg";
import * as Y from "yjs";

import { cpuSeconds, HOST, nextPortBase } from "../clusters.ts";
import { report } from "../report.ts";
import { type Content, DocumentLoad, type LoadSettings, timeToOpen, writtenText } from "./documents-load.ts";
import { EMBEDDED, HOCUSPOCUS } from "./servers.ts";

const SCALE = Number(process.env["QUORATE_BENCH_SCALE"] ?? 1);
const PROFILE = process.env["QUORATE_BENCH_PROFILE"];
const DOCUMENTS = Math.ceil(300 * SCALE);
const SESSIONS = Math.ceil(2330 * SCALE);
const EDITS_PER_SESSION = 250;
const BURSTS = 6;
const LETTERS = 5;
/** Time for a server to finish background work, such as closing documents, before its CPU time is read. */
const SETTLE_MS = 1000;

/** A text with a long history: each session types and corrects at a few places, under a client id of its own. */
function longHistory(): Content {
  const doc = new Y.Doc();
  const text = doc.getText("text");
  doc.clientID = 0;
  text.insert(0, "ab");
  let seed = 1;
  const below = (count: number): number => (seed = (seed * 48_271) % 2_147_483_647) % count;
  for (let session = 0; session < SESSIONS; session++) {
    doc.clientID = 2 ** 31 + session;
    doc.transact(() => {
      // Edit near the start, because Yjs would take minutes to find random positions in so long a list.
      let at = 2 + below(Math.min(200, text.length - 1));
      for (let edit = 0; edit < EDITS_PER_SESSION; edit++) {
        if (below(6) === 0 && at > 2) text.delete(--at, 1);
        else text.insert(at++, String.fromCharCode(97 + below(26)));
      }
    });
  }
  return { client: 0, update: Y.encodeStateAsUpdate(doc), places: [[0, 1]] };
}

const settingsOf = (content: Content): LoadSettings => {
  return { documents: 1, peoplePerDocument: 1, lettersPerSecond: 0, content, provider: "hocuspocus" };
};

const STEPS = ["opening the large one", "storing its edits", "opening the small ones"];

/** Returns the CPU seconds of one server for each of the {@link STEPS}. */
async function measure(source: string, ...flags: string[]): Promise<readonly number[]> {
  const port = nextPortBase();
  const url = `ws://${HOST}:${port}`;
  const profiling = PROFILE === undefined ? [] : ["--cpu-prof", `--cpu-prof-dir=${PROFILE}`];
  const all = [...profiling, "-e", source, peerFile("hocuspocus", ""), databaseUrl, HOST, `${port}`, ...flags];
  const server = new Program(process.execPath, all);
  const timed = async (work: () => Promise<void>): Promise<number> => {
    await pause(SETTLE_MS);
    const before = cpuSeconds([server.pid]);
    await work();
    await pause(SETTLE_MS);
    return cpuSeconds([server.pid]) - before;
  };
  const rowVersion = async (): Promise<unknown> =>
    (await db.query<{ xmin: string }>("SELECT xmin::text FROM documents WHERE name = 'bench-0'")).rows[0]!.xmin;
  try {
    await server.prints(/listens/);
    await db.query("INSERT INTO documents SELECT 'bench-' || n, $1 FROM generate_series(1, $2) AS n", [
      small.update,
      DOCUMENTS,
    ]);
    await db.query("INSERT INTO documents VALUES ('bench-0', $1)", [large.update]);
    let load!: DocumentLoad;
    const openingLarge = await timed(async () => void (load = await DocumentLoad.open([url], settingsOf(large))));
    const storing = await timed(async () => {
      for (let burst = 0; burst < BURSTS; burst++) {
        const before = await rowVersion();
        for (let letter = 0; letter < LETTERS; letter++) await load.typeLetter();
        await until(async () => (await rowVersion()) !== before);
      }
    });
    const opening = await timed(async () => {
      for (let document = 1; document <= DOCUMENTS; document++) await timeToOpen(url, document, settingsOf(small));
    });
    load.close();
    return [openingLarge, storing, opening];
  } finally {
    await server.terminate();
    await db.query("DROP TABLE IF EXISTS documents");
  }
}

const [small, large] = [writtenText(1, 3000), longHistory()];
const postgres = new PostgresServer();
await postgres.start();
const databaseUrl = postgres.url.replace("@", `:${postgres.password}@`);
const db = new pg.Pool({ connectionString: databaseUrl });
const dataDir = mkdtempSync(path.join(tmpdir(), "documents-"));
try {
  const entry = import.meta.resolve("quorate/node");
  const peer = await measure(HOCUSPOCUS);
  const results = {
    Hocuspocus: peer,
    "with dataDir": await measure(EMBEDDED, entry, dataDir, "export"),
    "with database": await measure(EMBEDDED, entry, "", "export"),
  };
  report(
    `CPU seconds, and their ratio to Hocuspocus: one document of ${large.update.length} bytes with ${BURSTS} stores, and ${DOCUMENTS} of ${small.update.length} bytes`,
    Object.entries(results).flatMap(([server, seconds]) =>
      STEPS.map((step, at) => ({
        server,
        step,
        "CPU s": seconds[at]!.toFixed(2),
        ratio: (seconds[at]! / peer[at]!).toFixed(2),
      })),
    ),
  );
} finally {
  await db.end();
  await postgres.remove();
  rmSync(dataDir, { recursive: true });
}
