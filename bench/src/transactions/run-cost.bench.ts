/**
 * Measures what `run` costs in processor time, counting the client and both database servers together. Each update is
 * sent through a pool in a transaction of its own, as an ORM would send it. The loads take turns, and each one's
 * cheapest round counts. The servers' times come from `/proc`, so this needs Linux.
 *
 *     npm run bench -w bench -- run-cost
 *
 * `QUORATE_TEST_DATABASE` and `QUORATE_TEST_POSTGRES` choose other servers, as they do for the tests.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";

import { report, type Row } from "../report.ts";
import type { Load, Round } from "./run-cost-client.ts";

const ROUNDS = 4;
/** Linux reports processor time in ticks of 10 ms. */
const TICK_MS = 10;

const [postgres, mariadb] = [new PostgresServer(), new MariaDbServer()];
const addresses = [postgres, mariadb].map(({ url, password }) => url.replace("@", `:${password}@`));
const clients: ChildProcess[] = [];

/** The processor time so far of the servers and their child processes, in milliseconds. */
function serversMs(pid: number | string = process.pid): number {
  let totalMs = 0;
  for (const child of readProc(`${pid}/task/${pid}/children`).match(/\d+/g) ?? []) {
    if (clients.some((client) => client.pid === Number(child))) continue;
    // These four fields are the user and system time of the process, and of its children that have exited.
    const ticks = readProc(`${child}/stat`).split(") ")[1]?.split(" ").slice(11, 15) ?? [];
    totalMs += ticks.reduce((sum, each) => sum + Number(each) * TICK_MS, serversMs(child));
  }
  return totalMs;
}

function readProc(file: string): string {
  try {
    return fs.readFileSync(`/proc/${file}`, "utf8");
  } catch {
    // The process has exited meanwhile.
    return "";
  }
}

/** Each load has its own process, because `run` turns on async hooks, which would slow down the bare drivers too. */
async function start(load: Load): Promise<ChildProcess> {
  const client = fork(new URL("run-cost-client.js", import.meta.url), [load, ...addresses]);
  clients.push(client);
  await once(client, "message");
  return client;
}

async function costOf(client: ChildProcess) {
  const beforeMs = serversMs();
  client.send("round");
  // The cast is safe because the client answers each message in this way.
  const [{ calls, clientMs, requests }] = (await once(client, "message")) as [Round];
  const servers = (serversMs() - beforeMs) / calls;
  return { client: clientMs / calls, servers, total: clientMs / calls + servers, requests: requests / calls };
}

/** Returns a row for each load, with its cost as a multiple of the first load's. */
async function compare(loads: Readonly<Record<string, Load>>): Promise<readonly Row[]> {
  const started = new Map<string, ChildProcess>();
  for (const [what, load] of Object.entries(loads)) started.set(what, await start(load));
  const best = new Map<string, Awaited<ReturnType<typeof costOf>>>();
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [what, client] of started) {
      const cost = await costOf(client);
      if (cost.total < (best.get(what)?.total ?? Infinity)) best.set(what, cost);
    }
  }
  await Promise.all(Array.from(started.values(), (client) => (client.disconnect(), once(client, "exit"))));
  const floor = [...best.values()][0]!.total;
  return Array.from(best, ([what, { client, servers, total, requests }]) => {
    const times = { "client ms": client.toFixed(3), "servers ms": servers.toFixed(3) };
    return { what, requests: requests.toFixed(0), ...times, ratio: (total / floor).toFixed(2) };
  });
}

const COMPARISONS: Readonly<Record<string, Readonly<Record<string, Load>>>> = {
  "one update in PostgreSQL (target 1.5)": {
    "local transaction": "localPostgres",
    "the same with a marker row": "withMarker",
    run: "runPostgres",
  },
  "one update in MariaDB or MySQL (target 1.5)": { "local transaction": "localMariaDb", run: "runMariaDb" },
  "one update in each (target 1.3)": { "bare prepares and commits": "bare", run: "runBoth" },
  "five updates in PostgreSQL, without a transaction of the ORM": { "local transaction": "localFive", run: "runFive" },
  "one read in PostgreSQL": { query: "read", run: "runRead" },
};

try {
  await Promise.all([postgres.start(), mariadb.start()]);
  await once(await start("setUp").then((client) => (client.disconnect(), client)), "exit");
  for (const [title, loads] of Object.entries(COMPARISONS)) {
    if (title.includes(process.env["QUORATE_BENCH_ONLY"] ?? "")) report(title, await compare(loads));
  }
} finally {
  for (const client of clients) client.kill();
  await Promise.all([postgres.remove(), mariadb.remove()]);
}
