/**
 * How a cluster goes on after most of its disks were rolled back, as when all volumes are restored from snapshots that
 * were taken at different times (admission-A11).
 *
 * A rolled-back disk is quarantined, because an absent member may hold writes that it has forgotten. If every voter is
 * present, there is no such member, and the latest of their logs is the best that exists. The disk with that log is the
 * *source* from which the cluster resumes. There is one exception. If the older snapshots have already served clients
 * before the latest one was started, and that can be detected, the source is one of them, because clients rely on those
 * writes.
 *
 * The disks cannot simply vote again. They would use terms a second time, and two older logs could outvote the latest
 * one. So the source alone continues its log, as a new cluster that replaces the old one, and the others rejoin with
 * empty disks.
 *
 * There must be only one source. Each voter therefore computes a *plan* from the runs of all voters and the ends of
 * their logs, and approves it. The source acts only when all have approved the same plan. A node never returns to an
 * earlier plan, because runs and logs only advance, and a source approves no other plan once it has acted. So two
 * sources would each have had to see the other's plan before its own.
 */

import type { NodeId } from "@quorate/kernel";

import type { Configuration } from "../log/entry.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { isQuorum, members } from "../membership/quorum.ts";
import { isVacancy, nameOf, nextId, tagOf } from "./disk-ids.ts";
import { idOf } from "./founding.ts";
import { configurationsOf, firstMembership, mergedMemberships, presentMembers } from "./memberships.ts";
import { hasForked } from "./last-seen.ts";
import type { GroupSummary, Knowledge, LogEnd, PersistentState, Report } from "./vocabulary.ts";

/** What a node reports about its part in a resumption. */
export type DiskReport = Knowledge & Pick<Report, "run" | "isQuarantined" | "end">;

export interface ResumePlan {
  /**
   * A hash of the voters' runs and of the ends of their logs. Two nodes have the same id only if they see the same runs
   * and logs.
   */
  readonly id: string;
  readonly voters: readonly NodeId[];
  readonly source: NodeId;
  /** The latest members that any of the disks knows. */
  readonly configuration: Configuration;
}

/**
 * Returns the plan, if every voter is present, and those that are not quarantined are no majority.
 * @param nodes - This node, and the nodes of its cluster that it finds at the members' addresses.
 */
export function resumePlanOf(
  { cluster }: PersistentState,
  groups: readonly number[],
  nodes: readonly DiskReport[],
): ResumePlan | undefined {
  if (!nodes.some(({ isQuarantined }) => isQuarantined)) return undefined;
  // Even a quarantined disk may know of a change of members that the others have missed.
  const memberships = mergedMemberships(
    [],
    nodes.flatMap((node) => node.memberships),
  );
  const configurations = configurationsOf({ cluster, memberships }, groups);
  const ids = [...new Set(configurations.flatMap(possibleVoters))].toSorted();
  const voters = ids.flatMap((id) => nodes.find(({ diskId, end }) => diskId === id && end !== undefined) ?? []);
  const takesPart = (id: NodeId): boolean =>
    voters.some(({ diskId, isQuarantined }) => diskId === id && !isQuarantined);
  if (voters.length < ids.length || configurations.every((each) => isQuorum(each, takesPart))) return undefined;
  const latestFirst = voters.toSorted((a, b) => b.end!.term - a.end!.term || b.end!.index - a.end!.index);
  // A disk that has seen a fork lacks what the cluster has acknowledged since the restore, however late its own log is.
  const source = latestFirst.find((reporter) => !voters.some((each) => hasForked(each, reporter))) ?? latestFirst[0];
  // Only a faulty peer reports a group without voters.
  if (source === undefined) return undefined;
  const id = idOf(voters.map(({ run, end }) => [run, end]));
  return { id, voters: ids, source: source.diskId, configuration: presentMembers(configurations) };
}

/**
 * Returns the voters, and the disks that may have become voters since, because they were to vote once they had caught
 * up.
 */
function possibleVoters({ voters, promotable }: Configuration): readonly NodeId[] {
  return [...voters, ...promotable.filter((id) => tagOf(id) !== "" && !isVacancy(id))];
}

/**
 * Adds up the ends of a node's logs. A disk whose logs are all at least as late as another's has the greater sum.
 * Returns undefined if the host has left one out.
 */
export function endOf(groups: readonly GroupSummary[]): LogEnd | undefined {
  const ends = groups.flatMap(({ end }) => end ?? []);
  const sum = (field: keyof LogEnd): number => ends.reduce((total, end) => total + end[field], 0);
  return ends.length < groups.length ? undefined : { term: sum("term"), index: sum("index") };
}

/**
 * Returns the changes to the source's persistent state. It becomes the only voter of a new cluster, under a new id, so
 * that it can tell whether a log has been resumed already. Every other member keeps its role and its address, and has a
 * vacancy for a disk.
 * @param random - The random part of the source's new id.
 */
export function resumed(
  state: PersistentState,
  { configuration }: ResumePlan,
  random: number,
  resumedMs: number,
): Partial<PersistentState> {
  const diskId = nextId(state.diskId, random);
  const newIdOf = (id: NodeId): NodeId => (nameOf(id) === state.name ? diskId : nextId(id, 0));
  const othersOf = (ids: readonly NodeId[]) => ids.map(newIdOf).filter((id) => id !== diskId);
  const initial = initialConfiguration({
    voters: [diskId],
    learners: othersOf(members(configuration)),
    promotable: othersOf([...configuration.voters, ...configuration.promotable]),
    removed: configuration.removed,
    // A member with the election priority 0 never leads. The source is the only voter, so it must be able to.
    traits: configuration.traits.map(({ node, address, priority }) => {
      return { node: newIdOf(node), address, priority: nameOf(node) === state.name ? priority || 1 : priority };
    }),
  });
  const { id, origin, ...kept } = state.cluster!;
  const replaces = [id, ...origin.replaces];
  const cluster = { ...kept, id: idOf([id, diskId, state.disk.run]), origin: { ...origin, replaces }, resumedMs };
  const memberships = state.memberships.map(({ group }) => firstMembership(group, initial));
  return { cluster, diskId, memberships, isAdmitted: true, hasServed: false, lastSeen: [], quarantine: undefined };
}
