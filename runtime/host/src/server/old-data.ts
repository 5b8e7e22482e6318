/**
 * Deletes old copies of a member's data, so that repeated rejoins and recoveries do not fill its disk.
 *
 * A rejoin moves the former data to `set-aside-*`, and `quorate recover` moves it to `before-recovery-*`. Such a copy
 * may be the only one with some of the data until the member has rejoined. So nothing is deleted before that, and the
 * latest copies stay for the operator.
 */

import fs from "node:fs/promises";
import path from "node:path";

import { pause } from "@quorate/calls";
import type { Configuration } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";
import type { Logger } from "@quorate/net/logging";

import type { NodeGroup } from "../core/group/node-group.ts";

/**
 * Number of copies of each kind that stay. It is two, because a second attempt to rejoin or recover moves away data
 * that is worth less than what the first one moved.
 */
const KEPT = 2;
const POLL_MS = 200;

/** The part of a group that the clean-up reads. */
interface Configured {
  readonly log: Pick<NodeGroup["log"], "configuration" | "configurationIndex" | "commitIndex">;
}

/** The part of a `Node` that the clean-up reads. */
export interface Rejoining<Group extends Configured> {
  readonly name: NodeId;
  readonly groups: readonly Group[];
  readonly logger: Pick<Logger, "info" | "warn">;
  /** Resolves to "" if the group's leader confirms that this member is up to date. */
  confirmedFaultOf(group: Group): Promise<string>;
}

/**
 * Waits until the member has rejoined, and then deletes all but the latest copies. Call it once at each start, since
 * copies are made only while the node does not run. It never rejects.
 */
export async function deleteOldData<Group extends Configured>(
  node: Rejoining<Group>,
  dataDir: string,
  isStopped: () => boolean,
): Promise<void> {
  try {
    const surplus = (
      await Promise.all(["set-aside-", "before-recovery-"].map((prefix) => surplusOf(dataDir, prefix)))
    ).flat();
    if (surplus.length === 0) return;
    while (!isStopped() && !(await hasRejoined(node))) await pause(POLL_MS, { isBackground: true });
    for (const directory of surplus) {
      if (isStopped()) return;
      await fs.rm(directory, { recursive: true, force: true });
      node.logger.info(`the old data in ${directory} was deleted, because ${KEPT} later copies exist`);
    }
  } catch (error) {
    if (!isStopped()) node.logger.warn({ err: error }, "old copies of the data could not be deleted");
  }
}

/** Returns the subdirectories whose names begin with `prefix`, except for the latest ones. */
async function surplusOf(parent: string, prefix: string): Promise<readonly string[]> {
  const entries = await fs.readdir(parent, { withFileTypes: true });
  const own = entries.filter((entry) => entry.isDirectory() && entry.name.startsWith(prefix));
  // Order by the time of the last change, because the name of a recovery's copy does not tell its age.
  const dated = await Promise.all(
    own.map(async ({ name }) => {
      const directory = path.join(parent, name);
      return { directory, changedMs: (await fs.stat(directory)).mtimeMs };
    }),
  );
  const latestFirst = dated.toSorted((a, b) => b.changedMs - a.changedMs);
  return latestFirst.slice(KEPT).map(({ directory }) => directory);
}

async function hasRejoined<Group extends Configured>(node: Rejoining<Group>): Promise<boolean> {
  const { name, groups } = node;
  // Ask the leaders first. Until this member is up to date, its logs may list the lost disk as a voter under its name.
  const faults = await Promise.all(groups.map((group) => node.confirmedFaultOf(group)));
  if (groups.length === 0 || faults.some((fault) => fault !== "")) return false;
  return groups.every(({ log }) => log.configurationIndex <= log.commitIndex && hasFinalRole(name, log.configuration));
}

/** Whether a member votes, or is a learner that is not meant to vote. */
function hasFinalRole(name: NodeId, { voters, learners, promotable }: Configuration): boolean {
  return voters.includes(name) || (learners.includes(name) && !promotable.includes(name));
}
