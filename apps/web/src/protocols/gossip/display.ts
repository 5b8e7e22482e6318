/** The display for gossip: SWIM membership with the Lifeguard extensions, and Serf's user events on top. */

import type { Serf, SerfVocabulary } from "@quorate/gossip";
import type { NodeId } from "@quorate/kernel";
import { gossip as subject } from "@quorate/subjects/gossip";

import type { Sentence } from "../../play/recordable.ts";
import type { Display, Operation } from "../display.ts";
import { GOALS } from "./goals.ts";
import { headlineOf } from "./headline.ts";
import { explain, labelOf } from "./messages.ts";
import { GossipPicture } from "./picture.tsx";
import { Topics } from "./topic.ts";
import { type GossipView, recordText, viewOf } from "./view.ts";

type Request = SerfVocabulary["Request"];
type Response = SerfVocabulary["Response"];

const EVENT: Operation = {
  label: "Send news",
  key: "e",
  hint: "Gives one node a piece of news to spread",
  accepts: (request) => (request as Request).type === "userEvent",
};

export const display: Display<GossipView> = {
  subject,
  title: "Gossip",
  guide:
    "Each mark is a server, also called a node, and shows what that server has heard. The chart counts them over time. A piece of news is called an event.",
  sizes: [5, 100, 1_000],
  stage: GossipPicture,
  speed: 0.3,
  settings: { nodes: 1_000, joined: 1 },
  operations: [EVENT],
  goals: GOALS,
  opening: (session) => {
    const { nodes } = session.recording;
    session.operate(EVENT, nodes[nodes.length >> 1]!);
  },
  observer: () => new Topics(),
  explain,
  view: (process, before) => viewOf(process as unknown as Serf, before),
  keep: labelOf,
  stateText,
  request: (request) => ({ text: (request as Request).type === "setTags" ? "new tags" : "an event" }),
  response: (response) => {
    const isServed = (response as Response).type !== "refused";
    return { text: isServed ? "it is queued for gossip" : "refused", isServed };
  },
  sentence: (node, note) => sentence(node, note as SerfVocabulary["Note"]),
  target: ({ running }, selected) => selected ?? running[0]?.id,
  headline: headlineOf,
};

function stateText({ event, differences }: GossipView): string {
  const records = differences.map(({ name, record }) => `lists ${recordText(name, record)}`);
  return [event === 0 ? "no event" : `event ${event}`, ...records].join("; ");
}

/**
 * Describes an event for the event list. Only the node where a piece of news starts gets a line, because a thousand
 * others may repeat it.
 */
function sentence(node: NodeId, note: SerfVocabulary["Note"]): Sentence | undefined {
  switch (note.type) {
    case "probeFailed":
      return { text: `${node} gets no answer from ${note.node}, and suspects it`, isMajor: false };
    case "failed":
      return { text: `${note.node} has not objected in time, and is declared dead`, isMajor: false };
    case "refuted":
      return { text: `${node} announces that it is alive, with incarnation ${note.incarnation}`, isMajor: true };
    default:
      return undefined;
  }
}
