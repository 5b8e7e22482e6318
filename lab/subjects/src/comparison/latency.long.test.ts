/** Checks in two geographies that the measured latencies are those that the protocols' message patterns predict. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { GOSSIP_MS } from "./gossip.ts";
import { AWAY, type Geography, GEOGRAPHY } from "./regions.ts";
import { PROTOCOLS } from "./sections.ts";

const NEARBY: Geography = {
  roundTripMs: [
    [4, 20, 60],
    [20, 4, 50],
    [60, 50, 4],
  ],
  writeMs: 3,
};

function measure(name: string, nodes: number, geography: Geography, read?: string) {
  const protocol = PROTOCOLS.find((each) => each.name === name)!;
  const timed = protocol.reads.find(({ operation }) => operation === read) ?? protocol;
  const { nearbyMs, distantMs, everywhereMs } = timed.latency(nodes, geography);
  return everywhereMs === undefined ? [nearbyMs, distantMs] : [nearbyMs, distantMs, everywhereMs];
}

/** Returns the time by which `count` of the events at `times` have happened. */
function awaiting(count: number, times: readonly number[]): number {
  return times.toSorted((a, b) => a - b)[count - 1]!;
}

for (const [geography, nodes] of [
  [GEOGRAPHY, 5],
  [NEARBY, 3],
  [NEARBY, 7],
] as const) {
  const all = Array.from({ length: nodes }, (_, node) => node);
  const others = all.slice(1);
  /** The one-way latency between two nodes. Node 0 is the leader. */
  const way = (a: number, b: number) => (a === b ? 0 : geography.roundTripMs[a % 3]![b % 3]! / 2);
  const trips = all.map((node) => 2 * way(0, node));
  const majority = awaiting((nodes >> 1) + 1, trips);
  const [far, write] = [way(0, AWAY), geography.writeMs];
  // The expected latencies ignore that writes on one disk queue behind each other. That matters if a node writes for
  // several roles, so such protocols are tested with instant writes.
  const withoutWrites = { ...geography, writeMs: 0 };
  const where = `${nodes} nodes, up to ${2 * far} ms from the leader`;
  const of = (name: string, read?: string) => measure(name, nodes, geography, read);

  test(`a log's write takes a round trip to a majority and one disk write: ${where}`, () => {
    const commit = majority + write;
    assert.deepEqual(of("Zab"), [commit, far + commit + far, commit + far]);
    // In Raft and Multi-Paxos, a follower learns of the commit after it has acknowledged the entry, unless a heartbeat
    // tells it sooner.
    const acknowledged = Math.max(commit, 2 * far + write);
    const isInTime = (sentMs: number) => sentMs >= commit && sentMs <= acknowledged;
    for (const name of ["Raft", "Multi-Paxos"]) {
      const [beside, away, everywhere] = of(name);
      assert.equal(beside, commit, name);
      assert.ok(isInTime(away! - 2 * far) && isInTime(everywhere! - far), `${name}: ${away}, ${everywhere}`);
    }
  });

  test(`a log's read takes a round trip to a majority, or none under a lease: ${where}`, () => {
    const forwarded = far + majority + far;
    for (const name of ["Raft", "Multi-Paxos", "Zab"]) {
      assert.deepEqual(of(name, "linearizable read"), [majority, forwarded], name);
      assert.deepEqual(of(name, "read with a lease"), [0, forwarded], name);
    }
  });

  test(`Chubby adds the round trip to the master, unless a file is cached: ${where}`, () => {
    const toMaster = [geography.roundTripMs[0]![0]!, 2 * far];
    assert.deepEqual(
      of("Chubby"),
      toMaster.map((ms) => ms + majority + write),
    );
    assert.deepEqual(
      of("Chubby", "read a file"),
      toMaster.map((ms) => ms + majority),
    );
    assert.deepEqual(of("Chubby", "read a cached file"), [0, 0]);
  });

  test(`a transaction waits for the farthest participant: ${where}`, () => {
    const decidedAt = (ms: number) => [ms, far + ms + far, ms + far];
    assert.deepEqual(of("Two-phase commit"), decidedAt(2 * far + 2 * write));
    assert.equal(of("Two-phase commit", "read-only transaction")[0], 2 * far + write);
    // Three-phase commit also waits for a majority of the participants to pre-commit.
    const preCommit = awaiting((others.length >> 1) + 1, trips.slice(1));
    assert.deepEqual(of("Three-phase commit"), decidedAt(2 * far + preCommit + 4 * write));
    // Each vote passes through the first two acceptors.
    const votes = others.flatMap((p) => [0, 1].map((a) => way(0, p) + way(p, a) + way(a, 0)));
    assert.deepEqual(measure("Paxos Commit", nodes, withoutWrites), decidedAt(Math.max(...votes)));
  });

  test(`gossip and CRDTs answer without the network: ${where}`, () => {
    assert.deepEqual(of("CRDT"), [write, write, write + far + write]);
    // Upper bounds on the time to reach all nodes. In Plumtree, the path may lead through every node. SWIM needs as
    // many rounds as push gossip with a fan-out of 3.
    const longest = Math.max(...geography.roundTripMs.flat()) / 2;
    const rounds = Math.ceil(Math.log(nodes) / Math.log(4) + Math.log(nodes) / 3);
    const bounds = { Plumtree: others.length * longest, SWIM: rounds * (GOSSIP_MS + longest) };
    for (const [name, boundMs] of Object.entries(bounds)) {
      const [beside, away, everywhere] = of(name);
      assert.deepEqual([beside, away], [0, 0], name);
      assert.ok(everywhere! >= far && everywhere! <= boundMs, `${name}: ${everywhere} ms`);
    }
  });

  test(`a block needs one message, or by proof of stake two further rounds of votes: ${where}`, () => {
    for (const name of ["Proof of authority", "Proof of work"]) {
      assert.deepEqual(of(name), [write, write + far + write, write + far + write], name);
    }
    const quorum = Math.floor((2 * nodes) / 3) + 1;
    const voted = (sent: readonly number[]) =>
      all.map((to) =>
        awaiting(
          quorum,
          all.map((from) => sent[from]! + way(from, to)),
        ),
      );
    const final = voted(voted(all.map((node) => way(0, node))));
    const expected = [final[0], final[AWAY], Math.max(...final)];
    assert.deepEqual(measure("Proof of stake", nodes, withoutWrites), expected);
  });
}
