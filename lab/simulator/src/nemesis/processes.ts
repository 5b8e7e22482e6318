/** Process faults: crashes, pauses, upgrades, lost disks. */

import type { NodeId } from "@quorate/kernel";

import { type Nemesis, pick, type NemesisView, target } from "./nemesis.ts";

/** Crashes and restarts nodes, sometimes all of them. */
export class Crashes implements Nemesis {
  private readonly meanMs: number;

  constructor(meanMs: number) {
    this.meanMs = meanMs;
  }

  act(cluster: NemesisView): number {
    const { random, nodes } = cluster;
    const down = nodes.filter((node) => !cluster.isUp(node) && !cluster.isDamaged(node));
    if (down.length > 0 && random.chance(2, 3)) cluster.act({ type: "start", node: pick(random, down) });
    else if (random.chance(1, 20)) for (const node of nodes) cluster.act({ type: "crash", node });
    else cluster.act({ type: "crash", node: target(cluster) });
    return 1 + random.below(2 * this.meanMs);
  }
}

/**
 * Crashes a node that has unsynced records. It also delays messages to the node, so that replies meant for the crashed
 * process reach the restarted one.
 */
export class CrashUnsynced implements Nemesis {
  private victim: NodeId | undefined;

  act(cluster: NemesisView): number {
    const { random, nodes } = cluster;
    if (this.victim !== undefined) {
      cluster.act({ type: "start", node: this.victim });
      this.victim = undefined;
      return 100 + random.below(400);
    }
    const unsynced = nodes.filter((node) => cluster.isUp(node) && cluster.unsynced(node) > 0);
    if (unsynced.length === 0 || !random.chance(1, 6)) return 1 + random.below(3);
    this.victim = pick(random, unsynced);
    if (random.chance(1, 2)) cluster.act({ type: "clog", node: this.victim, ms: random.below(800) });
    cluster.act({ type: "crash", node: this.victim });
    return 1 + random.below(random.chance(1, 2) ? 20 : 500);
  }
}

/**
 * Causes elections and disturbs them: crashes leaders, delays messages, and restarts nodes at once,
 * so that their old messages arrive after the restart.
 */
export class DisturbElections implements Nemesis {
  private victim: NodeId | undefined;

  act(cluster: NemesisView): number {
    const { random, nodes } = cluster;
    if (this.victim !== undefined) {
      cluster.act({ type: "start", node: this.victim });
      this.victim = undefined;
      return 1 + random.below(5);
    }
    const down = nodes.find((node) => !cluster.isUp(node));
    if (down !== undefined) {
      cluster.act({ type: "start", node: down });
      return 1 + random.below(30);
    }
    const leaders = cluster.leaders();
    if (leaders.length > 0) {
      if (random.chance(1, 2)) return 1 + random.below(100);
      // All nodes restart at about the same time, so that several campaign at once.
      const all = random.chance(1, 2);
      for (const node of all ? nodes : leaders.slice(0, 1)) cluster.act({ type: "crash", node });
      return 1 + random.below(30);
    }
    if (random.chance(1, 10)) this.clog(cluster);
    const unsynced = nodes.filter((node) => cluster.unsynced(node) > 0);
    if (unsynced.length > 0 && random.chance(1, 4)) this.victim = pick(random, unsynced);
    else if (random.chance(1, 12)) this.victim = pick(random, nodes);
    if (this.victim !== undefined) cluster.act({ type: "crash", node: this.victim });
    return 1 + random.below(3);
  }

  private clog(cluster: NemesisView): void {
    const { random, nodes } = cluster;
    cluster.act({ type: "clog", node: pick(random, nodes), ms: pick(random, [20, 200, 1_200]) });
  }
}

/**
 * Crashes a candidate before its records are durable. It stalls a follower's disk and crashes the leader. As soon as
 * the follower tries to write, presumably to campaign, it is crashed too. Replies to its campaign are delayed, so that
 * they arrive after it has restarted and sent the same messages again.
 */
export class CrashStalledCandidate implements Nemesis {
  private phase: "idle" | "fresh" | "stalled" | "leaderless" | "clogged" | "down" = "idle";
  private victim: NodeId = "";
  private unsynced = 0;
  private waited = 0;

  act(cluster: NemesisView): number {
    const { random } = cluster;
    const { victim } = this;
    switch (this.phase) {
      case "idle":
        return this.begin(cluster);
      case "fresh":
        cluster.act({ type: "stall", node: victim });
        this.phase = "stalled";
        return 10 + random.below(80);
      case "stalled": {
        const leader = cluster.leaders()[0];
        if (leader === undefined) return this.end(cluster);
        cluster.act({ type: "crash", node: leader });
        if (random.chance(1, 2)) cluster.act({ type: "start", node: leader });
        this.unsynced = cluster.unsynced(victim);
        this.waited = 0;
        this.phase = "leaderless";
        return 1;
      }
      case "leaderless":
        if (!cluster.isUp(victim) || ++this.waited > 2_500) return this.end(cluster);
        if (cluster.unsynced(victim) <= this.unsynced) return 1;
        cluster.act({ type: "clog", node: victim, ms: 100 + random.below(400) });
        this.phase = "clogged";
        return 1 + random.below(40);
      case "clogged":
        cluster.act({ type: "crash", node: victim });
        cluster.act({ type: "release", node: victim });
        this.phase = "down";
        return 1 + random.below(40);
      case "down":
        for (const node of cluster.nodes) {
          if (!cluster.isUp(node)) cluster.act({ type: "start", node });
        }
        return this.end(cluster);
    }
  }

  private begin(cluster: NemesisView): number {
    const { random, nodes } = cluster;
    const leaders = cluster.leaders();
    const followers = nodes.filter((node) => cluster.isUp(node) && !leaders.includes(node));
    if (leaders.length === 0 || followers.length === 0) return 20;
    this.victim = pick(random, followers);
    // Restart the node now, so that any counters in its memory are reset. After the later crash it then repeats the
    // same numbers, and delayed replies seem to match its new messages.
    cluster.act({ type: "crash", node: this.victim });
    cluster.act({ type: "start", node: this.victim });
    this.phase = "fresh";
    return 100 + random.below(200);
  }

  private end(cluster: NemesisView): number {
    this.phase = "idle";
    cluster.act({ type: "release", node: this.victim });
    for (const node of cluster.nodes) if (!cluster.isUp(node)) cluster.act({ type: "start", node });
    return 500 + cluster.random.below(1_000);
  }
}

/**
 * Pauses nodes, as a long garbage collection would. It prefers nodes that hold a lease, because a pause is most
 * dangerous for them.
 */
export class Pauses implements Nemesis {
  private victim: NodeId | undefined;

  act(cluster: NemesisView): number {
    const { random } = cluster;
    if (this.victim !== undefined) {
      cluster.act({ type: "resume", node: this.victim });
      this.victim = undefined;
      return 100 + random.below(1_000);
    }
    const holders = cluster.leaseHolders();
    this.victim = holders.length > 0 && random.chance(2, 3) ? pick(random, holders) : target(cluster);
    cluster.act({ type: "pause", node: this.victim });
    return 50 + random.below(random.chance(1, 2) ? 300 : 2_000);
  }
}

/** Restarts nodes with the next release of the software. */
export class Upgrades implements Nemesis {
  private done = 0;
  private victim: NodeId | undefined;

  act(cluster: NemesisView): number {
    const { random, nodes, releases } = cluster;
    if (this.victim !== undefined) {
      cluster.act({ type: "start", node: this.victim });
      this.victim = undefined;
      return 200 + random.below(2_000);
    }
    if (this.done >= (releases - 1) * nodes.length) return 1_000_000;
    this.victim = nodes[this.done++ % nodes.length]!;
    cluster.act({ type: "crash", node: this.victim });
    cluster.act({ type: "upgrade", node: this.victim });
    return 1 + random.below(500);
  }
}

/**
 * Damages whole disks. The victims are chosen in advance, and are no more than the protocol tolerates, because a
 * violation would otherwise not prove a bug. A damaged node does not start, or it restarts with an empty disk if the
 * protocol allows that.
 */
export class Damage implements Nemesis {
  private atlas: readonly NodeId[] | undefined;
  private victim: NodeId | undefined;

  act(cluster: NemesisView): number {
    const { random, nodes, tolerates } = cluster;
    this.atlas ??= shuffled(cluster, nodes).slice(0, random.below(tolerates.lost + 1));
    if (this.victim !== undefined) {
      const node = this.victim;
      this.victim = undefined;
      if (tolerates.wipe) {
        cluster.act({ type: "wipe", node });
        cluster.act({ type: "start", node });
      }
      return 500 + random.below(5_000);
    }
    const whole = this.atlas.filter((node) => !cluster.isDamaged(node));
    if (whole.length === 0) return 1_000_000;
    this.victim = pick(random, whole);
    cluster.act({ type: "crash", node: this.victim });
    cluster.act({ type: "damage", node: this.victim });
    return 1 + random.below(1_000);
  }
}

/** Lets clocks jump forward, if the protocol tolerates that. */
export class ClockJumps implements Nemesis {
  act(cluster: NemesisView): number {
    const { random } = cluster;
    cluster.act({ type: "jump", node: target(cluster), ms: 1 + random.below(2_000) });
    return 100 + random.below(3_000);
  }
}

/** Makes one node Byzantine after a random time, whatever its role. */
export class ByzantineMember implements Nemesis {
  private begun = false;

  act(cluster: NemesisView): number {
    const { random } = cluster;
    if (this.begun) {
      cluster.act({ type: "subvert", node: target(cluster) });
      return 1_000_000;
    }
    this.begun = true;
    return 1_000 + random.below(3_000);
  }
}

/** Returns the nodes in a random order (Fisher–Yates shuffle). */
function shuffled({ random }: NemesisView, nodes: readonly NodeId[]): readonly NodeId[] {
  const left = [...nodes];
  for (let i = left.length - 1; i > 0; i--) {
    const j = random.below(i + 1);
    [left[i], left[j]] = [left[j]!, left[i]!];
  }
  return left;
}
