/**
 * Tracks which faults are active at one moment: nodes that are down, paused or isolated, and stalled disks. When a time
 * span is cut out of a run, the faults after the cut must stay the same. This class computes the actions that lead from
 * the faults before the span to those after it.
 */

import type { NodeId } from "@quorate/kernel";

import type { Action } from "./action.ts";

type Flag = "down" | "paused" | "stalled" | "full" | "damaged";

/**
 * For each fault of a node, the action that starts it and the action that ends it. Only a wipe ends damage to a disk.
 */
const FLAGS: { readonly [F in Flag]: readonly [sets: OnNode, ends: OnNode] } = {
  down: ["crash", "start"],
  paused: ["pause", "resume"],
  stalled: ["stall", "release"],
  full: ["fill", "free"],
  damaged: ["damage", "wipe"],
};

type OnNode = Exclude<
  Extract<Action, { readonly node: NodeId }>["type"],
  "jump" | "clog" | "ask" | "corrupt" | "copy" | "restore" | "subvert"
>;

type Corruption = Extract<Action, { readonly type: "corrupt" }>;

export class ActiveFaults {
  private readonly flags: Map<Flag, Set<NodeId>> = new Map();
  /** The actions that have cut or mended links, or partitioned the network, since the network was last healed. */
  private cuts: readonly Action[] = [];
  /** For each node with delayed messages, the time at which the delay ends. */
  private readonly clogs: Map<NodeId, number> = new Map();
  /** The upgraded nodes. A node appears once for each upgrade. */
  private upgrades: readonly NodeId[] = [];
  /** The corruptions of disk regions that are still in effect, because the disk has not been wiped since. */
  private corruptions: readonly Corruption[] = [];

  /** Records an action at time `now`. */
  apply(now: number, action: Action): void {
    switch (action.type) {
      case "sever":
      case "mend":
      case "partition":
        this.cuts = [...this.cuts, action];
        return;
      case "heal":
        this.cuts = [];
        return;
      case "clog":
        this.clogs.set(action.node, now + action.ms);
        return;
      case "upgrade":
        this.upgrades = [...this.upgrades, action.node];
        return;
      case "corrupt":
        this.corruptions = [...this.corruptions, action];
        return;
      case "jump":
      case "copy":
      case "restore":
      case "subvert":
      case "ask":
      case "calm":
        return;
      default:
        return this.flag(action.type, action.node);
    }
  }

  private flag(type: OnNode, node: NodeId): void {
    for (const [flag, [sets, ends]] of entries(FLAGS)) {
      const nodes = this.nodes(flag);
      if (type === sets) nodes.add(node);
      if (type === ends) nodes.delete(node);
    }
    // A crash also ends a pause.
    if (type === "crash") this.nodes("paused").delete(node);
    if (type === "wipe") this.corruptions = this.corruptions.filter((each) => each.node !== node);
  }

  /** Returns the actions, performed at time `now`, that turn these active faults into those of `other`. */
  actionsTo(other: ActiveFaults, now: number): readonly Action[] {
    const actions: Action[] = [];
    if (this.cuts !== other.cuts) {
      if (this.cuts.length > 0) actions.push({ type: "heal" });
      actions.push(...other.cuts);
    }
    for (const node of other.upgrades.slice(this.upgrades.length)) {
      actions.push({ type: "upgrade", node });
    }
    actions.push(...other.corruptions.filter((each) => !this.corruptions.includes(each)));
    for (const [flag, [sets, ends]] of entries(FLAGS)) {
      const [before, after] = [this.nodes(flag), other.nodes(flag)];
      for (const node of after) if (!before.has(node)) actions.push({ type: sets, node });
      for (const node of before) if (!after.has(node)) actions.push({ type: ends, node });
    }
    for (const [node, until] of other.clogs) {
      if (until > now) actions.push({ type: "clog", node, ms: until - now });
    }
    return actions;
  }

  private nodes(flag: Flag): Set<NodeId> {
    const nodes = this.flags.get(flag) ?? new Set();
    this.flags.set(flag, nodes);
    return nodes;
  }
}

/** The entries of a record with known keys. */
function entries<K extends string, T>(record: { readonly [key in K]: T }): readonly [K, T][] {
  return Object.entries(record) as [K, T][]; // The record is an object literal, so it has only keys of type `K`.
}
