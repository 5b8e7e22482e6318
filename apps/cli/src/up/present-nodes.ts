/** The nodes of a cluster on this machine, which change while it runs: some are removed, and others join. */

import fs from "node:fs";
import path from "node:path";

import { isLoopback } from "@quorate/net";
import { PEER, readSavedCluster, ServerError } from "@quorate/server/settings";
import { DataDirectory } from "@quorate/storage";

/** In the directory of a node that the cluster has removed. It can never take part again. */
const MARK = "removed";

export function isRemoved(dataDir: string, node: string): boolean {
  return fs.existsSync(path.join(dataDir, node, MARK));
}

export function markRemoved(dataDir: string, node: string): void {
  const text = "The cluster has removed this node, so quorate up does not start it.\n";
  fs.writeFileSync(path.join(dataDir, node, MARK), text);
}

export interface JoinedNode {
  readonly name: string;
  readonly portBase: number;
}

/** Nodes that have joined the cluster from a directory beside those of its founders, and do not run now. */
export async function joinedNodes(dataDir: string): Promise<readonly JoinedNode[]> {
  const found: JoinedNode[] = [];
  for (const entry of fs.readdirSync(dataDir, { withFileTypes: true })) {
    const { name } = entry;
    if (!entry.isDirectory() || isRemoved(dataDir, name)) continue;
    const directory = path.join(dataDir, name);
    const saved = readSavedCluster(directory);
    const self = saved?.members.find((member) => member.name === name);
    const isFounder = saved?.founders.some((founder) => founder.name === name) === true;
    if (self === undefined || isFounder || !isLoopback(self.host)) continue;
    if ((await DataDirectory.userOf(directory)) !== undefined) continue;
    found.push({ name, portBase: Math.max(0, self.port - PEER.offset) });
  }
  return found;
}

/**
 * The founders of a cluster that `quorate recover` or `restore` has made of earlier data; undefined if there is none here.
 * The other nodes of the earlier cluster must not found it again.
 */
export function continuedFounders(
  dataDir: string,
  names: readonly string[],
): readonly string[] | undefined {
  for (const name of names) {
    const founders = readSavedCluster(path.join(dataDir, name))?.founders.map((each) => each.name);
    if (founders?.includes(name) === true) return founders;
  }
  return undefined;
}

/**
 * Compares the settings with the cluster in the directory.
 *
 * @throws ServerError if the cluster has another number of founders, or if nodes that joined it know the founders at other ports
 */
export async function checkFounders(
  dataDir: string,
  clusterToken: string,
  founders: readonly { readonly name: string; readonly port: number }[],
  joined: readonly JoinedNode[],
): Promise<void> {
  const names = founders.map(({ name }) => name);
  const first = await DataDirectory.identityOf(path.join(dataDir, "n1"));
  while (fs.existsSync(path.join(dataDir, `n${names.length + 1}`)))
    names.push(`n${names.length + 1}`);
  const present = names.filter((name) => fs.existsSync(path.join(dataDir, name)));
  if (first !== undefined && present.length !== founders.length) {
    const { clusterIdOf } = await import("@quorate/host");
    // The identity says how many founders there were. Further nodes have joined later.
    const isFoundedBy = (_: string, last: number): boolean => {
      return first.clusterId === clusterIdOf(names.slice(0, last + 1), clusterToken);
    };
    const count = names.findIndex(isFoundedBy) + 1;
    if (count > 0 && count !== founders.length) {
      const reason = `${dataDir} has a cluster of ${count} nodes: use --nodes ${count}, or choose another --data-dir`;
      throw new ServerError({ code: "settings", reason });
    }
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
 * The founders without data, although other nodes here know them. Enough of them would found an empty cluster beside the
 * nodes that still have data.
 *
 * @throws ServerError if the nodes with data are too few to continue
 */
export async function lostFounders(
  dataDir: string,
  founders: readonly string[],
  joined: readonly JoinedNode[],
): Promise<readonly string[]> {
  const present = joined.map(({ name }) => name);
  const missing: string[] = [];
  for (const name of founders) {
    const identity = await DataDirectory.identityOf(path.join(dataDir, name));
    (identity === undefined ? missing : present).push(name);
  }
  const majority = Math.floor(founders.length / 2) + 1;
  if (present.length === 0 || missing.length < majority) return [];
  // Rarely needed, and takes long to load.
  const { RecordedDisks } = await import("@quorate/host");
  const known = new Set(
    present.flatMap((name) => new RecordedDisks(path.join(dataDir, name)).members),
  );
  const lost = missing.filter((name) => known.has(name));
  if (lost.length < majority || present.length >= majority) return lost;
  const [survivor] = present;
  const reason = `the data of ${lost.join(" and ")} in ${dataDir} is gone, and the remaining nodes are not a majority: restore it, or continue with the data of ${survivor}: quorate recover --data-dir ${path.join(dataDir, survivor!)} --as ${survivor}`;
  throw new ServerError({ code: "settings", reason });
}
