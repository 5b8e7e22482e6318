/**
 * Measures Chubby's `cell.lock` and `release`, beside `q.lock` on a real etcd. Each of 64 callers takes and releases a
 * lock of its own. Both systems have three servers that sync every write. They are warmed up, and then take turns.
 *
 *     npm run bench -w bench -- chubby
 *
 * It needs `npm run peers -- etcd`. `QUORATE_BENCH_MS` is the length of a round (1,500).
 */

import { HOST, startEtcd, startQuorate } from "../clusters.ts";
import { ROOT } from "../package/installed.ts";
import { OURS, Samples, setting } from "../samples.ts";
import { startCallers, type System } from "./systems.ts";

const ROUNDS = setting("ROUNDS", 5);
const LOAD = { call: "lock", callers: 64, ms: setting("MS", 1500) } as const;

const samples = new Samples();
const [etcd, cell] = [startEtcd(), startQuorate({ services: "chubby" })];
const systems: System[] = [];
try {
  await Promise.all([cell.ready, etcd.leader()]);
  // `ports` are those of etcd's API. Chubby is served on a node's HTTP port, which is two lower.
  const ours = cell.ports.map((port) => `${HOST}:${port - 2}`);
  const theirs = etcd.ports.map((port) => `${HOST}:${port}`);
  systems.push(startCallers(OURS, "chubby", ROOT, ours), startCallers("etcd", "quorate", ROOT, theirs));
  for (const { run } of systems) await run({ ...LOAD, ms: 10 * LOAD.ms });
  for (let round = 0; round < ROUNDS; round++) {
    for (const { name, run } of systems) {
      samples.add(name, "locks, 64 callers with separate locks", (await run(LOAD)).perSecond, "/s");
    }
  }
  samples.print("locks taken and released, three servers, synced writes");
} finally {
  for (const system of systems) system.stop();
  await Promise.all([cell.stop(), etcd.stop()]);
}
