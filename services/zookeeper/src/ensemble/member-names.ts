/**
 * Maps between ZooKeeper's server numbers and Quorate's member names. Server 3 is the member `3`, or `n3` if the others
 * are `n1` and `n2`. If it is removed and added again, it keeps its number but gets the new name `3+2`.
 */

import { givenName, unusedName } from "@quorate/host";
import type { NodeId } from "@quorate/kernel";

/** The number at the end of a name; undefined if there is none. */
export function serverId(name: NodeId): number | undefined {
  const digits = /\d+$/.exec(givenName(name));
  return digits === null ? undefined : Number(digits[0]);
}

/**
 * Returns the member name that server number `id` would get if it joined now. `like` is an existing member's name,
 * which serves as the pattern.
 */
export function nextName(id: number, removed: readonly NodeId[], like: NodeId = ""): NodeId {
  return unusedName(givenName(like).replace(/\d*$/, `${id}`), removed);
}

/** Returns the name that a server gets if it is removed under this one, and added again. */
export function nameAfter(name: NodeId): NodeId {
  return `${givenName(name)}+${Number(name.split("+")[1] ?? 1) + 1}`;
}

/** Whether two names differ only in their numbers. */
export function isNumberedLike(name: NodeId, like: NodeId): boolean {
  const id = serverId(name);
  return id !== undefined && givenName(name) === nextName(id, [], like);
}

/** The name of a server among the present members. */
export function memberName(id: number, members: readonly NodeId[]): NodeId | undefined {
  return members.find((name) => serverId(name) === id);
}
