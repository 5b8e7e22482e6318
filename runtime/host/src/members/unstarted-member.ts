/**
 * Members that were added by address only, as etcd's clients do. Every member needs a unique name
 * in the log, so such a member has a generated one. When a node starts at the address, one change
 * removes the unstarted member and adds the node.
 */

import type { NodeId } from "@quorate/kernel";

/** Names of nodes cannot begin with this. */
const MARK = "~";

/** The name of an unstarted member; `id` must be unique, also among removed members. */
export function unstartedMember(id: string): NodeId {
  return MARK + id;
}

export function isUnstartedMember(node: NodeId): boolean {
  return node.startsWith(MARK);
}
