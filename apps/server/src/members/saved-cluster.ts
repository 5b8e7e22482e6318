/**
 * Reads and writes `cluster.json` in a node's data directory. A node saves the file when it joins a cluster, so that it
 * can restart without `--join`. The file only serves to reach the members; the current membership is in the log.
 *
 * A cluster's initial members normally have no such file, because their settings list the members. They do have one if
 * the cluster was restored or recovered.
 */

import type { EngineName } from "@quorate/consensus";
import type { Member } from "@quorate/service";
import * as v from "valibot";

import { parseEngines } from "../catalogue.ts";
import { JsonFile } from "../json-file.ts";
import { formatCluster, parseCluster } from "./members.ts";

export interface SavedCluster {
  readonly clusterToken: string;
  readonly founders: readonly string[];
  /** The members at the time of joining, this node included. */
  readonly members: readonly Member[];
  readonly services: readonly string[];
  readonly consensus: ReadonlyMap<string, EngineName>;
}

const memberList = v.pipe(
  v.string(),
  v.rawTransform(({ dataset, NEVER, addIssue }) => {
    const parsed = parseCluster(dataset.value);
    if ("value" in parsed) return parsed.value;
    addIssue({ message: parsed.reason });
    return NEVER;
  }),
);

const schema = v.object({
  clusterToken: v.string(),
  founders: v.array(v.string()),
  members: memberList,
  // An earlier build may have listed transactions or Serf, which nodes no longer run. The other services still start.
  services: v.pipe(
    v.array(v.string()),
    v.filterItems((name) => name !== "transactions" && name !== "serf"),
  ),
  consensus: v.pipe(
    v.string(),
    v.transform((text) => text.replace(/^transactions=\w+,?|,transactions=\w+/, "")),
    v.transform((text) => (text === "" ? new Map<string, EngineName>() : parseEngines(text))),
    v.check((engines) => engines !== undefined, "names an unknown protocol"),
    v.transform((engines) => engines ?? new Map<string, EngineName>()),
  ),
});

export const CLUSTER_FILE: JsonFile<SavedCluster> = new JsonFile("cluster.json", schema);

/**
 * Reads `cluster.json`, or returns undefined if it does not exist.
 * @throws ServerError if the file is damaged.
 */
export function readSavedCluster(
  dataDir: string,
  remedy: string = "copy it from a member that has one, or remove it and let the node join its cluster again",
): SavedCluster | undefined {
  return CLUSTER_FILE.read(dataDir, remedy);
}

/** Writes the file durably. The directory must exist. */
export function saveCluster(dataDir: string, cluster: SavedCluster): void {
  const { clusterToken, founders, members, services, consensus } = cluster;
  CLUSTER_FILE.write(dataDir, {
    clusterToken,
    founders,
    members: formatCluster(members),
    services,
    consensus: [...consensus].map((pair) => pair.join("=")).join(","),
  });
}
