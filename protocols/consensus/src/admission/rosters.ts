/**
 * Answers questions about the rosters, which say which disks each group has committed as its members. The groups of a
 * node change one after the other, so their rosters can differ for a while.
 */

import type { NodeId } from "@quorate/kernel";

import type { Configuration } from "../log/entry.ts";
import { initialConfiguration, type MembershipChange, traitsOf } from "../membership/changes.ts";
import { members } from "../membership/quorum.ts";
import { generationOf, listedId, nameOf, tagOf } from "./disk-ids.ts";
import type { Charter, Knowledge, Report, Roster } from "./vocabulary.ts";

/** Merges rosters. For each group, the one with the later configuration stays, and a certain one beats a proposal. */
export function mergedRosters(own: readonly Roster[], others: readonly Roster[]): readonly Roster[] {
  const rankOf = (roster: Roster | undefined): number => (roster ? roster.index + Number(roster.isCertain) : -1);
  const latest = new Map(own.map((roster) => [roster.group, roster]));
  for (const roster of others) if (rankOf(roster) > rankOf(latest.get(roster.group))) latest.set(roster.group, roster);
  return [...latest.values()].toSorted((a, b) => a.group - b.group);
}

/** Returns the roster of a group that begins with these members. */
export function firstRoster(group: number, initial: Configuration, isCertain: boolean = true): Roster {
  return { group, initial, configuration: initial, index: 0, isCertain };
}

/** Returns the configuration with which the founders' groups begin. */
export function foundingConfiguration({ founders }: Charter): Configuration {
  return initialConfiguration({ voters: founders });
}

/**
 * Returns the configurations that say who the members are, according to a disk. A group that is switched off is not
 * kept up to date, so only the `running` groups count, if there are any.
 */
export function configurationsOf(
  { charter, rosters: all }: Pick<Knowledge, "charter" | "rosters">,
  running: readonly number[] = [],
): readonly Configuration[] {
  if (charter === undefined) return [];
  const rosters = all.filter(({ isCertain }) => isCertain);
  if (rosters.length === 0) return [foundingConfiguration(charter)];
  const current = rosters.filter(({ group }) => running.includes(group));
  return (current.length > 0 ? current : rosters).map(({ configuration }) => configuration);
}

/** Returns the ids under which configurations list a member. */
export function idsIn(configurations: readonly Configuration[], name: NodeId): readonly NodeId[] {
  return configurations.map((configuration) => listedId(configuration, name)).filter((id) => id !== undefined);
}

/** Whether a member has been removed from all groups. */
export function hasLeft(configurations: readonly Configuration[], name: NodeId): boolean {
  const wasRemoved = configurations.some(({ removed }) => removed.some((id) => nameOf(id) === name));
  return wasRemoved && idsIn(configurations, name).length === 0;
}

/** Whether a disk has ever had this id, or a disk of the same member an earlier one. */
export function hasHadDisk({ disks }: Charter, id: NodeId): boolean {
  return tagOf(id) !== "" || disks.some(({ name }) => name === id);
}

/**
 * Returns the members with which a new group would begin now. They are those of the group that has been through the
 * most changes of members, because the others are switched off or about to follow it.
 */
export function presentMembers(configurations: readonly Configuration[]): Configuration {
  return configurations.reduce((most, next) => (changesIn(next) > changesIn(most) ? next : most));
}

/** Returns a number that grows whenever a member is added or removed, or gets another disk. */
function changesIn(configuration: Configuration): number {
  const ids = [...members(configuration), ...configuration.removed, ...configuration.removed];
  return ids.reduce((sum, id) => sum + 1 + generationOf(id), 0);
}

/**
 * Returns the change of members that puts `id` in place of its member's present id. The new disk starts as a learner,
 * and a voter's disk votes once it has caught up. The list is empty if the configuration has that id or a later one.
 */
export function replacementIn(configuration: Configuration, id: NodeId): readonly MembershipChange[] {
  const former = listedId(configuration, nameOf(id));
  if (former === undefined || former >= id) return [];
  const { address, priority } = traitsOf(configuration, former);
  const as = configuration.voters.includes(former) || configuration.promotable.includes(former) ? "voter" : "learner";
  return [
    { type: "remove", node: former },
    { type: "add", node: id, as, address, priority },
  ];
}

/** Returns the address that configurations have for a member, or "". */
export function addressIn(configurations: readonly Configuration[], name: NodeId): string {
  const addresses = configurations.map((each) => traitsOf(each, listedId(each, name) ?? name).address);
  return addresses.find((address) => address !== "") ?? "";
}

/** Whether the sender of a report has a member with this name, and with this address if that is known. */
export function listsMember(report: Report, name: NodeId, address: string | undefined): boolean {
  const hasAddress = report.contacts.some((each) => each.name === name && each.address === (address ?? each.address));
  return hasAddress && idsIn(configurationsOf(report), name).length > 0;
}
