/**
 * An "unstarted member" is one that was added by address only, as etcd's clients do. Every member needs a unique name
 * in the log, so it gets a generated one. When a node starts at that address, a single membership change removes the
 * unstarted member and adds the node.
 */

import type { NodeId } from "@quorate/kernel";

/**
 * Prefix of the placeholder name for a member that was added by address only. No real node's name can begin with it.
 */
const PREFIX = "~";

/**
 * Returns the placeholder name for a member that was added by address only. `id` must be unique, even among removed
 * members.
 */
export function unstartedMember(id: string): NodeId {
  return PREFIX + id;
}

export function isUnstartedMember(node: NodeId): boolean {
  return node.startsWith(PREFIX);
}
