/** The locks and elections of clients, for the status of the node. */

import type { HeldLock } from "@quorate/service";

import { isAllowed, Permission } from "../state/acl.ts";
import type { DataTree } from "../state/data-tree.ts";
import { childOf } from "../state/paths.ts";
import { hex } from "./view.ts";

/** Some of them, except those that not every client may read. */
export function heldLocks(tree: DataTree): readonly HeldLock[] {
  return tree.locks.list().flatMap(({ name, holder, waiting }) => {
    const acl = tree.aclAt(tree.find(name)!);
    if (!isAllowed(acl, Permission.read, { identities: [] })) return [];
    const { ephemeralOwner } = tree.stat(tree.find(childOf(name, holder))!);
    return [{ name, mode: "exclusive", holders: [`session ${hex(ephemeralOwner)}`], waiting }];
  });
}
