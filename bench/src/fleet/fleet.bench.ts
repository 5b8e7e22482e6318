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
 * `QUORATE_BENCH_TTL_MS` changes the length of the leases and sessions, and `QUORATE_BENCH_ROUNDS` the number of rounds
 * (3). Each process needs one open file for each client: see `ulimit -Hn`.
 */

import { parseArgs } from "node:util";

import { withServers } from "@quorate/testkit/servers";

import { counted, OURS, Samples, setting } from "../samples.ts";
import { Fleet, type FleetResult } from "./fleet.ts";
import { SYSTEMS } from "./systems.ts";

const TTL_MS = setting("TTL_MS", 30_000);
const ROUNDS = setting("ROUNDS", 3);

const options = { clients: { type: "string", default: "10000" }, only: { type: "string", default: "" } } as const;
const { values } = parseArgs({ options, strict: false });
const clients = Number(values.clients);
if (!Number.isInteger(clients) || clients < 1) throw new Error("--clients needs a whole number");

const samples = new Samples();

/** Records the total CPU time of all phases, and the highest memory at the end of any phase. */
function record(system: string, service: string, { phases }: FleetResult): void {
  const who = counted(clients, `${service} client`);
  const total = phases.reduce((sum, phase) => sum + phase.cpuSeconds, 0);
  samples.add(system, `servers' CPU time, ${who}`, total, "s");
  samples.add(system, `servers' memory, ${who}`, Math.max(...phases.map((phase) => phase.megabytes)), "MB");
  for (const { name, cpuSeconds } of phases) samples.addDetail(system, `CPU time, ${who}: ${name}`, cpuSeconds, "s");
}

for (const [service, systems] of Object.entries({ etcd: SYSTEMS.etcd, ZooKeeper: SYSTEMS.zookeeper })) {
  for (let round = 0; round < ROUNDS; round++) {
    for (const server of ["quorate", "original"] as const) {
      if (!`${service.toLowerCase()}-${server}`.includes(String(values.only))) continue;
      const result = await withServers(await systems[server](), (system) =>
        new Fleet(system, { clients, ttlMs: TTL_MS }).run(),
      );
      const [name, { losses }] = [server === "quorate" ? OURS : service, result];
      // A round with losses ends early, so its costs cannot be compared.
      if (losses.length === 0) record(name, service, result);
      else {
        console.error(`${name}: ${losses.length} losses, first ${losses[0]}`);
        if (server === "quorate") process.exitCode = 1;
      }
    }
  }
}
samples.print("Three members together, while two of them fail in turn");
