/**
 * Counts what a fleet's cron jobs cost its PostgreSQL: 20 instances with 12 jobs that are due every minute, beside
 * Graphile Worker with its default settings. The two run at the same time, in separate databases of one server, whose
 * log has every statement.
 *
 *     npm run bench -w bench -- postgres-jobs
 *
 * It needs `npm run peers -- debian graphile-worker`. Each round is one minute.
 */

import { createRequire } from "node:module";
import { setTimeout as pause } from "node:timers/promises";

import { peerFile } from "@quorate/testkit/peers/installed";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { connect } from "quorate";

import { OURS, Samples, setting } from "../samples.ts";

const ROUNDS = setting("ROUNDS", 2);
const INSTANCES = 20;
const JOBS = Array.from({ length: 12 }, (_, n) => `job${n}`);
const MINUTE_MS = 60_000;
/** A run takes this long, so that the other instances find it in progress. */
const WORK_MS = 200;

interface Fleet {
  readonly system: string;
  readonly database: string;
  /** Starts one instance, and returns the function that stops it. */
  readonly start: (address: string, work: () => Promise<void>) => Promise<() => Promise<void>>;
}

const graphile = createRequire(peerFile("graphile-worker", "package.json"))("graphile-worker");
const FLEETS: readonly Fleet[] = [
  {
    system: OURS,
    database: "ours",
    async start(address, work) {
      const q = connect(address);
      for (const name of JOBS) void q.every(name, { cron: "* * * * *" }, work);
      await q.jobs({ prefix: "" });
      return () => q.close({ timeoutMs: 10_000 });
    },
  },
  {
    system: "Graphile Worker",
    database: "theirs",
    async start(connectionString, work) {
      const runner = await graphile.run({
        connectionString,
        crontab: JOBS.map((name) => `* * * * * ${name}`).join("\n"),
        taskList: Object.fromEntries(JOBS.map((name) => [name, work])),
        logger: new graphile.Logger(() => () => {}),
        noHandleSignals: true,
      });
      return () => runner.stop();
    },
  },
];

const server = new PostgresServer();
const samples = new Samples();
const runs = new Map<string, number>();
const stops: (() => Promise<void>)[] = [];

try {
  await server.start(["log_statement=all", "log_line_prefix=%d ", "max_connections=300"]);
  for (const { database, start } of FLEETS) {
    const address = await server.addDatabase(database);
    const work = (): Promise<void> => (runs.set(database, runs.get(database)! + 1), pause(WORK_MS));
    for (let n = 0; n < INSTANCES; n++) stops.push(await start(address, work));
  }
  // Let the start settle, and keep the rounds' ends away from the due times.
  await pause(5000);
  const second = new Date().getSeconds();
  if (second < 10 || second > 55) await pause(1000 * ((70 - second) % 60));
  for (let round = 0; round < ROUNDS; round++) {
    const before = FLEETS.map(({ database }) => server.loggedStatements(`${database} `));
    for (const { database } of FLEETS) runs.set(database, 0);
    await pause(MINUTE_MS);
    for (const [i, { system, database }] of FLEETS.entries()) {
      if (runs.get(database) !== JOBS.length)
        throw new Error(`${system} has made ${runs.get(database)} runs in a minute`);
      const statements = server.loggedStatements(`${database} `) - before[i]!;
      samples.add(
        system,
        `SQL sent per minute by ${INSTANCES} instances with ${JOBS.length} jobs`,
        statements,
        "statements",
      );
    }
  }
  samples.print("Cron jobs on PostgreSQL");
} finally {
  await Promise.all(stops.map((stop) => stop()));
  await server.remove();
}
