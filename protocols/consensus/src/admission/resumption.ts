/**
 * How a cluster goes on after most of its disks were rolled back, as when all volumes are restored from snapshots that were
 * taken at different times (admission-A11).
 *
 * A rolled-back disk abstains, because an absent member may hold writes that it has forgotten. If every voter is present,
 * there is no such member, and the latest of their logs is the best that exists. The disk with that log is the *heir*.
 * But if the earlier snapshots have served before a later one was up, and that shows, the heir is one of them, because clients rely on those writes.
 *
 * The disks cannot simply vote again. They would use terms a second time, and two older logs could outvote the latest one.
 * So the heir alone continues its log, as a new cluster that replaces the old one, and the others rejoin with empty disks.
 *
 * There must be only one heir. Each voter therefore votes for the *roll* that it sees, which lists the runs of all voters and
 * the ends of their logs, and the heir acts only when all have voted for the same one. A node's rolls only move forward,
 * and an heir votes no more once it has acted. So two heirs would each have had to see the other's roll before its own.
 */

import type { NodeId } from "@quorate/kernel";

import type { Configuration } from "../log/entry.ts";
import { initialConfiguration } from "../membership/changes.ts";
import { isQuorum, members } from "../membership/quorum.ts";
import { isVacancy, nameOf, nextId, tagOf } from "./disk-ids.ts";
import { idOf } from "./founding.ts";
import { configurationsOf, firstRoster, mergedRosters, presentMembers } from "./rosters.ts";
import { hasForked } from "./sightings.ts";
import type { GroupView, Knowledge, LogEnd, Page, Report } from "./vocabulary.ts";

/** What a node reports about its part in a resumption. */
export type Attendee = Knowledge & Pick<Report, "run" | "abstains" | "end">;

export interface Roll {
  /** A hash of the voters' runs and of the ends of their logs. Two nodes have the same id only if they see the same roll. */
  readonly id: string;
  readonly voters: readonly NodeId[];
  readonly heir: NodeId;
  /** The latest members that any of the disks knows. */
  readonly configuration: Configuration;
}

/**
 * Returns the roll, if every voter is present, and those that abstain leave no majority.
 * @param nodes - This node, and the nodes of its cluster that it finds at the members' addresses.
 */
export function rollOf({ charter }: Page, groups: readonly number[], nodes: readonly Attendee[]): Roll | undefined {
  if (!nodes.some(({ abstains }) => abstains)) return undefined;
  // Even a disk that abstains may know of a change of members that the others have missed.
  const rosters = mergedRosters(
    [],
    nodes.flatMap((node) => node.rosters),
  );
  const configurations = configurationsOf({ charter, rosters }, groups);
  const ids = [...new Set(configurations.flatMap(possibleVoters))].toSorted();
  const voters = ids.flatMap((id) => nodes.find(({ diskId, end }) => diskId === id && end !== undefined) ?? []);
  const takesPart = (id: NodeId): boolean => voters.some(({ diskId, abstains }) => diskId === id && !abstains);
  if (voters.length < ids.length || configurations.every((each) => isQuorum(each, takesPart))) return undefined;
  const latestFirst = voters.toSorted((a, b) => b.end!.term - a.end!.term || b.end!.index - a.end!.index);
  // The witness of a fork lacks what the cluster has acknowledged since the restore, however late its own log is.
  const heir = latestFirst.find((witness) => !voters.some((each) => hasForked(each, witness))) ?? latestFirst[0];
  // Only a faulty peer reports a group without voters.
  if (heir === undefined) return undefined;
  const id = idOf(voters.map(({ run, end }) => [run, end]));
  return { id, voters: ids, heir: heir.diskId, configuration: presentMembers(configurations) };
}

/** Returns the voters, and the disks that may have become voters since, because they were to vote once they had caught up. */
function possibleVoters({ voters, promotable }: Configuration): readonly NodeId[] {
  return [...voters, ...promotable.filter((id) => tagOf(id) !== "" && !isVacancy(id))];
}

/**
 * Adds up the ends of a node's logs. A disk whose logs are all at least as late as another's has the greater sum. Returns
 * undefined if the host has left one out.
 */
export function endOf(groups: readonly GroupView[]): LogEnd | undefined {
  const ends = groups.flatMap(({ end }) => end ?? []);
  const sum = (field: keyof LogEnd): number => ends.reduce((total, end) => total + end[field], 0);
  return ends.length < groups.length ? undefined : { term: sum("term"), index: sum("index") };
}

/**
 * Returns the changes to the heir's page. It becomes the only voter of a new cluster, under a new id, so that it can tell
 * whether a log has been resumed already. Every other member keeps its role and its address, and has a vacancy for a disk.
 * @param random - The random part of the heir's new id.
 */
export function resumed(page: Page, { configuration }: Roll, random: number, resumedMs: number): Partial<Page> {
  const diskId = nextId(page.diskId, random);
  const successorOf = (id: NodeId): NodeId => (nameOf(id) === page.name ? diskId : nextId(id, 0));
  const othersOf = (ids: readonly NodeId[]) => ids.map(successorOf).filter((id) => id !== diskId);
  const initial = initialConfiguration({
    voters: [diskId],
    learners: othersOf(members(configuration)),
    promotable: othersOf([...configuration.voters, ...configuration.promotable]),
    removed: configuration.removed,
    traits: configuration.traits.map(({ node, address, priority }) => {
      return { node: successorOf(node), address, priority: nameOf(node) === page.name ? priority || 1 : priority };
    }),
  });
  const { id, origin, ...kept } = page.charter!;
  const replaces = [id, ...origin.replaces];
  const charter = { ...kept, id: idOf([id, diskId, page.disk.start]), origin: { ...origin, replaces }, resumedMs };
  const rosters = page.rosters.map(({ group }) => firstRoster(group, initial));
  return { charter, diskId, rosters, isEntered: true, hasServed: false, sightings: [], ban: undefined };
}
