/** The display for Raft, in the terminology of its paper. */

import type { RaftVocabulary } from "@quorate/consensus/raft";
import type { NodeId } from "@quorate/kernel";
import { raft as subject } from "@quorate/subjects/raft";

import type { Sentence } from "../../play/recordable.ts";
import type { Display, Face, MessageKind } from "../display.ts";
import { logClients } from "../log/clients.ts";
import { type AnyLog, type LogView, viewOf } from "../log/view.ts";
import { GOALS } from "./goals.ts";
import { headlineOf } from "./headline.ts";
import { LogTable } from "./logs.tsx";
import { explain } from "./messages.ts";
import { Ring } from "./ring.tsx";

type Message = RaftVocabulary["Message"];

const KINDS: Partial<Record<Message["type"], MessageKind>> = {
  requestVote: "vote",
  vote: "vote",
  append: "data",
  appended: "data",
  refused: "data",
  heartbeat: "heartbeat",
  heartbeatAck: "heartbeat",
};
const REPLIES = new Set(["vote", "appended", "refused", "heartbeatAck"]);

/** The longest election timeout with the default settings. */
const ELECTION_MS = 1_000;

export const display: Display<LogView> = {
  ...logClients({ written: "committed at index", read: "the value at index" }),
  subject,
  title: "Raft",
  guide:
    "Each circle is a server, also called a node. The arc around it is its election timer, and the boxes below it are the end of its log.",
  settings: { nodes: 5 },
  timer: { name: "election", maxMs: ELECTION_MS, text: "election timer" },
  messages: {
    legend: [
      ["vote", "election"],
      ["data", "log entries"],
      ["heartbeat", "heartbeat"],
    ],
    kindOf: (message) => KINDS[(message as Message).type] ?? "other",
    isReply: (message) => REPLIES.has((message as Message).type),
  },
  goals: GOALS,
  explain,
  view: (process, before) => viewOf(process as unknown as AnyLog, before),
  face: faceOf,
  stateText: ({ role, term, items, commitIndex }) => {
    const held = items.map(({ text, sub }) => `${text}@${sub}`).join(" ");
    return `${role} ${term} [${held}] committed ${commitIndex}`;
  },
  sentence: (node, note) => sentence(node, note as RaftVocabulary["Note"]),
  headline: headlineOf,
  stage: Ring,
  panel: LogTable,
};

function faceOf({ role, term }: LogView): Face {
  const tone = role === "leader" ? "leading" : role === "candidate" ? "trying" : "following";
  return { tone, role, detail: `term ${term}` };
}

function sentence(node: NodeId, note: RaftVocabulary["Note"]): Sentence | undefined {
  switch (note.type) {
    case "campaigning":
      return note.pre
        ? { text: `${node} times out, and asks whether it could win term ${note.term}`, isMajor: false }
        : { text: `${node} is a candidate, and requests votes for term ${note.term}`, isMajor: true };
    case "elected":
      return { text: `${node} is the leader of term ${note.term}`, isMajor: true };
    case "steppedDown":
      return {
        text:
          note.reason === "quorumLost"
            ? `${node} cannot reach a majority, and steps down`
            : `${node} learns of a later term, and steps down`,
        isMajor: true,
      };
    case "truncated":
      return {
        text: `${node} deletes its log from entry ${note.from} on, because the leader's log differs`,
        isMajor: true,
      };
    default:
      return undefined;
  }
}
