/**
 * The part of a group's interface that the node itself uses. It works whether the group runs in the main thread or in a
 * worker thread.
 */

import type { ReplicaOutput } from "@quorate/consensus";

import type { Group, GroupStatus } from "./group.ts";
import type { GroupState } from "./group-state.ts";

/** The properties that are copied from a worker thread's group to the main thread. They must be plain data. */
const FIELDS = [
  "id",
  "name",
  "members",
  "peers",
  "disks",
  "generation",
  "appliedIndex",
  "hasEnded",
  "hasLostState",
  "idleMs",
] as const;
const LOG_FIELDS = ["configuration", "configurationIndex", "commitIndex", "end", "hasDiverged"] as const;
/** The methods that the main thread forwards to a group in a worker thread. */
export const METHODS = [
  "read",
  "transfer",
  "reconfigure",
  "checkReadiness",
  "replaceDisk",
  "move",
  "checkpoint",
  "defragment",
  "refresh",
  "verifyValues",
  "scanValues",
] as const;
/**
 * The types of group events that a worker thread forwards to the main thread. Each is sent together with the group's
 * updated state.
 */
const OUTPUTS = ["role", "configuration", "fault", "caughtUp"] as const;

export type GroupMethod = (typeof METHODS)[number] | "reportHealth" | "reportArriving";
export type GroupOutput = Extract<ReplicaOutput, { readonly type: (typeof OUTPUTS)[number] }>;

type AnyGroup = Group<unknown>;

interface Fields extends Pick<AnyGroup, (typeof FIELDS)[number]> {
  readonly log: Pick<AnyGroup["log"], (typeof LOG_FIELDS)[number]> & {
    readonly damaged?: { readonly size: number } | undefined;
  };
}

export interface GroupUpdate {
  readonly fields: Fields;
  readonly status: GroupStatus;
  /** The command latencies that were sampled since the previous update. */
  readonly latencies: readonly number[];
}

/** A group's state, opened for a backup. Either read `pieces` to the end or call its `return`. */
export interface SavedState extends GroupState {
  readonly pieces: (IterableIterator<Uint8Array> | AsyncIterableIterator<Uint8Array>) & {
    /** If this is false, the state machine is still writing the snapshot, and no piece may be read yet. */
    readonly isReady?: boolean;
  };
}

export interface NodeGroup extends Fields, Pick<AnyGroup, GroupMethod | "status" | "isLeader" | "isStopped"> {
  readonly latencies: Pick<AnyGroup["latencies"], "take">;
  /** Listens to the group's outputs. If the group is in a worker thread, only the types in {@link OUTPUTS} arrive. */
  listen(listener: (output: ReplicaOutput) => void): () => void;
  openState(): SavedState | Promise<SavedState>;
}

export function updateOf(group: AnyGroup): GroupUpdate {
  const { log } = group;
  const damaged = { size: log.damaged?.size ?? 0 };
  const fields = { ...pick(group, FIELDS), log: { ...pick(log, LOG_FIELDS), damaged } };
  return { fields, status: group.status(), latencies: group.latencies.take() };
}

export function isGroupOutput(output: ReplicaOutput): output is GroupOutput {
  return OUTPUTS.some((type) => type === output.type);
}

function pick<T, Key extends keyof T>(from: T, keys: readonly Key[]): Pick<T, Key> {
  // The cast is safe because the result has exactly these keys.
  return Object.fromEntries(keys.map((key) => [key, from[key]])) as Pick<T, Key>;
}
