/**
 * Runs one cell of the table of faults, and prints its result as JSON. `main.ts` starts this program in new namespaces,
 * with the cell's name and the script of the `quorate` command as arguments.
 *
 * Quorate and the original run side by side and get their faults at the same moment, so that whatever else the machine
 * is doing affects both.
 */

import fs from "node:fs";
import { setTimeout as pause } from "node:timers/promises";

import { Hosts } from "@quorate/testkit/hosts";
import { until } from "@quorate/testkit/wait";

import { TRY_AGAIN } from "./cell-process.ts";
import { CELLS, nameOf } from "./cells.ts";
import { CLIENTS, type RunningClient } from "./clients.ts";
import { FAULTS, REACHES } from "./faults.ts";
import { type CellResult, type Seen, seenIn, verdictOf } from "./results.ts";
import type { Members } from "./servers.ts";

/** The time in which the processes finish starting, before the fault. */
const CALM_MS = 3000;
/** The client is observed for at least this long after the fault, because a member's return can disturb it too. */
const AFTERMATH_MS = 8000;
/** A client has recovered once this many calls in a row have succeeded without a delay. */
const HEALTHY_CALLS = 10;
const RECOVERY_MS = 45_000;
/** Reading the kernel's list of connections takes so long that doing it more often would delay the clients' calls. */
const SAMPLE_MS = 250;

const [cellName, command] = process.argv.slice(2);
const [clientName, faultName, reachName, seconds] = CELLS.find((cell) => nameOf(cell) === cellName)!;
const client = CLIENTS[clientName];
const reach = REACHES[reachName];

interface Side {
  readonly members: Members;
  readonly leader: string;
  readonly victims: readonly string[];
  readonly running: RunningClient;
}

const hosts = new Hosts();
const clusters = [command, undefined].map((quorate) => new client.servers({ hosts, size: reach.size, quorate }));
const clients: RunningClient[] = [];

/** Starts a cluster and its client. */
async function prepare(members: Members): Promise<Side> {
  await members.start();
  const leader = await members.leader();
  const others = (member: string): readonly string[] => members.names.filter((name) => name !== member);
  const { victims, subject } = reach.target(leader, others(leader));
  const hidden = client.choosesOne ? others(subject) : [];
  for (const name of hidden) hosts.setReachable(name, false);
  const running = await client.start(members, subject);
  clients.push(running);
  for (const name of hidden) hosts.setReachable(name, true);
  return { members, leader, victims, running };
}

/** Causes the fault, and resolves to what the client has seen from then on. */
async function observe({ members, victims, running }: Side): Promise<Seen> {
  const earlierLines = running.lines().length;
  const connections = new Set(connectionsTo(members));
  const earlierConnections = connections.size;
  const sampling = setInterval(() => connectionsTo(members).forEach((each) => connections.add(each)), SAMPLE_MS);
  const end = await FAULTS[faultName].begin(members, victims);
  await pause(1000 * seconds);
  end();
  const linesAtEnd = running.lines().length;
  await pause(AFTERMATH_MS);
  const isHealthy = (): boolean => {
    const latest = running.lines().slice(linesAtEnd).slice(-HEALTHY_CALLS);
    return latest.filter((line) => /^succeeded \d{1,3}$/.test(line)).length === HEALTHY_CALLS;
  };
  const hasRecovered = await until("the client recovers", isHealthy, RECOVERY_MS).catch(() => false);
  clearInterval(sampling);
  return seenIn(running.lines().slice(earlierLines), connections.size - earlierConnections, hasRecovered);
}

/**
 * Lists the TCP connections from this namespace to the members' client ports, including those that are being closed.
 * Asking the kernel works for every client, including those that do not report their reconnections.
 */
function connectionsTo(members: Members): readonly string[] {
  // The kernel prints an address in hexadecimal with its bytes reversed. Java's sockets are in the table for IPv6.
  const hex = (value: number, digits: number): string => value.toString(16).toUpperCase().padStart(digits, "0");
  const remotes = members.names.map((name) => {
    const bytes = hosts.clientAddress(name).split(".").toReversed();
    return `${bytes.map((byte) => hex(Number(byte), 2)).join("")}:${hex(members.port, 4)}`;
  });
  // The state 02 is that of an attempt which has not been answered.
  const connection = new RegExp(`\\S+ \\w*(${remotes.join("|")})(?= (?!02))`, "g");
  const tables = ["/proc/net/tcp", "/proc/net/tcp6"].filter((file) => fs.existsSync(file));
  return tables.flatMap((file) => fs.readFileSync(file, "latin1").match(connection) ?? []);
}

async function run(): Promise<CellResult> {
  await hosts.open(clusters[0]!.directory);
  const sides = await Promise.all(clusters.map(prepare));
  await pause(CALM_MS);
  for (const { members, leader } of sides) {
    if ((await members.leader()) === leader) continue;
    process.exitCode = TRY_AGAIN;
    throw new Error("the leader has changed, so the fault would hit the wrong member");
  }
  const [quorate, original] = await Promise.all(sides.map(observe));
  return { date: new Date().toISOString().slice(0, 10), quorate: quorate!, original: original! };
}

const interrupted = new Promise<never>((_, reject) => {
  for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => reject(new Error(`stopped by ${signal}`)));
});
const keepLogs = (): void => console.error(`the logs are in ${clusters.map((each) => each.keepLogs()).join(" and ")}`);
try {
  const result = await Promise.race([run(), interrupted]);
  if (verdictOf(result) === "worse") keepLogs();
  console.log(JSON.stringify(result));
} catch (error) {
  console.error(error);
  keepLogs();
  process.exitCode ??= 1;
}
await Promise.all([...clients, ...clusters].map((each) => each.stop()));
process.exit();
