/**
 * Tells a new cluster on a reused machine from a member that has lost its disk (admission-A2, admission-A8).
 *
 * Both are an empty disk under a name and an address that an older cluster lists, and both usually have the default
 * token. But a member's settings, however much out of date, name members that its cluster has had.
 */

import type { NodeId } from "@quorate/kernel";

import { members } from "../membership/quorum.ts";
import { givenName, includesMember } from "./disk-ids.ts";
import { fitsInitialState } from "./founding.ts";
import { configurationsOf, hasHadDisk, idsIn } from "./memberships.ts";
import type { AdmissionConfig, ClusterIdentity, Mismatch, Report } from "./vocabulary.ts";

/** Detects an empty disk that is meant to found a new cluster, although the reported cluster lists its member. */
export function foundersMismatch(config: AdmissionConfig, self: NodeId, report: Report): Mismatch | undefined {
  const listed = idsIn(configurationsOf(report), self);
  // An operator has just added this member, and its settings may already list those that are added next.
  const isAdded = listed.length > 0 && !listed.some((id) => hasHadDisk(report.cluster!, id));
  if (isAdded || !config.founders.includes(self)) return undefined;
  return isUnrelated(config, self, config.founders, report) ? "otherMembers" : undefined;
}

/** Whether the initial state and the founders of a disk without data allow it to go over to the report's `cluster`. */
export function mayJoin(config: AdmissionConfig, self: NodeId, cluster: ClusterIdentity, report: Report): boolean {
  return fitsInitialState(config, cluster) && foundersMismatch(config, self, report) === undefined;
}

/**
 * Whether `founders` belong to a different cluster than the reported one. They do if one of them has never been a
 * member there. They also do if it lists some of the other founders, but none at the address in this node's settings.
 */
export function isUnrelated(
  config: AdmissionConfig,
  self: NodeId,
  founders: readonly NodeId[],
  report: Report,
): boolean {
  if (config.trustsAnyFounders === true || report.cluster === undefined) return false;
  const known = [
    ...report.cluster.founders,
    ...report.contacts.map(({ name }) => name),
    ...configurationsOf(report).flatMap((each) => members(each).concat(each.removed)),
  ];
  // A restored or recovered cluster does not know its predecessor's members, whom its own members' settings may list.
  const { state, replaces } = report.cluster.origin;
  const knowsAll = state === "" && replaces.length === 0;
  if (knowsAll && !founders.every((name) => includesMember(known, name))) return true;
  if (config.address === undefined || config.mayTunnel === true) return false;
  const others = config.contacts.filter(({ name }) => name !== self && founders.includes(name));
  const matches = others.flatMap(({ name, address }) =>
    report.contacts.filter((each) => givenName(each.name) === name).map((each) => each.address === address),
  );
  return matches.length > 0 && !matches.includes(true);
}
