/** The nodes that decide in a replicated log. */

import type { Configuration } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";
import { leaderOf, type LogView } from "../log/view.ts";

/** Voters of which a majority is necessary. During a change there are two such groups. */
export interface Group {
  readonly voters: readonly NodeId[];
  /** `nodes`, or `voters` if not all nodes vote. */
  readonly name: string;
  readonly majority: number;
}

/** The groups according to the leader, or else to the running node with the longest log. */
export function groupsOf(frame: Frame<LogView>): readonly Group[] {
  const { running, nodes } = frame;
  const longest = running.toSorted((a, b) => b.view!.lastIndex - a.view!.lastIndex)[0];
  const view = (leaderOf(frame) ?? longest)?.view;
  const all = nodes.map(({ id }) => id);
  if (view === undefined) return [groupOf(all, "nodes")];
  const { voters, outgoing }: Configuration = view.configuration;
  if (outgoing.length > 0) return [groupOf(voters, "new voters"), groupOf(outgoing, "old voters")];
  return [groupOf(voters, voters.length === all.length ? "nodes" : "voters")];
}

function groupOf(voters: readonly NodeId[], name: string): Group {
  return { voters, name, majority: (voters.length >> 1) + 1 };
}

/** `3 of the 5 nodes`. */
export function majorityText(groups: readonly Group[]): string {
  return groups
    .map(({ voters, name, majority }) => `${majority} of the ${voters.length} ${name}`)
    .join(" and ");
}

/** A group in which these nodes are no majority, with their number in it; undefined if there is none. */
export function lackingIn(
  groups: readonly Group[],
  nodes: readonly { readonly id: NodeId }[],
): (Group & { readonly count: number }) | undefined {
  return groups
    .map((group) => {
      return { ...group, count: nodes.filter(({ id }) => group.voters.includes(id)).length };
    })
    .find(({ count, majority }) => count < majority);
}
