/**
 * An "unstarted member" is one that was added by address only, as etcd's clients do. Every member needs a unique name
 * in the log, so it gets a generated one. When a node starts at that address, a single membership change removes the
 * unstarted member and adds the node.
 */

import type { NodeId } from "@quorate/kernel";

/** The prefix of an unstarted member's name. No real node's name can begin with it. */
const MARK = "~";

/** The name of an unstarted member; `id` must be unique, also among removed members. */
export function unstartedMember(id: string): NodeId {
  return MARK + id;
}

export function isUnstartedMember(node: NodeId): boolean {
  return node.startsWith(MARK);
}
