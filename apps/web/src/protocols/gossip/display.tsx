/** Gossip: SWIM with Lifeguard, and Serf's events on it. */

import type { Message, Serf, SerfVocabulary } from "@quorate/gossip";
import type { NodeId } from "@quorate/kernel";
import { gossip as subject } from "@quorate/specs/gossip";

import type { Frame } from "../../play/frame.ts";
import { Crowd } from "./crowd.tsx";
import type { Display, Face, Goal, Headline, MessageKind } from "../display.ts";
import type { Sentence } from "../../play/recordable.ts";
import { GossipPanel } from "./panel.tsx";
import { accurate, type GossipView, hasEvent, informed, viewOf } from "./view.ts";

type Request = SerfVocabulary["Request"];

const GOALS: readonly Goal<GossipView>[] = [
  {
    title: "Spread an event",
    task: "Press Event, then Play. Coloured nodes have it: each tells three others, five times a second.",
    lesson:
      "The number of informed nodes grows by a factor in each round, so twice as many nodes need only a little longer.",
    isReached: (frame) => {
      return hasEvent(frame) && informed(frame).length === frame.running.length;
    },
  },
  {
    title: "Lose a node",
    task: "Select a node and crash it. How long does it take until all others have noticed?",
    lesson:
      "A node that did not get an answer suspected it, and told the others. Only when the suspicion was not refuted did they declare it dead.",
    isReached: (frame) => {
      const { nodes, running } = frame;
      return running.length < nodes.length && accurate(frame).length === running.length;
    },
  },
  {
    title: "Return",
    task: "Press Repair everything, and wait.",
    lesson: "The node told a few members that it is alive, and gossip did the rest.",
    isReached: (frame) => accurate(frame).length === frame.nodes.length,
  },
];

export const display: Display<GossipView> = {
  subject,
  title: "Gossip",
  purpose:
    "Hundreds of servers keep a list of those that run, without a leader. Each sends its news to a few others at a time.",
  sizes: [20, 100, 200],
  stage: (props) => {
    // The frame is one of this display.
    const frame = props.frame as Frame<GossipView>;
    const marked = hasEvent(frame) ? informed(frame).map(({ id }) => id) : [];
    return <Crowd {...props} marked={new Set(marked)} />;
  },
  settings: { nodes: 100, joined: 1 },
  timer: undefined,
  kinds: [
    ["data", "events and news of members"],
    ["heartbeat", "pings"],
  ],
  operations: [
    {
      label: "Event",
      key: "e",
      hint: "A client sends an event to one node",
      accepts: (request) => (request as Request).type === "userEvent",
    },
  ],
  goals: GOALS,
  view: (process, before) => viewOf(process as unknown as Serf, before),
  writes: () => undefined,
  face: faceOf,
  kindOf: (message) => kindOf(message as Message),
  isReply: () => false,
  request: () => ({ text: "an event for all nodes" }),
  response: () => ({ text: "the event is sent", isServed: true }),
  sentence: (node, note) => sentence(node, note as SerfVocabulary["Note"]),
  target: ({ running }, selected) => selected ?? running[0]?.id,
  headline: headlineOf,
  panel: GossipPanel,
};

function faceOf({ event, suspects }: GossipView): Face {
  const role = event <= 1 ? "no event yet" : `event ${event - 1}`;
  if (suspects === 0) return { tone: "following", role, detail: "" };
  return { tone: "trying", role: `${role}, suspects a member`, detail: "" };
}

function kindOf(message: Message): MessageKind {
  if (message.type !== "packet") return "data";
  const isPing = message.parts.every(({ type }) => /ping|ack/i.test(type));
  return isPing ? "heartbeat" : "data";
}

function sentence(node: NodeId, note: SerfVocabulary["Note"]): Sentence | undefined {
  switch (note.type) {
    case "suspected":
      return { text: `${note.node} is suspected: it has not answered ${note.by}`, isMajor: false };
    case "failed":
      return { text: `${node} declares ${note.node} dead`, isMajor: false };
    case "refuted":
      return { text: `${node} refutes a suspicion`, isMajor: true };
    default:
      return undefined;
  }
}

function headlineOf(frame: Frame<GossipView>): Headline {
  const { running } = frame;
  const wrong = running.length - accurate(frame).length;
  const late = running.length - informed(frame).length;
  if (wrong > 0) {
    return {
      text: `${wrong} of ${running.length} nodes have an outdated list of members`,
      explanation: "There is no central list: news travel from node to node.",
      tone: "waiting",
    };
  }
  if (late > 0) {
    return {
      text: `${late} of ${running.length} nodes lack the latest event`,
      explanation: "Each node that has it sends it to three random others in each round.",
      tone: "waiting",
    };
  }
  return {
    text: `All ${running.length} nodes agree`,
    explanation: "They still ping each other, one other node per second.",
    tone: "good",
  };
}
