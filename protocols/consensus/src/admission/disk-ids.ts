/**
 * The ids by which the logs know the members' disks (admission-A3).
 *
 * Consensus relies on a member never forgetting a vote, so to a log, a member with a new disk must be a new member. To
 * operators, clients and certificates it is still `n1`. So the members of a log are really disks:
 *
 * - A disk that has founded the cluster has its member's plain name as its id, such as `n1`.
 * - Every other disk has a tag, as in `n1#0000023fa9c2`. Its first six digits are the disk's generation, and the others
 *   are random. The ids of one member therefore sort by age, and a disk can only be replaced by a later one.
 * - An id that belongs to no disk is a *vacancy*. It keeps the member's place in the configuration, but nobody can vote
 *   under it. An example is the plain name of a member that has just been added.
 */

import type { NodeId } from "@quorate/kernel";

import type { Configuration } from "../log/entry.ts";

const DIGITS = 6;
/** How many values the random part of a tag can have. */
export const TAG_VALUES: number = 16 ** DIGITS;
const TAG = /#[0-9a-f]{12}$/;
const TAG_LENGTH = 1 + 2 * DIGITS;

/** Returns the tag of a disk id, including its `#`, or "" for a plain name. */
export function tagOf(id: NodeId): string {
  return hasTag(id) ? id.slice(-TAG_LENGTH) : "";
}

/** Returns the name of the member to which a disk belongs. */
export function nameOf(id: NodeId): NodeId {
  return hasTag(id) ? id.slice(0, -TAG_LENGTH) : id;
}

function hasTag(id: NodeId): boolean {
  return id.at(-TAG_LENGTH) === "#" && TAG.test(id);
}

/** Returns how many ids a member has had before this one. */
export function generationOf(id: NodeId): number {
  return Number.parseInt(tagOf(id).slice(1, 1 + DIGITS) || "0", 16);
}

/** Returns the id that follows `id`, with `random` as the rest of its tag. No disk draws 0, so that gives a vacancy. */
export function nextId(id: NodeId, random: number): NodeId {
  const digits = [generationOf(id) + 1, random].map((number) => number.toString(16).padStart(DIGITS, "0"));
  return `${nameOf(id)}#${digits.join("")}`;
}

/**
 * Whether an id is a vacancy with a tag, which has replaced a quarantined disk. A plain name alone does not show that.
 */
export function isVacancy(id: NodeId): boolean {
  return tagOf(id).endsWith("0".repeat(DIGITS));
}

/** Returns the id under which a configuration lists a member, or undefined if it does not list it. */
export function listedId({ voters, learners }: Configuration, name: NodeId): NodeId | undefined {
  const isOfMember = (id: NodeId): boolean => id.startsWith(name) && nameOf(id) === name;
  return voters.find(isOfMember) ?? learners.find(isOfMember);
}

/** Returns a member's configured name, without the suffix such as `+2` that the log adds when a name is used again. */
export function givenName(node: NodeId): string {
  return node.replace(/\+\d+$/, "");
}

/** Whether any of these disks belongs to a member with this configured name, which is all that a certificate proves. */
export function includesMember(ids: readonly NodeId[], name: NodeId): boolean {
  return ids.some((id) => givenName(nameOf(id)) === givenName(name));
}
