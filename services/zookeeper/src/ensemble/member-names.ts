/**
 * ZooKeeper's servers have numbers, and members have names. Server 3 is the member `3`, or `n3` among `n1` and `n2`.
 * It keeps its number when it is removed and added again, as `3+2`.
 */

import { givenName, unusedName } from "@quorate/host";
import type { NodeId } from "@quorate/kernel";

/** The number at the end of a name; undefined if there is none. */
export function serverId(name: NodeId): number | undefined {
  const digits = /\d+$/.exec(givenName(name));
  return digits === null ? undefined : Number(digits[0]);
}

/** The name under which a server joins next, in a cluster with the member `like`. */
export function nextName(id: number, removed: readonly NodeId[], like: NodeId = ""): NodeId {
  return unusedName(givenName(like).replace(/\d*$/, `${id}`), removed);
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
