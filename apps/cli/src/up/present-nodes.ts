/**
 * Finds out from the data directory which nodes a local cluster has now, since nodes may have joined or been removed
 * after it was founded.
 */

import fs from "node:fs";
import path from "node:path";

import { isLoopback } from "@quorate/net";
import { PEER, readAdmissionState, readSavedCluster, ServerError } from "@quorate/server/settings";
import { DataDirectory } from "@quorate/storage";

/** Name of a marker file in the directory of a node that was removed from the cluster. That node can never rejoin. */
const MARKER = "removed";

export function isRemoved(dataDir: string, node: string): boolean {
  return fs.existsSync(path.join(dataDir, node, MARKER));
}

export function markRemoved(dataDir: string, node: string): void {
  const text = "The cluster has removed this node, so quorate up does not start it.\n";
  fs.writeFileSync(path.join(dataDir, node, MARKER), text);
}

export interface JoinedNode {
  readonly name: string;
  readonly portBase: number;
}

/** Finds the nodes in `dataDir` that joined the cluster after it was founded, and that are not running now. */
export async function joinedNodes(dataDir: string): Promise<readonly JoinedNode[]> {
  const found: JoinedNode[] = [];
  for (const entry of fs.readdirSync(dataDir, { withFileTypes: true })) {
    const { name } = entry;
    if (!entry.isDirectory() || isRemoved(dataDir, name)) continue;
    const directory = path.join(dataDir, name);
    const saved = readSavedCluster(directory);
    const self = saved?.members.find((member) => member.name === name);
    if (self === undefined || saved!.founders.includes(name) || !isLoopback(self.host)) continue;
    if ((await DataDirectory.userOf(directory)) !== undefined) continue;
    found.push({ name, portBase: Math.max(0, self.port - PEER.offset) });
  }
  return found;
}

/**
 * If `quorate recover` or `restore` has created a new cluster in `dataDir`, returns its founding members, and otherwise
 * undefined. Only these members may be started. Any other node in `dataDir` still belongs to the old cluster, and would
 * bring it back.
 */
export function foundersAfterRecovery(dataDir: string, names: readonly string[]): readonly string[] | undefined {
  for (const name of names) {
    const founders = readSavedCluster(path.join(dataDir, name))?.founders;
    if (founders?.includes(name) === true) return founders;
  }
  return undefined;
}

/** Returns the names of the founders of the cluster in `dataDir`, or undefined if none has been founded there. */
export function foundersIn(dataDir: string): readonly string[] | undefined {
  const directories = fs.readdirSync(dataDir).map((name) => path.join(dataDir, name));
  return directories
    .map((directory) => readAdmissionState(directory)?.cluster?.founders)
    .find((names) => names !== undefined);
}

/**
 * Checks that the settings match the existing cluster in `dataDir`.
 * @throws ServerError if the cluster was founded with a different number of nodes, or if nodes that joined later expect
 *   the founders at other ports.
 */
export function checkFounders(
  dataDir: string,
  founders: readonly { readonly name: string; readonly port: number }[],
  joined: readonly JoinedNode[],
): void {
  const count = foundersIn(dataDir)?.length;
  if (count !== undefined && count !== founders.length) {
    const reason = `${dataDir} has a cluster of ${count} nodes: use --nodes ${count}, or choose another --data-dir`;
    throw new ServerError({ code: "settings", reason });
  }
  for (const { name } of joined) {
    const known = readSavedCluster(path.join(dataDir, name))?.members ?? [];
    for (const { name: founder, port } of founders) {
      const before = known.find((member) => member.name === founder)?.port ?? 0;
      if (before === 0 || before === port) continue;
      const reason = `${name} joined the cluster when ${founder} had the port ${before}: use the same --port-base as then`;
      throw new ServerError({ code: "settings", reason });
    }
  }
}

/**
 * Checks that enough nodes of an existing cluster still have their data. The others could only wait for a majority.
 * @throws ServerError if too few have.
 */
export function checkMajority(dataDir: string, founders: readonly string[], joined: readonly JoinedNode[]): void {
  const hasData = (name: string): boolean => readAdmissionState(path.join(dataDir, name)) !== undefined;
  const present = [...joined.map(({ name }) => name), ...founders.filter(hasData)];
  const lost = founders.filter((name) => !hasData(name) && !isRemoved(dataDir, name));
  if (present.length > lost.length || present.length === 0) return;
  const [survivor] = present;
  const reason = `the data of ${lost.join(" and ")} in ${dataDir} is gone, and the remaining nodes are not a majority: restore it, or continue with the data of ${survivor}: quorate recover --data-dir ${path.join(dataDir, survivor!)} --as ${survivor}`;
  throw new ServerError({ code: "settings", reason });
}
