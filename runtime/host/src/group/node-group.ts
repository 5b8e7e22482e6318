/** What a node can do with each of its groups, in whichever thread the group runs. */

import type { ReplicaOutput } from "@quorate/consensus";

import type { Group, GroupStatus } from "./group.ts";
import type { GroupState } from "./group-state.ts";

/** Properties of a group that are copied from its thread. They must be plain data. */
const FIELDS = [
  "id",
  "name",
  "members",
  "disks",
  "generation",
  "appliedIndex",
  "hasEnded",
  "idleMs",
] as const;
const LOG_FIELDS = ["configuration", "configurationIndex", "commitIndex"] as const;
/** Methods of a group that are called in its thread. */
export const METHODS = [
  "read",
  "transfer",
  "reconfigure",
  "replaceDisk",
  "move",
  "checkpoint",
  "defragment",
  "refresh",
  "verifyValues",
] as const;
/** Outputs that are passed to listeners, with the facts after them. */
const OUTPUTS = ["role", "configuration", "fault", "caughtUp"] as const;

export type GroupMethod = (typeof METHODS)[number] | "reportHealth" | "reportArriving";
export type GroupOutput = Extract<ReplicaOutput, { readonly type: (typeof OUTPUTS)[number] }>;

type AnyGroup = Group<unknown>;

interface Fields extends Pick<AnyGroup, (typeof FIELDS)[number]> {
  readonly log: Pick<AnyGroup["log"], (typeof LOG_FIELDS)[number]> & {
    readonly damaged?: { readonly size: number } | undefined;
  };
}

export interface GroupFacts {
  readonly fields: Fields;
  readonly status: GroupStatus;
  /** Since the last facts. */
  readonly latencies: readonly number[];
}

/** The state of a group for a backup. Its pieces must be read to the end, or ended with `return`. */
export interface SavedState extends GroupState {
  readonly pieces: (IterableIterator<Uint8Array> | AsyncIterableIterator<Uint8Array>) & {
    /** If this is false, the state machine is still writing the snapshot, and no piece may be read yet. */
    readonly isReady?: boolean;
  };
}

export interface NodeGroup
  extends Fields, Pick<AnyGroup, GroupMethod | "status" | "isLeader" | "isStopped"> {
  readonly latencies: Pick<AnyGroup["latencies"], "take">;
  /** Only the outputs in {@link OUTPUTS} are certain to arrive. */
  listen(listener: (output: ReplicaOutput) => void): () => void;
  openState(): SavedState | Promise<SavedState>;
}

export function factsOf(group: AnyGroup): GroupFacts {
  const { log } = group;
  const damaged = { size: log.damaged?.size ?? 0 };
  const fields = { ...pick(group, FIELDS), log: { ...pick(log, LOG_FIELDS), damaged } };
  return { fields, status: group.status(), latencies: group.latencies.take() };
}

export function isGroupOutput(output: ReplicaOutput): output is GroupOutput {
  return OUTPUTS.some((type) => type === output.type);
}

function pick<T, Key extends keyof T>(from: T, keys: readonly Key[]): Pick<T, Key> {
  // It has exactly these keys.
  return Object.fromEntries(keys.map((key) => [key, from[key]])) as Pick<T, Key>;
}
