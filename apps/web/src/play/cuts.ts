/**
 * Tracks which network links are cut. As in the simulator, a partition can be ended only by repairing all links at
 * once.
 */

import type { NodeId } from "@quorate/kernel";
import type { Action } from "@quorate/lab";

type Cut = Extract<Action, { readonly type: "sever" | "partition" }>;

/** The `sever` and `partition` actions that are still in force. */
export type Cuts = readonly Cut[];

export function cutsAfter(cuts: Cuts, action: Action): Cuts {
  switch (action.type) {
    case "sever":
    case "partition":
      return [...cuts, action];
    case "mend":
      return cuts.filter((cut) => cut.type !== "sever" || !blocks(cut, action.from, action.to));
    case "heal":
      return [];
    case "calm": {
      const way = ({ down: undefined, cut: "both", deaf: "out", mute: "in" } as const)[action.outside];
      return way === undefined ? [] : [{ type: "partition", way, side: action.core }];
    }
    default:
      return cuts;
  }
}

export function blocks(cut: Cut, from: NodeId, to: NodeId): boolean {
  if (cut.type === "sever") return cut.from === from && cut.to === to;
  const leaves = cut.side.includes(from);
  if (leaves === cut.side.includes(to)) return false;
  return cut.way === "both" || (cut.way === "out") === leaves;
}

/**
 * Returns the actions that reconnect an isolated node. They heal the whole network, and then repeat the cuts that did
 * not involve this node. If no cut names the node, then cuts around the other nodes isolated it, so those cuts are not
 * repeated either.
 */
export function reconnecting(cuts: Cuts, node: NodeId): readonly Action[] {
  const kept = cuts.filter((cut) => {
    return !(cut.type === "sever" ? [cut.from, cut.to] : cut.side).includes(node);
  });
  return [{ type: "heal" }, ...(kept.length < cuts.length ? kept : [])];
}

/** Returns the actions that cut the link between `a` and `b` in both directions, or repair it if it is already cut. */
export function toggling(cuts: Cuts, nodes: readonly NodeId[], a: NodeId, b: NodeId): readonly Action[] {
  const link = [
    { from: a, to: b },
    { from: b, to: a },
  ];
  const concerns = (cut: Cut): boolean => blocks(cut, a, b) || blocks(cut, b, a);
  const causes = cuts.filter(concerns);
  if (causes.length === 0) return link.map(({ from, to }) => ({ type: "sever", from, to }));
  if (causes.every(({ type }) => type === "sever")) {
    return link.map(({ from, to }) => ({ type: "mend", from, to }));
  }
  // The link is cut by a partition, and a partition can only be healed as a whole. So heal the partition, and then cut
  // its other links again one by one.
  const single = nodes
    .flatMap((from) => nodes.map((to): Cut & { type: "sever" } => ({ type: "sever", from, to })))
    .filter(({ from, to }) => causes.some((cut) => blocks(cut, from, to)));
  return [{ type: "heal" }, ...[...cuts, ...single].filter((cut) => !concerns(cut))];
}
