/** Fault injectors (nemeses) for disks: stalls, full disks and lost sectors. */

import type { NodeId } from "@quorate/kernel";

import { type Nemesis, pick, type NemesisView, target } from "./nemesis.ts";

/** Stalls a disk for some time, preferably the leader's. */
export class DiskStalls implements Nemesis {
  private victim: NodeId | undefined;

  act(cluster: NemesisView): number {
    const { random } = cluster;
    if (this.victim !== undefined) {
      if (random.chance(1, 4)) cluster.act({ type: "crash", node: this.victim });
      cluster.act({ type: "release", node: this.victim });
      this.victim = undefined;
      return 50 + random.below(1_000);
    }
    this.victim = target(cluster);
    cluster.act({ type: "stall", node: this.victim });
    return 20 + random.below(random.chance(1, 2) ? 200 : 3_000);
  }
}

/** Fills a disk, so that the next write stops its node, and frees space again. */
export class FullDisks implements Nemesis {
  private victim: NodeId | undefined;

  act(cluster: NemesisView): number {
    const { random } = cluster;
    if (this.victim !== undefined) {
      cluster.act({ type: "free", node: this.victim });
      cluster.act({ type: "start", node: this.victim });
      this.victim = undefined;
      return 500 + random.below(5_000);
    }
    this.victim = target(cluster);
    cluster.act({ type: "fill", node: this.victim });
    return 50 + random.below(2_000);
  }
}

/** Damages random regions of disks, of running and of stopped nodes. */
export class LostSectors implements Nemesis {
  private victim: NodeId | undefined;

  act(cluster: NemesisView): number {
    const { random, nodes } = cluster;
    if (this.victim !== undefined) {
      cluster.act({ type: "start", node: this.victim });
      this.victim = undefined;
      return 100 + random.below(1_500);
    }
    const node = pick(random, nodes);
    const regions = cluster.corruptible(node);
    if (regions.length === 0) return 20 + random.below(200);
    // A running node continues with the data in memory, and detects the damage after a later restart.
    const later = random.chance(1, 4);
    if (!later) cluster.act({ type: "crash", node });
    for (let left = random.below(4); left >= 0; left--) {
      cluster.act({ type: "corrupt", node, region: pick(random, regions) });
    }
    if (!later) this.victim = node;
    return 1 + random.below(600);
  }
}

/**
 * Tests whether committed data survives when few copies are left:
 *
 * - It isolates some nodes, so that only a minimal quorum gets the newest data.
 * - It damages that data on one disk of the quorum.
 * - For a while, it runs only the damaged node and those that were isolated. None of them has the data.
 */
export class LastCopies implements Nemesis {
  private phase: "complete" | "behind" | "damaged" = "complete";
  private behind: readonly NodeId[] = [];

  act(cluster: NemesisView): number {
    const { random, nodes, tolerates } = cluster;
    switch (this.phase) {
      case "complete": {
        const left = [...nodes];
        while (left.length > tolerates.lost) left.splice(random.below(left.length), 1);
        this.behind = left;
        cluster.act({ type: "partition", way: "both", side: left });
        this.phase = "behind";
        return 300 + random.below(3_000);
      }
      case "behind":
        return this.damageLastCopies(cluster);
      case "damaged":
        for (const node of nodes) if (!cluster.isUp(node)) cluster.act({ type: "start", node });
        this.phase = "complete";
        return 300 + random.below(2_000);
    }
  }

  private damageLastCopies(cluster: NemesisView): number {
    const { random, nodes, tolerates } = cluster;
    const quorum = nodes.length - tolerates.lost;
    const ahead = nodes.filter((node) => !this.behind.includes(node));
    const scarce = (node: NodeId): readonly number[] =>
      cluster.corruptible(node).filter((region) => cluster.copies(region) <= quorum);
    const victims = ahead.filter((node) => scarce(node).length > 0);
    if (victims.length === 0) {
      cluster.act({ type: "heal" });
      this.phase = "complete";
      return 100 + random.below(1_000);
    }
    const victim = pick(random, victims);
    for (const region of scarce(victim)) cluster.act({ type: "corrupt", node: victim, region });
    for (const node of ahead) cluster.act({ type: "crash", node });
    cluster.act({ type: "heal" });
    cluster.act({ type: "start", node: victim });
    this.phase = "damaged";
    return 500 + random.below(4_000);
  }
}

/**
 * Rolls one node's disk back to an older copy, to test whether committed entries get lost. The entries that it loses
 * exist only on a minimal quorum, and the quorum's other nodes are kept down. So the node can talk only to nodes that
 * lack those entries too. The rollback happens only once all other nodes have seen a later state of the disk, so that
 * they can detect it.
 */
export class DiskRollbacks implements Nemesis {
  private phase: "begin" | "copied" | "ahead" | "back" | "over" = "begin";
  private victim: NodeId = "";
  private behind: readonly NodeId[] = [];

  act(cluster: NemesisView): number {
    const { random, nodes } = cluster;
    const { victim } = this;
    switch (this.phase) {
      case "begin":
        return this.begin(cluster);
      case "copied":
        if (!cluster.isCopyOutdated(victim)) return 20;
        cluster.act({ type: "partition", way: "both", side: this.behind });
        this.phase = "ahead";
        return 200 + random.below(1_500);
      case "ahead":
        for (const node of nodes) {
          if (!this.behind.includes(node)) cluster.act({ type: "crash", node });
        }
        cluster.act({ type: "heal" });
        cluster.act({ type: "restore", node: victim });
        cluster.act({ type: "start", node: victim });
        this.phase = "back";
        return 1_000 + random.below(4_000);
      case "back":
        for (const node of nodes) if (!cluster.isUp(node)) cluster.act({ type: "start", node });
        this.phase = "over";
        return 1_000_000;
      case "over":
        return 1_000_000;
    }
  }

  /** Picks a follower and copies its disk. The node may be running or stopped at that moment. */
  private begin(cluster: NemesisView): number {
    const { random, nodes, tolerates } = cluster;
    const [leader] = cluster.leaders();
    if (leader === undefined || tolerates.lost === 0) return 50;
    const others = nodes.filter((node) => node !== leader);
    this.victim = pick(random, others);
    const { victim: node } = this;
    const isStopped = random.chance(1, 2);
    if (isStopped) cluster.act({ type: "crash", node });
    cluster.act({ type: "copy", node });
    if (isStopped) cluster.act({ type: "start", node });
    this.behind = others.filter((other) => other !== node).slice(0, tolerates.lost);
    this.phase = "copied";
    return 1 + random.below(1_000);
  }
}
