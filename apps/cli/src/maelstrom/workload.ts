/** The interface of a Maelstrom workload: a node that receives messages and answers clients. */

import type { NodeId } from "@quorate/kernel";

import type { Body } from "./messages.ts";

/** What a node can use. */
export interface Port {
  readonly self: NodeId;
  /** All nodes, this one included. */
  readonly nodes: readonly NodeId[];
  /** Sends to another node. The workload defines the body's `type`. */
  send(to: NodeId, body: Body): void;
}

/** A node of one workload. */
export interface WorkloadNode {
  /** A client's request; `answer` is called at most once. */
  onRequest(body: Body, answer: (body: Body) => void): void;
  /** A message from another node. */
  onMessage(from: NodeId, body: Body): void;
  stop(): void;
}

export type StartNode = (port: Port) => WorkloadNode;
