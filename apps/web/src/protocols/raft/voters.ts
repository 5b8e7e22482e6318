/** Works out which nodes vote in a replicated log, and whether a given set of nodes is a quorum. */

import type { Configuration } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";
import { leaderOf, type LogView } from "../log/view.ts";

/**
 * A set of voters, a majority of which must agree. During a membership change (joint consensus) there are two such
 * groups.
 */
export interface Group {
  readonly voters: readonly NodeId[];
  /**
   * What the headline calls the group: "nodes" if all nodes vote, and otherwise "voters", "new voters" or "old voters".
   */
  readonly name: string;
  readonly majority: number;
}

/**
 * Returns the voter groups in the leader's configuration. Without a leader, it uses the running node with the longest
 * log.
 */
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

/** Describes the required majorities, as in "3 of the 5 nodes". */
export function majorityText(groups: readonly Group[]): string {
  return groups.map(({ voters, name, majority }) => `${majority} of the ${voters.length} ${name}`).join(" and ");
}

/**
 * Checks whether `nodes` are a majority in each group of voters, and returns undefined if they are. Otherwise it
 * returns a group where they fall short, and how many of that group's voters are among `nodes`.
 */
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
