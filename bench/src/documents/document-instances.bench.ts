/**
 * Measures what an edit costs on two instances without disks: Quorate with its log in PostgreSQL, and Hocuspocus 4 with Redis and
 * PostgreSQL. Both have their default settings, and a database server of their own, and they run at the same time.
 *
 *     npm run peers -- debian redis hocuspocus-redis
 *     npm run bench -w bench -- document-instances
 *
 * Each document has about 120 kB and one editor on each instance, who types five letters a second for two seconds, and then pauses for
 * three. The processor time is that of all servers, including the pauses. A round is long enough for a snapshot of each document.
 *
 * `QUORATE_BENCH_CASES` selects some of the {@link CASES}. `QUORATE_BENCH_ROUNDS` (3) and `QUORATE_BENCH_BURSTS` (18) shorten a trial run.
 */

import { readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { Program } from "@quorate/testkit/programs";

import { cpuSeconds, HOST, nextPortBase } from "../clusters.ts";
import { percentile, report } from "../report.ts";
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
  few: { documents: 5 },
  many: { documents: 21 },
  cursors: { documents: 21, hasCursors: true },
  pgbouncer: { documents: 21, isPooled: true },
  export: { documents: 21, exports: true },
};
const ROUNDS = Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 3);
const BURSTS = Number(process.env["QUORATE_BENCH_BURSTS"] ?? 18);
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
  return async (bursts: number) => {
    const [wal, servers, database] = [await walBytes(), cpuSeconds(pids), secondsWithChildren(postgres.pid!)];
    const delays: number[] = [];
    for (let left = bursts; left > 0; left--) {
      delays.push(...(await load.type(2000)).delays);
      await pause(3000);
    }
    const [inDatabase, letters] = [secondsWithChildren(postgres.pid!) - database, delays.length];
    return {
      "CPU ms": (1000 * (cpuSeconds(pids) - servers + inDatabase)) / letters,
      "CPU ms in PostgreSQL": (1000 * inDatabase) / letters,
      "WAL bytes": ((await walBytes()) - wal) / letters,
      "delay p50 ms": percentile(Float64Array.from(delays), 0.5),
      "delay p99 ms": percentile(Float64Array.from(delays), 0.99),
    };
  };
}

/** Returns the processor time of a process and of its children, including those that have ended. */
function secondsWithChildren(pid: number): number {
  const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8").split(" ").filter(Boolean).map(Number);
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)!.split(" ");
  try {
    return cpuSeconds([pid, ...children]) + (Number(fields[13]) + Number(fields[14])) / 100;
  } catch {
    // A child has just ended.
    return secondsWithChildren(pid);
  }
}

const shown = (values: readonly number[], share = 0.5): string =>
  percentile(Float64Array.from(values), share).toFixed(2);

for (const name of process.env["QUORATE_BENCH_CASES"]?.split(",") ?? Object.keys(CASES)) {
  try {
    const [own, peer] = [await start(true, CASES[name]!), await start(false, CASES[name]!)];
    // One system types while the other pauses.
    const round = (bursts: number) => Promise.all([own(bursts), pause(2500).then(() => peer(bursts))]);
    const [warmUp] = await round(4);
    const rounds: Readonly<Record<string, number>>[][] = [];
    while (rounds.length < ROUNDS) rounds.push(await round(BURSTS));
    const rows = Object.keys(warmUp).map((figure) => {
      const [ours, theirs] = [rounds.map(([each]) => each![figure]!), rounds.map(([, each]) => each![figure]!)];
      const ratios = ours.map((value, at) => value / theirs[at]!);
      return {
        figure,
        Quorate: shown(ours),
        Hocuspocus: shown(theirs),
        ratio: shown(ratios),
        range: `${shown(ratios, 0)} to ${shown(ratios, 1)}`,
      };
    });
    report(`${name}: one edit among ${CASES[name]!.documents} documents of ${content.update.length} bytes`, rows);
  } finally {
    for (const cleanup of cleanups.splice(0).toReversed()) await cleanup();
  }
}
