/**
 * Measures `q.put` and `q.get` with 64 callers on Quorate, beside the `etcd3` package on a real etcd. So each side has
 * the client that a Node application would use, whereas the `etcd` benchmark has a load generator. Both clusters have
 * three members that sync every write. They are warmed up, and then take turns.
 *
 *     npm run bench -w bench -- key-value [--network]
 *
 * It needs `npm run peers -- etcd etcd3`. `--network` adds a round trip of 2 ms and a flush of 1 ms, and needs root.
 * `QUORATE_BENCH_MS` is the length of a round (1,500).
 */

import { peerFile } from "@quorate/testkit/peers/installed";

import { addressesOf, startEtcd, startQuorate } from "../clusters.ts";
import { startCallers, type System } from "../locks/systems.ts";
import { enterNetwork, HAS_NETWORK, rowName, verified } from "../network/network.ts";
import { ROOT } from "../package/installed.ts";
import { OURS, Samples, setting } from "../samples.ts";

const ROUNDS = setting("ROUNDS", 5);
const LOAD = { callers: 64, ms: setting("MS", 1500) };

if (HAS_NETWORK) await enterNetwork();
const samples = new Samples();
const [ours, etcd] = [startQuorate(), startEtcd()];
const systems = new Map<System, readonly number[]>();
try {
  await Promise.all([ours.ready, etcd.leader()]);
  systems.set(startCallers(OURS, "quorate", ROOT, addressesOf(ours)), ours.pids());
  systems.set(startCallers("etcd3", "etcd3", peerFile("etcd3", "."), addressesOf(etcd)), etcd.pids());
  for (const [{ name, run }, pids] of systems) {
    await verified(name, pids, () => run({ ...LOAD, call: "put", ms: 10 * LOAD.ms }));
    await run({ ...LOAD, call: "get", ms: 3 * LOAD.ms });
  }
  for (const call of ["put", "get"] as const) {
    const what = rowName(`\`q.${call}\`, 64 callers`);
    for (let round = 0; round < ROUNDS; round++) {
      for (const { name, run } of systems.keys()) {
        const { perSecond, clientUs } = await run({ ...LOAD, call });
        samples.add(name, what, perSecond, "/s");
        samples.addDetail(name, `${what}: client's CPU time`, clientUs, "µs");
      }
    }
  }
  samples.print("an application's puts and linearizable gets, three servers, synced writes");
} finally {
  for (const system of systems.keys()) system.stop();
  await Promise.all([ours.stop(), etcd.stop()]);
}
