/**
 * Creates the directories above keys and locks, and finds the ACL for a new node. ZooKeeper's nodes inherit nothing, so
 * the client gives each the ACL of its parent. Otherwise anybody could write the keys in a restricted directory.
 */

import { QuorateError } from "@quorate/calls";
import {
  type Acl,
  check,
  childOf,
  Code,
  create,
  getAcl,
  multi,
  parentOf,
  Permission,
  readAclAndStat,
  readFailure,
  remove,
  type Reply,
  setData,
  type Stat,
  sync,
} from "@quorate/zookeeper/client";

import type { Caller } from "./session.ts";
import { expectOk, isMissing, refusal } from "./tree.ts";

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
/** What the client needs on each node that it creates. Any key may become a directory. */
const OWN_RIGHTS = Permission.read | Permission.write | Permission.create | Permission.delete;
/** The servers replace this entry by the identities with which the node's creator has logged in. */
const CREATOR: Acl[number] = { permissions: OWN_RIGHTS, scheme: "auth", id: "" };

/** Reads the reply to `getAcl`. Returns undefined if the node does not exist. */
export function guardedIn(path: string, reply: Reply): Guarded | undefined {
  return isMissing(reply, path) ? undefined : { path, ...readAclAndStat(reply.body) };
}

/** Returns the current state of a directory, after creating it and those above it if they are missing. */
export async function directory(session: Caller, path: string): Promise<Guarded> {
  for (;;) {
    const [, reply] = await session.callAll([sync(path), getAcl(path)], READ);
    const found = guardedIn(path, reply);
    if (found !== undefined) return found;
    // Thousands of calls may find the same directory missing at once, so only one creates it, and the others wait. If
    // that attempt fails, each of the others goes round the loop again.
    const { creations } = session;
    const running = creations.get(path)?.catch(() => {});
    if (running === undefined)
      creations.set(
        path,
        createDirectory(session, path).finally(() => creations.delete(path)),
      );
    await (running ?? creations.get(path));
  }
}

async function createDirectory(session: Caller, path: string): Promise<void> {
  const acl = await aclBelow(session, await directory(session, parentOf(path)!));
  const { code } = await session.call(create(path, { data: null, acl }), READ);
  if (code !== Code.ok && code !== Code.nodeExists && code !== Code.noNode) throw refusal(code, path);
}

/**
 * Returns the ACL for a new child: that of its parent, with an entry for the client's own login if the client could
 * otherwise create the child, but not use it.
 * @param isQueue - Whether the child is an entry in a lock's queue, which the client must also be able to delete.
 * @throws QuorateError `refused` if no such ACL keeps others out and lets the client in.
 */
export async function aclBelow(session: Caller, parent: Guarded, isQueue: boolean = false): Promise<Acl> {
  const copy = copyOfAcl(session, parent);
  // Usually each entry that may create a node has the other rights too, so it does not matter which is the client's.
  const creators = copy.filter(({ permissions }) => (permissions & Permission.create) !== 0);
  if (creators.every(({ permissions }) => (permissions & OWN_RIGHTS) === OWN_RIGHTS)) return copy;
  for (const acl of [copy, [...copy, CREATOR]]) if (!(await locksOut(session, parent.path, acl, isQueue))) return acl;
  const login = session.user === undefined && !isQueue ? "log in with the user and password options, or " : "";
  throw new QuorateError(
    "refused",
    `this client could create nodes in ${parent.path}, but not change or delete them: ${login}grant it the permissions cdrw there`,
  );
}

/**
 * Asks whether the client would lack a right on a child with this ACL. Only the server knows which entries match the
 * client, as with the `ip` scheme. The `multi` uses each right once, and changes nothing, because its last check fails.
 */
async function locksOut(session: Caller, parent: string, acl: Acl, isQueue: boolean): Promise<boolean> {
  const path = childOf(parent, "__quorate-probe");
  const child = childOf(path, "child");
  const uses = [setData(path, ""), create(child), remove(child), check(path, 1), ...(isQueue ? [remove(path)] : [])];
  const reply = await session.call(multi(create(path, { acl }), ...uses, check(child)), READ);
  expectOk(reply);
  const { index, code } = readFailure(reply.body)!;
  // If the client cannot even create the child, the real attempt reports why.
  return code === Code.invalidAcl || (code === Code.noAuth && index > 0);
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
