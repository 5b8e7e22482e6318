/** The client operations that the displays of Raft, Multi-Paxos and Zab share, and their descriptions. */

import type { LogRequest, LogResponse } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";
import type { Display, Operation } from "../display.ts";
import { commandText, leaderOf, type LogView } from "./view.ts";

/**
 * How the protocol words a successful write and a successful read. The log position is appended, as in "chosen in slot
 * 3".
 */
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

/** Whether any request that was sent after `sinceMs` has succeeded. */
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
  if (request.type === "propose") return `write ${commandText(request.data)}`;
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
    return leader === undefined ? "rejected, there is no leader" : `rejected, the leader is ${leader}`;
  }
  if (reason === "lostLeadership") return "unknown outcome, it no longer leads";
  return `rejected: ${reason}`;
}
