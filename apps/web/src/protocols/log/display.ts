/** The part of the display that Raft, Multi-Paxos and Zab have in common. */

import type { LogRequest, LogResponse } from "@quorate/consensus";
import type { NodeId } from "@quorate/kernel";
import type { Subject } from "@quorate/lab";

import type { Frame } from "../../play/frame.ts";
import type { Display, Face, Headline, MessageKind, Operation } from "../display.ts";
import type { Sentence } from "../../play/recordable.ts";
import { LOG_GOALS } from "./goals.ts";
import { LogPanel } from "./panel.tsx";
import { type AnyLog, leaderOf, type LogView, viewOf } from "./view.ts";
import { groupsOf, lackingIn, majorityText } from "./voters.ts";

/** What differs between the logs. */
export interface LogWords {
  readonly subject: Subject;
  readonly title: string;
  /** The protocol's name for the number of a leadership: term, round or epoch. */
  readonly term: string;
  readonly timerText: string;
  /** What a node has done for a candidate: voted for it. */
  readonly support: string;
  readonly kinds: { readonly [type: string]: MessageKind };
  readonly replies: ReadonlySet<string>;
  sentence(node: NodeId, note: { readonly type: string }): Sentence | undefined;
}

/** The longest election timeout with the default settings. */
const ELECTION_MS = 1_000;

export function logDisplay(words: LogWords): Display<LogView> {
  return {
    subject: words.subject,
    title: words.title,
    purpose:
      "These nodes are servers that keep the same data, so that it survives the loss of some of them. One of them leads: it accepts the writes, and sends them to the others.",
    settings: { nodes: 5 },
    timer: { name: "election", maxMs: ELECTION_MS, text: words.timerText },
    kinds: [
      ["vote", "election"],
      ["data", "log entries"],
      ["heartbeat", "heartbeat"],
    ],
    operations: OPERATIONS,
    goals: LOG_GOALS,
    view: (process, before) => viewOf(process as unknown as AnyLog, before),
    writes: (record) => {
      const { index, entries } = record as { readonly index?: number; readonly entries?: unknown };
      return entries === undefined ? undefined : index;
    },
    face: (view) => faceOf(view, words.term),
    stateText: ({ role, term, items, commitIndex }) => {
      const held = items.map(({ text, sub }) => `${text}@${sub}`).join(" ");
      return `${role} ${term} [${held}] committed ${commitIndex}`;
    },
    kindOf: (message) => words.kinds[typeOf(message)] ?? "other",
    isReply: (message) => words.replies.has(typeOf(message)),
    request: (request) => ({ text: requestText(request as LogRequest) }),
    response: (response) => responseOf(response as LogResponse),
    sentence: (node, note) => words.sentence(node, note as { readonly type: string }),
    target: (frame) => (leaderOf(frame) ?? frame.running[0])?.id,
    headline: (frame) => headlineOf(frame, words),
    panel: LogPanel,
  };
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

function typeOf(message: unknown): string {
  return (message as { readonly type: string }).type;
}

function faceOf({ role, term }: LogView, termWord: string): Face {
  const tone = role === "leader" ? "leading" : role === "candidate" ? "trying" : "following";
  return { tone, role, detail: `${termWord} ${term}` };
}

function requestText(request: LogRequest): string {
  if (request.type === "propose") return `write ${String.fromCharCode(...request.data)}`;
  if (request.type === "read") {
    return request.level === "lease" ? "read under the leader's lease" : "read";
  }
  if (request.type === "reconfigure") return "replace the voters";
  return request.type;
}

function responseOf(response: LogResponse): { readonly text: string; readonly isServed: boolean } {
  switch (response.type) {
    case "committed":
      return { text: `committed at index ${response.index}`, isServed: true };
    case "readable":
      return { text: `the value at index ${response.index}`, isServed: true };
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

function headlineOf(frame: Frame<LogView>, { term, support }: LogWords): Headline {
  const groups = groupsOf(frame);
  const leader = leaderOf(frame);
  const down = lackingIn(groups, frame.running);
  if (down !== undefined) {
    const { count, voters, name, majority } = down;
    const more =
      majority - count === 1 ? "one more node runs" : `${majority - count} more nodes run`;
    return {
      text: `No majority: only ${count} of ${voters.length} ${name} run`,
      explanation: `No leader can be elected and no write committed until ${more}.`,
      tone: "bad",
    };
  }
  if (leader === undefined) return withoutLeader(frame, majorityText(groups), support);
  const leads = `${leader.id} leads ${term} ${leader.view!.term}`;
  const unreached = lackingIn(groups, frame.reachedBy(leader.id));
  if (unreached !== undefined) {
    const { count, voters, name } = unreached;
    return {
      text: `${leads}, but reaches only ${count} of ${voters.length} ${name}`,
      explanation:
        groups.length === 1
          ? "It cannot commit anything. The other nodes elect a new leader."
          : "It cannot commit anything without a majority of both the old and the new voters.",
      tone: "waiting",
    };
  }
  return {
    text: leads,
    explanation: `A write is committed when it is on the disks of ${majorityText(groups)}.`,
    tone: "good",
  };
}

function withoutLeader({ running }: Frame<LogView>, majority: string, support: string): Headline {
  const [candidate] = running
    .filter(({ view }) => view!.role === "candidate")
    .toSorted((a, b) => b.view!.term - a.view!.term);
  if (candidate === undefined) {
    return {
      text: "No leader",
      explanation: "The first node with an expired election timer becomes a candidate.",
      tone: "waiting",
    };
  }
  return {
    text: `${candidate.id} is a candidate`,
    explanation: `It leads once ${majority}, itself included, have ${support}.`,
    tone: "waiting",
  };
}
