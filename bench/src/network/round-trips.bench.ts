/**
 * Counts the network round trips of a write and of a linearizable read, at the leader and at a follower, among three
 * and five members. Quorate's client makes the calls, on Quorate and on a real etcd. Its own round trip to its member
 * is included, so two is the least that a call which needs a quorum can take.
 *
 *     npm run bench -w bench -- round-trips
 *
 * A round trip takes 40 ms here and a flush no time, so a call's duration is its number of round trips, whatever the
 * machine's speed. It needs root and `npm run peers -- etcd`. `QUORATE_BENCH_CALLS` is the calls in a round (11).
 */

import { connect } from "quorate";

import { addressesOf, type Cluster, startEtcd, startQuorate } from "../clusters.ts";
import { median } from "../figures.ts";
import { Samples, setting } from "../samples.ts";
import { enterNetwork, verified } from "./network.ts";

const ROUNDS = setting("ROUNDS", 3);
const CALLS = setting("CALLS", 11);

const roundTripMs = await enterNetwork({ roundTripMs: 40, flushMs: 0 });
const samples = new Samples();

/** Returns the median call's round trips. One decimal is enough, because the second would show only CPU time. */
async function roundTrips(call: () => Promise<unknown>): Promise<number> {
  const times: number[] = [];
  while (times.length < CALLS) {
    const startMs = performance.now();
    await call();
    times.push(performance.now() - startMs);
  }
  return Number((median(times) / roundTripMs).toFixed(1));
}

async function measure(cluster: Cluster, round: number): Promise<void> {
  const addresses = addressesOf(cluster);
  const leader = await cluster.leader();
  // Each round asks another follower, in case that they are not all equally fast.
  const followers = addresses.toSpliced(leader, 1);
  const members = { "the leader": addresses[leader]!, "a follower": followers[round % followers.length]! };
  for (const [role, address] of Object.entries(members)) {
    await using q = connect(address);
    // The first call also opens the connection.
    await q.put("key", "value");
    const where = `at ${role} of ${addresses.length} members`;
    const write = await verified(cluster.name, cluster.pids(), () => roundTrips(() => q.put("key", "value")));
    samples.add(cluster.name, `a write ${where}`, write, "round trips");
    samples.add(cluster.name, `a read ${where}`, await roundTrips(() => q.get("key")), "round trips");
  }
  if ((await cluster.leader()) !== leader) throw new Error(`${cluster.name} has changed its leader during a round`);
}

for (const size of [3, 5]) {
  const names = Array.from({ length: size }, (_, i) => `n${i + 1}` as const);
  for (const start of [() => startQuorate({ names }), () => startEtcd(size)]) {
    const cluster = start();
    try {
      await cluster.ready;
      for (let round = 0; round < ROUNDS; round++) await measure(cluster, round);
    } finally {
      await cluster.stop();
    }
  }
}
samples.print("round trips of one call, including the client's own");
