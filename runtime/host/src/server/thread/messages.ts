/** The calls between `ThreadProcesses` in the main thread and `ThreadNode` in a worker thread. */

import type { AdmittedGroup } from "@quorate/consensus/admission";
import type { NodeId } from "@quorate/kernel";

import type { GroupState } from "../../core/group/group-state.ts";
import type { NodeEvent } from "../../core/group/hosted-group.ts";
import type { PlainError } from "./channel.ts";
import type { GroupUpdate, GroupMethod, GroupOutput } from "../../core/group/node-group.ts";

/** The node state that a worker thread needs to read. The main thread sends it each time it polls the worker. */
export interface Environment {
  readonly peers: ReadonlyMap<NodeId, boolean>;
  /** Add this to {@link processMs} to get the cluster's time of day. */
  readonly clockOffsetMs: number;
  readonly isClockUnchecked: boolean;
}

/** A batch of byte arrays from a long sequence that the thread generates: a checkpoint, or a snapshot for a backup. */
export interface Slice {
  readonly items: readonly Uint8Array[];
  readonly isLast: boolean;
}

/** The methods that the worker thread serves. `id` is always a process's id. */
export interface ToThread {
  recover(id: number, record: Uint8Array): void;
  defer(id: number): void;
  start(id: number, diskId: NodeId | undefined, admitted: AdmittedGroup | undefined): void;
  stop(id: number): void;
  closeFiles(id: number): Promise<void>;
  /** Reports that the first `count` records that the process has written since its start are durable. */
  durable(id: number, count: number): void;
  unreachable(id: number, peer: NodeId): void;
  receive(id: number, from: NodeId, message: Uint8Array): void;
  /**
   * Passes the node's current state to the worker thread. Before returning, the worker sends back the status of all its
   * groups.
   */
  poll(environment: Environment): void;
  askGroup(id: number, method: GroupMethod, parameters: readonly unknown[]): Promise<unknown>;
  openState(id: number): Omit<GroupState, "pieces"> & { readonly sequence: number };
  nextSlice(sequence: number): Slice;
  endSequence(sequence: number): void;
  /** Reports that the checkpoint with this sequence id is completely on disk. */
  checkpointed(id: number, sequence: number): void;
}

/** The methods that the main thread serves. */
export interface FromThread {
  /**
   * Registers a process with the node.
   * @param group - The group's initial status, or undefined if the process is not a replicated group.
   */
  add(id: number, group: GroupUpdate | undefined): void;
  append(id: number, record: Uint8Array, placeholder: Uint8Array | undefined, isHint: boolean | undefined): void;
  flush(): void;
  checkpoint(id: number, sequence: number): void;
  send(id: number, to: NodeId, message: Uint8Array, kind: MessageKind): void;
  /**
   * Updates the main thread's copy of a group's status.
   * @param output - The output that caused the update, if the group's listeners should get it.
   */
  update(id: number, update: GroupUpdate, output?: GroupOutput): void;
  members(committed: boolean): void;
  noted(group: string, type: string): void;
  event(event: NodeEvent): void;
  warn(from: string, text: string, cause: PlainError | undefined): void;
  fail(error: PlainError): void;
}

/** Returns a monotonic time in milliseconds that is the same in all threads. */
export function processMs(): number {
  return Number(process.hrtime.bigint() / 1000n) / 1000;
}

/**
 * The priority of a message that a worker thread sends.
 * - `urgent`: may overtake queued messages, but does not reset election timers. Messages for reads are an example.
 * - `heartbeat`: an urgent message of the consensus protocol. The main thread repeats it while the worker is busy.
 */
export type MessageKind = "ordinary" | "urgent" | "heartbeat";
