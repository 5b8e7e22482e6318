/**
 * Keeps a member from beginning anew beside its own log.
 *
 * A log that lies on a disk of its own (`logDir`) outlives the data directory. An empty data directory beside such a
 * log has either lost its disk, or that disk is not mounted, and the node cannot tell which. So it never founds a
 * cluster. It may join one, because the cluster then has the data. If there is no cluster to join, it refuses to start.
 */

import fs from "node:fs";
import path from "node:path";

import type { Logger } from "@quorate/net/logging";
import { DataDirectory, otherLogs, WAL_NAME } from "@quorate/storage";

import { HostError } from "../../core/errors.ts";
import type { NodeOptions } from "../node-options.ts";
import { isMarkedFounder } from "./marker-files.ts";

/**
 * An empty file in a log's folder, which says that the log's member has met other members. The settings cannot tell
 * that, because those of a cluster's first member may list nobody else.
 */
const HAS_PEERS = "HAS-PEERS";

/**
 * Looks for the logs of earlier data directories, and resolves to whether one of them forbids this node to found a
 * cluster. It changes no file.
 * @throws HostError if the data directory is empty, and no other member can have the data.
 */
export async function checkFormerLogs(
  { name, dataDir, logDir, members }: Pick<NodeOptions, "name" | "dataDir" | "logDir" | "members">,
  logger: Pick<Logger, "warn">,
): Promise<boolean> {
  if (logDir === undefined) return false;
  const identity = await DataDirectory.identityOf(dataDir);
  const logs = otherLogs(logDir, identity?.directoryId);
  if (logs.length === 0) return false;
  const finding = `an earlier data directory of ${name} has left its log in ${logs.join(" and ")}`;
  // A restore marks its directory, and is the operator's own decision to begin anew.
  if (isMarkedFounder(dataDir)) return false;
  const remedy = `If the disk of ${dataDir} is not mounted, mount it and start again. To begin without the earlier data, move that log out of ${logDir}`;
  const hasOthers = members.size > 1 || logs.some((log) => fs.existsSync(path.join(log, HAS_PEERS)));
  if (identity?.hasLog === true) logger.warn(`${finding}. It is not read, and ${name} founds no cluster beside it`);
  else if (hasOthers) logger.warn(`${dataDir} is empty, but ${finding}, so ${name} can only join a cluster. ${remedy}`);
  else throw new HostError({ code: "unusableData", reason: `${dataDir} is empty, but ${finding}. ${remedy}` });
  return true;
}

/** Records beside the log that its member has met other members, if the log lies outside the data directory. */
export function markHasPeers({ dataDir, logDir }: Pick<NodeOptions, "dataDir" | "logDir">): void {
  if (logDir === undefined) return;
  const file = path.join(dataDir, WAL_NAME, HAS_PEERS);
  try {
    if (!fs.existsSync(file)) fs.writeFileSync(file, "");
  } catch {
    // Without the file, an empty directory refuses to start instead of waiting for the others, which is safe.
  }
}
