/**
 * Answers questions about the memberships, which say which disks each group has committed as its members. The groups of
 * a node change one after the other, so their memberships can differ for a while.
 */

import type { NodeId } from "@quorate/kernel";

import type { Configuration } from "../log/entry.ts";
import { initialConfiguration, type MembershipChange, traitsOf } from "../membership/changes.ts";
import { members } from "../membership/quorum.ts";
import { generationOf, listedId, nameOf, tagOf } from "./disk-ids.ts";
import type { ClusterIdentity, Knowledge, Report, GroupMembership } from "./vocabulary.ts";

/**
 * Merges memberships. For each group, the one with the later configuration stays, and an agreed one beats a proposal.
 */
export function mergedMemberships(
  own: readonly GroupMembership[],
  others: readonly GroupMembership[],
): readonly GroupMembership[] {
  const rankOf = (membership: GroupMembership | undefined): number =>
    membership ? membership.index + Number(membership.isAgreed) : -1;
  const latest = new Map(own.map((membership) => [membership.group, membership]));
  for (const membership of others)
    if (rankOf(membership) > rankOf(latest.get(membership.group))) latest.set(membership.group, membership);
  return [...latest.values()].toSorted((a, b) => a.group - b.group);
}

/** Returns the membership of a group that begins with these members. */
export function firstMembership(group: number, initial: Configuration, isAgreed: boolean = true): GroupMembership {
  return { group, initial, configuration: initial, index: 0, isAgreed };
}

/** Returns the configuration with which the founders' groups begin. */
export function foundingConfiguration({ founders }: ClusterIdentity): Configuration {
  return initialConfiguration({ voters: founders });
}

/**
 * Returns the configurations that say who the members are, according to a disk. A group that is switched off is not
 * kept up to date, so only the `running` groups count, if there are any.
 */
export function configurationsOf(
  { cluster, memberships: all }: Pick<Knowledge, "cluster" | "memberships">,
  running: readonly number[] = [],
): readonly Configuration[] {
  if (cluster === undefined) return [];
  const memberships = all.filter(({ isAgreed }) => isAgreed);
  if (memberships.length === 0) return [foundingConfiguration(cluster)];
  const current = memberships.filter(({ group }) => running.includes(group));
  return (current.length > 0 ? current : memberships).map(({ configuration }) => configuration);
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

/**
 * Whether the member that is listed as `id` has ever had a disk. Only a founder that was absent, or an added member,
 * has not.
 */
export function hasHadDisk({ disks }: ClusterIdentity, id: NodeId): boolean {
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
  // A removed member counts twice, for its addition and for its removal.
  const ids = [...members(configuration), ...configuration.removed, ...configuration.removed];
  return ids.reduce((sum, id) => sum + 1 + generationOf(id), 0);
}

/**
 * Returns the change of members that puts `id` in place of its member's present id. The new disk starts as a learner,
 * and a voter's disk votes once it has caught up. The member keeps its address and its election priority. The list is
 * empty if the configuration has that id or a later one.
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
