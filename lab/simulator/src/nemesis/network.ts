/** Network faults: partitions of several shapes, one-way partitions, slow links. */

import type { NodeId } from "@quorate/kernel";

import type { Way } from "../simulator/network.ts";
import { type Nemesis, pick, some, type NemesisView, target } from "./nemesis.ts";

const WAYS: readonly Way[] = ["both", "both", "in", "out"];

/** Partitions the network in a random shape for some time, then repairs it. */
export class Partitions implements Nemesis {
  private readonly meanMs: number;
  private cut = false;

  constructor(meanMs: number) {
    this.meanMs = meanMs;
  }

  act(cluster: NemesisView): number {
    const { random, nodes } = cluster;
    if (this.cut && random.chance(3, 4)) {
      this.cut = false;
      cluster.act({ type: "heal" });
      return 50 + random.below(2 * this.meanMs);
    }
    this.cut = true;
    const way = pick(random, WAYS);
    switch (random.below(5)) {
      case 0: // A random subset.
        cluster.act({ type: "partition", way, side: some(random, nodes) });
        break;
      case 1: // A single node.
        cluster.act({ type: "partition", way, side: [target(cluster)] });
        break;
      case 2: // A subset of random size.
        cluster.act({ type: "partition", way, side: nodes.slice(0, random.below(nodes.length)) });
        break;
      case 3:
        bridge(cluster);
        break;
      default: // Random single links.
        for (let i = random.below(nodes.length) + 1; i > 0; i--) {
          cluster.act({ type: "sever", from: pick(random, nodes), to: pick(random, nodes) });
        }
    }
    return 50 + random.below(2 * this.meanMs);
  }
}

/** A partial partition: two sides, and one node that can reach both. */
function bridge(cluster: NemesisView): void {
  const { random, nodes } = cluster;
  const middle = pick(random, nodes);
  const left = some(random, nodes);
  for (const a of nodes) {
    for (const b of nodes) {
      if (a === middle || b === middle || left.includes(a) === left.includes(b)) continue;
      cluster.act({ type: "sever", from: a, to: b });
    }
  }
}

/** Repeatedly picks a node and delays all of its messages for a while. */
export class Clogs implements Nemesis {
  act(cluster: NemesisView): number {
    const { random } = cluster;
    cluster.act({ type: "clog", node: target(cluster), ms: 10 + random.below(1_500) });
    return 20 + random.below(1_000);
  }
}

/** Isolates a leader with one follower. After some time one of the two crashes, and the other rejoins the rest. */
export class LeaderAndFollower implements Nemesis {
  private pair: readonly [leader: NodeId, follower: NodeId] | undefined;
  private down: NodeId | undefined;

  act(cluster: NemesisView): number {
    const { random } = cluster;
    if (this.down !== undefined) return this.restart(cluster, this.down);
    if (this.pair === undefined) return this.isolate(cluster);
    const [leader, follower] = this.pair;
    this.pair = undefined;
    cluster.act({ type: "heal" });
    this.down = random.chance(2, 3) ? leader : follower;
    cluster.act({ type: "crash", node: this.down });
    cluster.act({ type: "release", node: leader });
    // One node of the isolated pair has crashed. Sometimes cut off the other one as well, so that the only running node
    // with the pair's log entries misses the next election.
    if (random.chance(1, 2))
      cluster.act({ type: "partition", way: "both", side: [other(this.down, leader, follower)] });
    return 1 + random.below(100);
  }

  private isolate(cluster: NemesisView): number {
    const { random, nodes } = cluster;
    const leaders = cluster.leaders();
    const leader = leaders[0];
    const followers = nodes.filter((node) => node !== leader && cluster.isUp(node));
    if (leader === undefined || followers.length === 0) return 5 + random.below(20);
    const follower = pick(random, followers);
    this.pair = [leader, follower];
    cluster.act({ type: "partition", way: "both", side: [leader, follower] });
    if (random.chance(1, 2)) cluster.act({ type: "stall", node: leader });
    return 5 + random.below(random.chance(1, 2) ? 60 : 400);
  }

  private restart(cluster: NemesisView, node: NodeId): number {
    const { random } = cluster;
    this.down = undefined;
    cluster.act({ type: "start", node });
    if (random.chance(1, 3)) cluster.act({ type: "heal" });
    return 500 + random.below(2_500);
  }
}

function other(one: NodeId, a: NodeId, b: NodeId): NodeId {
  return one === a ? b : a;
}

/** Cuts the link between the leader and one follower, while both can reach all others (Cloudflare's outage of 2020). */
export class PartialPartitions implements Nemesis {
  private cut = false;

  act(cluster: NemesisView): number {
    const { random, nodes } = cluster;
    const leader = cluster.leaders()[0];
    const followers = nodes.filter((node) => node !== leader && cluster.isUp(node));
    if (this.cut || leader === undefined || followers.length === 0) {
      if (this.cut) cluster.act({ type: "heal" });
      this.cut = false;
      return 20 + random.below(400);
    }
    const follower = pick(random, followers);
    this.cut = true;
    cluster.act({ type: "sever", from: leader, to: follower });
    if (random.chance(3, 4)) cluster.act({ type: "sever", from: follower, to: leader });
    return 400 + random.below(1_500);
  }
}

/**
 * Reproduces figure 8 of the Raft paper. It isolates every new leader at once and reconnects the previous one, so that
 * each leader has log entries that no other node has.
 */
export class CutNewLeaders implements Nemesis {
  private last: NodeId | undefined;
  private since = 0;

  act(cluster: NemesisView): number {
    const { random, now } = cluster;
    const fresh = cluster.leaders().find((node) => node !== this.last);
    if (fresh === undefined) {
      if (now - this.since > 4_000) {
        cluster.act({ type: "heal" });
        this.last = undefined;
        this.since = now;
      }
      return 1 + random.below(2);
    }
    if (random.chance(1, 3)) return 1 + random.below(10);
    const before = this.last;
    this.last = fresh;
    this.since = now;
    cluster.act({ type: "heal" });
    if (random.chance(1, 3)) cluster.act({ type: "crash", node: fresh });
    else cluster.act({ type: "partition", way: "both", side: [fresh] });
    if (before !== undefined && !cluster.isUp(before)) cluster.act({ type: "start", node: before });
    return 20 + random.below(300);
  }
}
