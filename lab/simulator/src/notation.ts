/**
 * The text format of steps and effects in transcripts, simulator traces and counterexamples of the model checker. The
 * protocol's `Format` formats the values in them.
 */

import type { NodeId } from "@quorate/kernel";

/** Formats the events that make a node take a step. */
export const STEP = {
  start: (node: NodeId): string => `${node} starts`,
  crash: (node: NodeId): string => `${node} crashes`,
  message: (node: NodeId, from: NodeId, message: string): string => `${node} receives from ${from}: ${message}`,
  request: (node: NodeId, request: string): string => `${node}: request ${request}`,
  timer: (node: NodeId, timer: string): string => `${node}: timer ${timer}`,
  sync: (node: NodeId, records: string = ""): string => `${node}: disk synced${records}`,
  unreachable: (node: NodeId, peer: NodeId): string => `${node}: ${peer} is unreachable`,
  idle: (node: NodeId): string => `${node}: idle`,
};

/** Formats the effects of a step. A `~` marks an eager effect, which does not wait for the disk (K5). */
export const EFFECT = {
  send: (to: string, message: string, eager: boolean): string => `${eager ? "~>" : "->"} ${to}: ${message}`,
  persist: (record: string): string => `disk ${record}`,
  note: (note: string): string => `note ${note}`,
  output: (output: string, eager: boolean = false): string => `output${eager ? "~" : ""} ${output}`,
  reply: (response: string, eager: boolean = false): string => `reply${eager ? "~" : ""} ${response}`,
};
