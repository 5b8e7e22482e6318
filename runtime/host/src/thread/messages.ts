/** What the two ends of a thread with processes ask of each other: `ThreadProcesses` in the node, and `ThreadNode`. */

import type { NodeId } from "@quorate/kernel";

import type { GroupState } from "../group/group-state.ts";
import type { NodeEvent } from "../group/hosted-group.ts";
import type { PlainError } from "./channel.ts";
import type { GroupFacts, GroupMethod, GroupOutput } from "../group/node-group.ts";

/** What changes in the node, and is read in the thread. */
export interface Environment {
  readonly peers: ReadonlyMap<NodeId, boolean>;
  /** The time of day of the cluster, minus {@link processMs}. */
  readonly clockOffsetMs: number;
  readonly isClockUnchecked: boolean;
}

/** A part of a sequence of byte arrays that the thread generates: a checkpoint, or a state for a backup. */
export interface Slice {
  readonly items: readonly Uint8Array[];
  readonly isLast: boolean;
}

/** Methods of the thread. `id` is that of a process. */
export interface ToThread {
  recover(id: number, record: Uint8Array): void;
  defer(id: number): void;
  start(id: number, diskId: NodeId | undefined): void;
  stop(id: number): void;
  closeFiles(id: number): Promise<void>;
  /** The first `count` records of this run of the process are durable. */
  durable(id: number, count: number): void;
  unreachable(id: number, peer: NodeId): void;
  receive(id: number, from: NodeId, message: Uint8Array): void;
  /** Sends the facts of all groups before it returns. */
  poll(environment: Environment): void;
  askGroup(id: number, method: GroupMethod, parameters: readonly unknown[]): Promise<unknown>;
  openState(id: number): Omit<GroupState, "pieces"> & { readonly sequence: number };
  nextSlice(sequence: number): Slice;
  endSequence(sequence: number): void;
  /** The checkpoint with this sequence is complete. */
  checkpointed(id: number, sequence: number): void;
}

/** Methods of the node. */
export interface FromThread {
  /** @param group - Undefined for a process that is no group. */
  add(id: number, group: GroupFacts | undefined): void;
  append(id: number, record: Uint8Array, placeholder: Uint8Array | undefined): void;
  flush(): void;
  checkpoint(id: number, sequence: number): void;
  send(id: number, to: NodeId, message: Uint8Array, kind: MessageKind): void;
  /** @param output - What has changed them, if it is for the listeners of the group. */
  facts(id: number, facts: GroupFacts, output?: GroupOutput): void;
  members(committed: boolean): void;
  noted(group: string, type: string): void;
  event(event: NodeEvent): void;
  warn(from: string, text: string, cause: PlainError | undefined): void;
  fail(error: PlainError): void;
}

/** Monotonic milliseconds that are the same in all threads. */
export function processMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000;
}

/** A heartbeat is an urgent message of a group's log. Other urgent ones, such as those of reads, reset no election timer. */
export type MessageKind = "ordinary" | "urgent" | "heartbeat";
