/**
 * Names of ZooKeeper servers as members of a group. The log uses each name once, but a server keeps its
 * number when it is removed and added again. So server 3 is the member `3` first, then `3.2`, `3.3` and so on.
 */

import type { NodeId } from "@quorate/kernel";

/** The name under which a server joins next. */
export function nextName(id: number, removed: readonly NodeId[]): NodeId {
  let name = `${id}`;
  for (let life = 2; removed.includes(name); life++) name = `${id}.${life}`;
  return name;
}

/** The name of a server among the present members. */
export function memberName(id: number, members: readonly NodeId[]): NodeId | undefined {
  return members.find((name) => name.split(".")[0] === `${id}`);
}
