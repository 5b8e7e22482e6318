/**
 * The client side of ZooKeeper's protocol: connections and packets. Error handling and retries are left to the caller.
 */

export { type Acl, Permission } from "../state/acl.ts";
export { Code } from "../state/errors.ts";
export type { Stat } from "../state/node-table.ts";
export { childOf, isValidPath, parentOf, ROOT } from "../state/paths.ts";
export { ClientConnection, type ConnectionOptions, type Reply, type SessionKey } from "./connection.ts";
export { type NodeData, readAclAndStat, readChildren, readFailure, readNode, readStat } from "./replies.ts";
export {
  check,
  CONTAINER,
  create,
  EPHEMERAL,
  getAcl,
  multi,
  type Operation,
  operation,
  read,
  readEphemerals,
  remove,
  SEQUENTIAL,
  setData,
  sync,
  targetOf,
  watchTree,
  writeAcl,
} from "./requests.ts";
