/**
 * Runs 10,000 clients against a three-member cluster, and compares Quorate with etcd 3.5 and ZooKeeper 3.9. Each client
 * has its own connection, a lease or session of 30 s, and a key that registers it. It watches one private key and one
 * shared key.
 *
 * While all keys change, the leader is killed and a follower is restarted. The benchmark fails if a client of Quorate
 * loses its lease, its session or an event.
 *
 *     npm run bench -w bench -- fleet [--clients 10000] [--only etcd|zookeeper|quorate|etcd-quorate]
 *
 * Each process needs one open file for each client: see `ulimit -Hn`.
 */

import { parseArgs } from "node:util";

import { withServers } from "@quorate/testkit/servers";

import { report, type Row } from "../report.ts";
import { Fleet, type FleetResult } from "./fleet.ts";
import { SYSTEMS } from "./systems.ts";

const TTL_MS = 30_000;

const options = { clients: { type: "string", default: "10000" }, only: { type: "string", default: "" } } as const;
const { values } = parseArgs({ options, strict: false });
const clients = Number(values.clients);
if (!Number.isInteger(clients) || clients < 1) throw new Error("--clients needs a whole number");

/** Sums up a run: the total CPU time of all phases, and the highest memory at the end of any phase. */
function totalOf({ phases }: FleetResult) {
  return {
    name: "all",
    seconds: phases.reduce((sum, phase) => sum + phase.seconds, 0),
    cpuSeconds: phases.reduce((sum, phase) => sum + phase.cpuSeconds, 0),
    megabytes: Math.max(...phases.map((phase) => phase.megabytes)),
  };
}

function rowsOf(server: string, result: FleetResult, original?: FleetResult): readonly Row[] {
  const ratio = (own: number, theirs?: number) => (theirs ? (own / theirs).toFixed(2) : "");
  const theirs = original === undefined ? [] : [...original.phases, totalOf(original)];
  return [...result.phases, totalOf(result)].map(({ name, seconds, cpuSeconds, megabytes }) => {
    const peer = theirs.find((phase) => phase.name === name);
    return {
      server,
      phase: name,
      seconds: seconds.toFixed(1),
      "CPU seconds": cpuSeconds.toFixed(1),
      "CPU ratio": ratio(cpuSeconds, peer?.cpuSeconds),
      MB: megabytes,
      "MB ratio": ratio(megabytes, peer?.megabytes),
    };
  });
}

for (const [service, systems] of Object.entries(SYSTEMS)) {
  const rows: Row[] = [];
  let original: FleetResult | undefined;
  for (const server of ["original", "quorate"] as const) {
    if (!`${service}-${server}`.includes(String(values.only))) continue;
    const result = await withServers(await systems[server](), (system) =>
      new Fleet(system, { clients, ttlMs: TTL_MS }).run(),
    );
    rows.push(...rowsOf(server, result, original));
    const { losses } = result;
    if (losses.length > 0) console.error(`${server}: ${losses.length} losses, first ${losses[0]}`);
    // A run with losses ends early, so it cannot serve as the baseline for ratios.
    if (server === "original") original = losses.length === 0 ? result : undefined;
    else if (losses.length > 0) process.exitCode = 1;
  }
  if (rows.length > 0) report(`${clients} clients of ${service}, three members together`, rows);
}
