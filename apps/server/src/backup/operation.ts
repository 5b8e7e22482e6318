/**
 * The `/backup` operation streams the state of all replicated services. Any member can serve it, and clients can keep
 * working meanwhile.
 */

import { randomBytes } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";

import { HostError, type Node, type NodeGroup, type SavedState, yieldToRequests } from "@quorate/host";
import { SampledMetrics } from "@quorate/net/metrics";
import { type Operation, operation, type PreparedService, refused } from "@quorate/service";
import * as v from "valibot";

import { servicesNamed } from "../catalogue.ts";
import type { KnownMember } from "../members/known-members.ts";
import type { CompleteSettings } from "../settings/node-settings.ts";
import { version } from "../version.ts";
import { writeBackup } from "./backup.ts";
import { keepsOwnData, NotSaved, openOwnData } from "./own-data.ts";

const SNAPSHOT_POLL_MS = 10;

export function backupOperation(
  node: Pick<Node, "groups" | "name" | "clusterId" | "metrics">,
  { clusterToken, services, kept }: Pick<CompleteSettings, "clusterToken" | "services" | "kept">,
  members: () => readonly KnownMember[],
  running: ReadonlyMap<string, PreparedService>,
): Operation {
  let isRunning = false;
  let completed = 0;
  new SampledMetrics(node.metrics.registry).counter(
    "quorate_backups_total",
    "Complete backups that this node has sent.",
    () => completed,
  );
  async function* inBackground(frames: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
    try {
      let startMs = performance.now();
      for await (const frame of frames) {
        const sliceMs = performance.now() - startMs;
        yield frame;
        await yieldToRequests(node.groups, sliceMs);
        startMs = performance.now();
      }
    } finally {
      isRunning = false;
    }
  }
  return operation(
    "/backup",
    v.strictObject({ serializable: v.optional(v.boolean(), false), omitDamaged: v.optional(v.boolean(), false) }),
    async ({ serializable, omitDamaged }) => {
      if (isRunning) {
        return refused(409, "backupRunning", "another backup is being read from this node");
      }
      const empty = node.groups.find((group) => serializable && isEmpty(group));
      if (empty !== undefined) {
        const reason = `this node knows no committed entry of ${empty.name}, so its backup would be empty: use another node`;
        return refused(503, "unavailable", reason);
      }
      isRunning = true;
      const states: SavedState[] = [];
      try {
        await openStates(node.groups, serializable ? "stale" : "linearizable", states);
        for (const service of servicesNamed(services).filter(keepsOwnData)) {
          const state = await openOwnData(service, running.get(service.name), serializable);
          if (state !== undefined) states.push(state);
        }
      } catch (error) {
        for (const { pieces } of states) await pieces.return?.();
        isRunning = false;
        if (error instanceof NotSaved) return refused(503, "unavailable", error.message);
        throw error;
      }
      const { name, clusterId } = node;
      const created = new Date().toISOString();
      const id = randomBytes(6).toString("hex");
      const origin = { id, created, release: version(), node: name, clusterId, clusterToken };
      const cluster = { ...origin, services, accessFlags: kept.accessFlags, members: members() };
      const frames = writeBackup(cluster, states, omitDamaged, () => completed++);
      return { type: "stream", body: inBackground(frames) };
    },
  );
}

/** Whether this node has never received the group's state, for example because its disk was replaced. */
function isEmpty(group: NodeGroup): boolean {
  return group.status().commitIndex === 0;
}

/**
 * Opens a snapshot of each group and adds it to `states`.
 *
 * With `linearizable`, the snapshots contain every write that was acknowledged before the request. `stale` is meant for
 * the last surviving member: the snapshots then contain every write that this member knows to be committed.
 */
async function openStates(
  groups: readonly NodeGroup[],
  level: "linearizable" | "stale",
  states: SavedState[],
): Promise<void> {
  // Open each group's snapshot as soon as its `read` resolves. A large command is executed in several steps, so at
  // any later moment the state might be half changed.
  const open = (group: NodeGroup) => group.read(level).then(() => group.openState());
  const opened = await Promise.allSettled(groups.map(open));
  for (const each of opened) if (each.status === "fulfilled") states.push(each.value);
  for (const each of opened) if (each.status === "rejected") throw each.reason;
  // An application's state machine writes its snapshot in the background, so wait until it is ready.
  while (states.some(({ pieces }) => pieces.isReady === false)) {
    if (groups.some((group) => group.isStopped)) throw new HostError({ code: "stopped" });
    await pause(SNAPSHOT_POLL_MS);
  }
}
