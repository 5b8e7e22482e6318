/** The display for Multi-Paxos, in the terminology of its papers (Lamport 2001; van Renesse & Altinbuken 2015). */

import { ballotText, type MultiPaxos, type MultiPaxosVocabulary } from "@quorate/consensus/paxos";
import type { NodeId } from "@quorate/kernel";
import type { Action } from "@quorate/lab";
import { paxos as subject } from "@quorate/subjects/paxos";

import type { Frame } from "../../play/frame.ts";
import type { Sentence } from "../../play/recordable.ts";
import type { ActionButton, Display, Face, Headline, MessageKind } from "../display.ts";
import { logClients } from "../log/clients.ts";
import { GOALS } from "./goals.ts";
import { explain } from "./messages.ts";
import { PaxosPicture } from "./picture.tsx";
import { type PaxosView, paxosView, proposersOf } from "./view.ts";

type Message = MultiPaxosVocabulary["Message"];

const KINDS: Partial<Record<Message["type"], MessageKind>> = {
  prepare: "vote",
  promise: "vote",
  accept: "data",
  accepted: "data",
  chosen: "data",
  poll: "heartbeat",
  polled: "heartbeat",
  heartbeat: "heartbeat",
  heartbeatAck: "heartbeat",
};
const REPLIES = new Set(["polled", "promise", "nack", "behind", "accepted", "heartbeatAck"]);

/** The longest election timeout with the default settings. */
const TIMEOUT_MS = 1000;
/**
 * Before a node starts phase 1, it polls the others for their support. This is the longest time that such a poll takes:
 * one round trip.
 */
const POLL_MS = 50;
/**
 * How long the Duel button delays the leader's messages. It is long enough for a rival to poll the other nodes and
 * complete phase 1.
 */
const DELAY_MS = 300;

export const display: Display<PaxosView> = {
  ...logClients({ written: "chosen in slot", read: "the state after slot" }),
  subject,
  title: "Multi-Paxos",
  guide:
    "Each row is an acceptor, with the ballot that it has promised and the values that it has accepted. Each slot is one decision. Ballot 2.n3 means round 2, started by n3.",
  settings: { nodes: 5 },
  timer: { name: "election", maxMs: TIMEOUT_MS, text: "timeout for the leader" },
  stage: PaxosPicture,
  messages: {
    legend: [
      ["vote", "prepare"],
      ["data", "accept"],
      ["other", "rejection"],
      ["heartbeat", "heartbeat, poll"],
    ],
    kindOf: (message) => KINDS[(message as Message).type] ?? "other",
    isReply: (message) => REPLIES.has((message as Message).type),
  },
  goals: GOALS,
  buttons: (frame) => [duel(frame)],
  explain,
  view: (process, before) => paxosView(process as unknown as MultiPaxos, before),
  face: faceOf,
  stateText: (view) => {
    const slots = view.items.map(({ index, text }, i) => {
      return `${index}:${text}@${ballotText(view.accepted[i]!)}`;
    });
    const { role, detail } = faceOf(view);
    return `${role}, ${detail} [${slots.join(" ")}] chosen ${view.commitIndex}`;
  },
  sentence: (node, note) => sentence(node, note as MultiPaxosVocabulary["Note"]),
  headline: headlineOf,
};

function duel({ running }: Frame<PaxosView>): ActionButton {
  const leaders = new Set(running.filter(({ view }) => view!.role === "leader").map(({ id }) => id));
  const actions = running.map(({ id: node }): Action => {
    return leaders.has(node) ? { type: "clog", node, ms: DELAY_MS } : { type: "jump", node, ms: TIMEOUT_MS };
  });
  const hint = "Starts a duel between proposers, by delaying the leader's messages and making the others time out";
  // Wait until no message from the leader is about to arrive. The rival node first polls the others for support, and it
  // would cancel that poll if it heard from the leader.
  const isDue = ({ travelling, atMs }: Frame): boolean => {
    return travelling.every(({ flight: { from, arrivesMs = Infinity } }) => {
      return !leaders.has(from) || arrivesMs > atMs + POLL_MS;
    });
  };
  return { label: "Start a duel", key: "u", hint, actions, isDue };
}

function faceOf({ role, isPreparing, promised }: PaxosView): Face {
  const detail = promised.round === 0 ? "no promise" : `promised ${ballotText(promised)}`;
  if (role === "leader") return { tone: "leading", role, detail };
  if (role !== "candidate") return { tone: "following", role: "acceptor", detail };
  return { tone: "trying", role: isPreparing ? "proposer" : "polling", detail };
}

function headlineOf(frame: Frame<PaxosView>): Headline {
  const { nodes, running } = frame;
  const proposers = proposersOf(frame);
  const [first] = proposers;
  const phase = first?.view!.role === "leader" ? "accept" : "prepare";
  const needed = running[0]?.view!.quorums[phase] ?? 1;
  const quorum = `${needed} of the ${nodes.length} acceptors`;
  if (running.length < needed) {
    return {
      text: `No quorum: only ${running.length} of ${nodes.length} acceptors are up`,
      explanation: "Too few acceptors are left to choose a new value. Values that were chosen stay chosen.",
      tone: "bad",
    };
  }
  if (first === undefined) {
    return {
      text: "No proposer",
      explanation: "When a node times out, it asks whether the others have a leader. If not, it starts a ballot.",
      tone: "waiting",
    };
  }
  const ballot = ballotText(first.view!.promised);
  const reached = frame.reachedBy(first.id).length;
  const isCutOff = reached < needed;
  // The headline's tone sets more than its colour. The side-by-side view counts any time with a tone other than "good"
  // as "unable to commit".
  const tone = phase === "accept" && !isCutOff ? "good" : "waiting";
  if (proposers.length > 1) {
    return {
      text: `${proposers.length} proposers duel: ballot ${ballot} is the highest`,
      explanation: "An acceptor that has promised a ballot rejects all lower ones.",
      tone: "waiting",
    };
  }
  if (phase === "prepare") {
    return {
      text: `${first.id} prepares ballot ${ballot}`,
      explanation: `It needs promises from ${quorum}. Each promise reports the values that the acceptor has accepted.`,
      tone,
    };
  }
  const but = isCutOff ? `, but reaches only ${reached} of ${nodes.length} acceptors` : "";
  return {
    text: `${first.id} leads with ballot ${ballot}${but}`,
    explanation: `A value is chosen when ${quorum} have accepted it in one ballot.`,
    tone,
  };
}

function sentence(node: NodeId, note: MultiPaxosVocabulary["Note"]): Sentence | undefined {
  const ballot = "term" in note ? `ballot ${ballotText({ round: note.term, node })}` : "";
  switch (note.type) {
    case "polling":
      return { text: `${node} times out, and asks whether the others have a leader`, isMajor: false };
    case "preparing":
      return { text: `${node} prepares ${ballot} (phase 1)`, isMajor: true };
    case "elected":
      return { text: `${node} has enough promises for ${ballot}, and may propose values (phase 2)`, isMajor: true };
    case "steppedDown": {
      const why =
        note.reason === "quorumLost" ? "it cannot reach enough acceptors" : "a higher ballot has overtaken it";
      return { text: `${node} gives up ${ballot}: ${why}`, isMajor: true };
    }
    case "filled":
      return { text: `${node} fills the gap at slot ${note.index} with a no-op`, isMajor: true };
    default:
      return undefined;
  }
}
