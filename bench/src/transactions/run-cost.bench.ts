/**
 * Measures what `run` costs in processor time, counting the client and both database servers together. Each transaction
 * updates one row in each of the two databases, or only in PostgreSQL. The loads take turns.
 * The servers' times come from `/proc`, so this needs Linux.
 *
 *     npm run bench -w bench -- run-cost
 *
 * `--quick` leaves out the two local transactions. `QUORATE_BENCH_WARM_UP` is the number of unmeasured transactions
 * (12,000). `QUORATE_TEST_DATABASE` and `QUORATE_TEST_POSTGRES` choose other servers, as they do for the tests.
 */

import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";

import { OURS, Samples, setting } from "../samples.ts";
import type { Load, Round } from "./run-cost-client.ts";

const ROUNDS = setting("ROUNDS", 5);
/** Linux reports processor time in ticks of 10 ms. */
const TICK_MS = 10;

const [postgres, mariadb] = [new PostgresServer(), new MariaDbServer()];
const addresses = [postgres, mariadb].map(({ url, password }) => url.replace("@", `:${password}@`));
const samples = new Samples();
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

async function measure(name: string, where: string, client: ChildProcess): Promise<void> {
  const beforeMs = serversMs();
  client.send("round");
  // The cast is safe because the client answers each message in this way.
  const [{ calls, clientMs, requests }] = (await once(client, "message")) as [Round];
  samples.add(name, `CPU time per transaction ${where}`, (clientMs + serversMs() - beforeMs) / calls, "ms");
  samples.addDetail(name, `client's CPU time ${where}`, clientMs / calls, "ms");
  samples.addDetail(name, `requests per transaction ${where}`, requests / calls, "requests");
}

try {
  await Promise.all([postgres.start(), mariadb.start()]);
  await once(await start("setUp").then((client) => (client.disconnect(), client)), "exit");
  const [two, one] = ["across two databases", "in one database"];
  const started: [name: string, where: string, client: ChildProcess][] = [
    [OURS, two, await start("run")],
    ["bare drivers", two, await start("bare")],
    [OURS, one, await start("runOnOne")],
    ["bare drivers", one, await start("bareOnOne")],
  ];
  if (!process.argv.includes("--quick")) started.push(["two local transactions", two, await start("local")]);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [name, where, client] of started) await measure(name, where, client);
  }
  samples.print("one update in each database");
} finally {
  for (const client of clients) client.kill();
  await Promise.all([postgres.remove(), mariadb.remove()]);
}
