/**
 * Members with the name of a removed one, as etcd allows. Every member needs a unique name in the log, so such a member
 * is `n1+2` there, then `n1+3`. Its settings, its certificate and etcd's list of members have `n1`. Names in
 * settings cannot contain a plus sign.
 */

import type { NodeId } from "@quorate/kernel";

/** The first name in the log for a node called `name` that is not among the `used` ones. */
export function unusedName(name: string, used: readonly NodeId[]): NodeId {
  let node = name;
  for (let number = 2; used.includes(node); number++) node = `${name}+${number}`;
  return node;
}

/** The name of a member in its settings. */
export function givenName(node: NodeId): string {
  return node.replace(/\+\d+$/, "");
}
