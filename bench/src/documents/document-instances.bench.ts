/**
 * Measures what an edit costs on two instances without disks: Quorate with its log in PostgreSQL, and Hocuspocus 4 with
 * Redis and PostgreSQL. Both have their default settings, and a database server of their own, and they run at the same
 * time.
 *
 *     npm run peers -- debian redis hocuspocus-redis
 *     npm run bench -w bench -- document-instances
 *
 * Each document has about 120 kB and one editor on each instance, who types five letters a second for two seconds, and
 * then pauses for three. The processor time is that of all servers, including the pauses. A round is long enough for a
 * snapshot of each document.
 *
 * `QUORATE_BENCH_CASES` selects some of the {@link CASES}. `QUORATE_BENCH_ROUNDS` (3) and `QUORATE_BENCH_BURSTS` (18)
 * shorten a trial run.
 */

import { setTimeout as pause } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";

import { cpuSeconds, cpuSecondsWithChildren, HOST, nextPortBase } from "../clusters.ts";
import { percentile } from "../report.ts";
import { OURS, Samples, setting } from "../samples.ts";
import { DocumentLoad, writtenText } from "./documents-load.ts";
import { EMBEDDED, HOCUSPOCUS } from "./servers.ts";

interface Case {
  /** It is odd, so that a document's two editors get different instances. */
  readonly documents: number;
  readonly hasCursors?: boolean;
  /** Whether Quorate connects through PgBouncer. */
  readonly isPooled?: boolean;
  /** Whether Quorate also exports each document to the application's table. */
  readonly exports?: boolean;
}

const CASES: Readonly<Record<string, Case>> = {
  few: { documents: 3 },
  many: { documents: 21 },
  cursors: { documents: 21, hasCursors: true },
  pgbouncer: { documents: 21, isPooled: true },
  export: { documents: 21, exports: true },
};
const ROUNDS = setting("ROUNDS", 3);
const BURSTS = setting("BURSTS", 18);
const content = writtenText(2, 41_000);
const cleanups: (() => unknown)[] = [];

async function startProgram(file: string, args: readonly string[], ready: RegExp): Promise<number> {
  const program = new Program(file, args);
  cleanups.push(() => program.killed());
  await program.prints(ready);
  return program.pid;
}

/** Starts one of the two systems with its editors. Returns a function that measures a round. */
async function start(isQuorate: boolean, given: Case) {
  const postgres = new PostgresServer();
  cleanups.push(() => postgres.remove());
  await postgres.start();
  const [pids, redisPort, ports] = [[] as number[], `${nextPortBase()}`, [nextPortBase(), nextPortBase()]];
  let { url } = postgres;
  if (!isQuorate) {
    const flags = ["--bind", HOST, "--port", redisPort, "--save", ""];
    pids.push(await startProgram(peerFile("redis", "env/bin/redis-server"), flags, /Ready to accept/));
  } else if (given.isPooled) {
    const pooler = new PgBouncer(postgres);
    cleanups.push(() => pooler.remove());
    await pooler.start();
    pids.push(pooler.pid!);
    ({ url } = pooler);
  }
  const own = isQuorate ? [import.meta.resolve("quorate/node"), "", given.exports ? "export" : ""] : [redisPort];
  for (const port of ports) {
    const args = [
      peerFile("hocuspocus-redis", ""),
      url.replace("@", `:${postgres.password}@`),
      HOST,
      `${port}`,
      ...own,
    ];
    pids.push(await startProgram(process.execPath, ["-e", isQuorate ? EMBEDDED : HOCUSPOCUS, ...args], /listens/));
  }
  await postgres.sql(`INSERT INTO documents SELECT 'bench-' || n - 1, '\\x${Buffer.from(content.update).toString("hex")}'
    FROM generate_series(1, ${given.documents}) n`);
  const settings = { ...given, peoplePerDocument: 2, lettersPerSecond: 5, content, provider: "hocuspocus" } as const;
  const load = await DocumentLoad.open(
    ports.map((port) => `ws://${HOST}:${port}`),
    settings,
  );
  cleanups.push(() => load.close());
  const walBytes = async (): Promise<number> =>
    Number(await postgres.sql("SELECT pg_current_wal_insert_lsn() - '0/0'"));
  return async (bursts: number, samples: Samples): Promise<void> => {
    const [wal, servers, database] = [await walBytes(), cpuSeconds(pids), cpuSecondsWithChildren(postgres.pid!)];
    const delays: number[] = [];
    for (let left = bursts; left > 0; left--) {
      delays.push(...(await load.type(2000)).delays);
      await pause(3000);
    }
    const [inDatabase, letters] = [cpuSecondsWithChildren(postgres.pid!) - database, delays.length];
    const system = isQuorate ? OURS : "Hocuspocus";
    samples.add(
      system,
      "all servers' CPU time per edit",
      (1000 * (cpuSeconds(pids) - servers + inDatabase)) / letters,
      "ms",
    );
    samples.add(system, "PostgreSQL's CPU time per edit", (1000 * inDatabase) / letters, "ms");
    samples.add(system, "write-ahead log per edit", ((await walBytes()) - wal) / letters, "bytes");
    samples.add(system, "median delay of an edit", percentile(Float64Array.from(delays), 0.5), "ms");
    samples.add(system, "p99 delay of an edit", percentile(Float64Array.from(delays), 0.99), "ms");
  };
}

for (const name of process.env["QUORATE_BENCH_CASES"]?.split(",") ?? Object.keys(CASES)) {
  try {
    const [own, peer] = [await start(true, CASES[name]!), await start(false, CASES[name]!)];
    // One system types while the other pauses.
    const round = (bursts: number, samples: Samples) =>
      Promise.all([own(bursts, samples), pause(2500).then(() => peer(bursts, samples))]);
    const [warmUp, samples] = [new Samples(), new Samples()];
    await round(4, warmUp);
    for (let left = ROUNDS; left > 0; left--) await round(BURSTS, samples);
    samples.print(`${name}: one edit among ${CASES[name]!.documents} documents of ${content.update.length} bytes`);
  } finally {
    for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
  }
}
