/**
 * Measures what `run` costs in processor time, counting the client and both database servers together. Each transaction
 * updates one row in each database. The loads take turns, and the table has the medians of the rounds. The target is 1.5
 * times the bare prepares and commits. The servers' times come from `/proc`, so this needs Linux.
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

const ROUNDS = 7;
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
  const costs = Array.from(started, (): Awaited<ReturnType<typeof costOf>>[] => []);
  for (let round = 0; round < ROUNDS; round++) {
    for (const [index, client] of [...started.values()].entries()) {
      costs[index]!.push(await costOf(client));
    }
  }
  await Promise.all(Array.from(started.values(), (client) => (client.disconnect(), once(client, "exit"))));
  return Object.keys(loads).map((what, index) => {
    const rounds = costs[index]!;
    const ratios = rounds.map(({ total }, round) => total / costs[0]![round]!.total);
    return {
      what,
      requests: median(rounds.map(({ requests }) => requests)).toFixed(1),
      "client ms": median(rounds.map(({ client }) => client)).toFixed(3),
      "servers ms": median(rounds.map(({ servers }) => servers)).toFixed(3),
      ratio: median(ratios).toFixed(2),
      range: `${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)}`,
    };
  });
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

try {
  await Promise.all([postgres.start(), mariadb.start()]);
  await once(await start("setUp").then((client) => (client.disconnect(), client)), "exit");
  report(
    "one update in each of two databases",
    await compare({ "bare prepares and commits": "bare", run: "run", "two local transactions": "local" }),
  );
} finally {
  for (const client of clients) client.kill();
  await Promise.all([postgres.remove(), mariadb.remove()]);
}
