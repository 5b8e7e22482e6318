/**
 * Creates the directories above keys and locks, and finds the ACL for a new node. ZooKeeper's nodes inherit nothing, so
 * the client gives each the ACL of its parent. Otherwise anybody could write the keys in a restricted directory.
 */

import { QuorateError } from "@quorate/calls";
import {
  type Acl,
  Code,
  create,
  getAcl,
  parentOf,
  readAclAndStat,
  type Reply,
  type Stat,
  sync,
} from "@quorate/zookeeper/client";

import type { Caller } from "./session.ts";
import { isMissing, refusal } from "./tree.ts";

/** A node without its data. */
export interface Guarded {
  readonly path: string;
  readonly acl: Acl;
  readonly stat: Stat;
}

/**
 * The highest number of a sequential node. Apache ZooKeeper then gives this number to all further children of the
 * directory, while Quorate's server starts again at 0.
 */
export const LAST_SEQUENCE = "2147483647";
const READ = { mayRepeat: true };

/** Reads the reply to `getAcl`. Returns undefined if the node does not exist. */
export function guardedIn(path: string, reply: Reply): Guarded | undefined {
  return isMissing(reply) ? undefined : { path, ...readAclAndStat(reply.body) };
}

/** Returns the current state of a directory, after creating it and those above it if they are missing. */
export async function directory(session: Caller, path: string): Promise<Guarded> {
  for (;;) {
    const [, reply] = await session.callAll([sync(path), getAcl(path)], READ);
    const found = guardedIn(path, reply);
    if (found !== undefined) return found;
    const acl = copyOfAcl(session, await directory(session, parentOf(path)!));
    const { code } = await session.call(create(path, { data: null, acl }), READ);
    if (code !== Code.ok && code !== Code.nodeExists && code !== Code.noNode) throw refusal(code);
  }
}

/**
 * Returns the ACL that makes a new node as restricted as an existing one.
 * @throws QuorateError `refused` if it cannot be copied. The servers replace the hash of each password with `x`, unless
 *   the reader has the `admin` permission. Only the client's own user can be named without it.
 */
export function copyOfAcl({ user }: Caller, { path, acl }: Guarded): Acl {
  return acl.map((entry) => {
    if (entry.scheme !== "digest" || !entry.id.endsWith(":x")) return entry;
    if (entry.id === `${user}:x`) return { ...entry, scheme: "auth", id: "" };
    const remedy = "grant this client's user the admin permission there";
    throw new QuorateError(
      "refused",
      `new nodes get the ACL of ${path}, but ZooKeeper hides its other users: ${remedy}`,
    );
  });
}

/** Returns the number that a directory will append to the name of its next sequential child. */
export function nextSequence({ cversion, numChildren }: Stat): string {
  // `cversion` counts creations and deletions in 32 bits, so it turns negative after 2^30 children.
  return String((cversion + numChildren) >>> 1).padStart(10, "0");
}
