/** The requests of clients to Raft, Multi-Paxos or Zab. */

import type { LogRequest, LogResponse } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";
import type { Display, Operation } from "../display.ts";
import { leaderOf, type LogView } from "./view.ts";

/** The protocol's words for the answers to a write and to a read, before the position: `chosen in slot`. */
interface Answers {
  readonly written: string;
  readonly read: string;
}

type Clients = Pick<Display<LogView>, "operations" | "writes" | "request" | "response" | "target">;

export function logClients(answers: Answers): Clients {
  return {
    operations: OPERATIONS,
    writes: (record) => {
      const { index, entries } = record as { readonly index?: number; readonly entries?: unknown };
      return entries === undefined ? undefined : index;
    },
    request: (request) => ({ text: requestText(request as LogRequest) }),
    response: (response) => responseOf(response as LogResponse, answers),
    target: (frame) => (leaderOf(frame) ?? frame.running[0])?.id,
  };
}

/** Whether a request after `sinceMs` has succeeded. */
export function isServed({ operations }: Frame<LogView>, sinceMs: number): boolean {
  return operations.some(({ atMs, response }) => atMs > sinceMs && response?.isServed === true);
}

const OPERATIONS: readonly Operation[] = [
  {
    label: "Write",
    key: "w",
    hint: "A client writes a value at the leader",
    accepts: (request) => (request as LogRequest).type === "propose",
  },
  {
    label: "Read",
    key: "r",
    hint: "A client reads at the leader",
    accepts: (request) => (request as LogRequest).type === "read",
  },
];

function requestText(request: LogRequest): string {
  if (request.type === "propose") return `write ${String.fromCharCode(...request.data)}`;
  if (request.type === "read") {
    return request.level === "lease" ? "read under the leader's lease" : "read";
  }
  if (request.type === "reconfigure") return "replace the voters";
  return request.type;
}

function responseOf(response: LogResponse, answers: Answers): ReturnType<Clients["response"]> {
  switch (response.type) {
    case "committed":
      return { text: `${answers.written} ${response.index}`, isServed: true };
    case "readable":
      return { text: `${answers.read} ${response.index}`, isServed: true };
    case "rejected":
      return { text: rejection(response.reason, response.leader), isServed: false };
    default:
      return { text: response.type, isServed: true };
  }
}

function rejection(reason: string, leader: NodeId | undefined): string {
  if (reason === "notLeader") {
    return leader === undefined
      ? "rejected, there is no leader"
      : `rejected, the leader is ${leader}`;
  }
  if (reason === "lostLeadership") return "unknown outcome, it no longer leads";
  return `rejected: ${reason}`;
}
