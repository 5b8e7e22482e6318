/** The first persistent state of an empty disk. */

import type { NodeId } from "@quorate/kernel";

import type { AdmissionConfig, PersistentState } from "./vocabulary.ts";

/** Returns the persistent state of a disk at its first start. `directory` is its random id. */
export function emptyState(
  name: NodeId,
  directory: string,
  { clusterToken, run, wallMs, position }: AdmissionConfig,
): PersistentState {
  return {
    name,
    clusterToken,
    disk: { directory, runCount: 1, run: run, startedMs: wallMs, position },
    earlier: [],
    view: [],
    cluster: undefined,
    diskId: "",
    hasServed: false,
    leaderRunMs: 0,
    memberships: [],
    lastSeen: [],
    isAdmitted: false,
    quarantine: undefined,
  };
}
