/** The text CRDT: replicas that the reader types into. */

import {
  crdtText as subject,
  type Edit,
  type TextReplica,
  type TextVocabulary,
  wordsOf,
} from "@quorate/subjects/crdt-text";

import type { Frame } from "../../play/frame.ts";
import type { Display, Goal, Headline } from "../display.ts";
import { isEditedApart } from "./replicas.tsx";
import { idText, TextPicture, type TextView } from "./text-picture.tsx";

/**
 * A replica with more tombstones than this shows none, because they would crowd out the text. A long random run has
 * thousands.
 */
const TOMBSTONES = 40;

const GOALS: readonly Goal<TextView>[] = [
  {
    title: "Type",
    task: "Type something into n2's text field.",
    lesson: "Each character gets an id, made of its author and a running number.",
    isReached: (frame) => frame.running.some(({ view }) => view!.vector.has("n2")),
  },
  {
    title: "Delete",
    task: "Delete a few characters.",
    lesson: "Their ids stay behind as tombstones, because another replica's edit may still refer to them.",
    isReached: ({ running }) => {
      return running.some(({ view }) => view!.items.some(({ isDeleted }) => isDeleted));
    },
  },
  {
    title: "Edit apart",
    task: "Press Isolate on one replica. Then type into it, and into another one.",
    lesson: "Both replicas accepted your edits. The underlined counters show what each one is missing.",
    isReached: (frame, sinceMs) => !isConverged(frame) && isEditedApart(frame, sinceMs),
  },
  {
    title: "Merge",
    task: "Press Reconnect.",
    lesson: "The replicas told each other what they have, and sent the rest. No edit was lost.",
    isReached: isConverged,
  },
];

export const display: Display<TextView> = {
  subject,
  title: "CRDT: text",
  guide:
    "Each card is a replica that you can type into. Below the text are its pieces with their ids, including deleted ones (tombstones). The state vector counts the characters from each author.",
  sizes: [2, 3, 4],
  settings: { nodes: 3 },
  stage: TextPicture,
  messages: {
    legend: [
      ["data", "update"],
      ["heartbeat", "state vector"],
    ],
    kindOf: (message) => (typeOf(message) === "stateVector" ? "heartbeat" : "data"),
    isReply: (message) => typeOf(message) === "missing",
  },
  operations: [],
  goals: GOALS,
  opening(session) {
    session.ask("n1", wordsOf({ after: { client: 0, clock: 0 }, remove: 0, insert: "Hello" }));
  },
  explain: (message) =>
    typeOf(message) === "stateVector"
      ? [
          "what I have",
          "The sender lists how many characters it has from each author, so that the receiver can send the rest.",
        ]
      : ["edits", "The sender passes on edits, which the receiver merges into its own text."],
  view: (process, before) => viewOf(process as unknown as TextReplica, before),
  stateText: ({ text, items }) => {
    const ids = items.map((item) => `${idText(item)}${item.isDeleted ? " deleted" : ""}`);
    return `"${text}", ${ids.join(", ")}`;
  },
  request: (request) => ({ text: subject.format.request(request as Edit) }),
  response: () => ({ text: "done", isServed: true }),
  sentence(node, note) {
    const { from, text } = note as TextVocabulary["Note"];
    return { text: `${node} merges missing updates from ${from}: "${text}"`, isMajor: true };
  },
  target: ({ running }, selected) => selected ?? running[0]?.id,
  headline: headlineOf,
};

function typeOf(message: unknown): string {
  return (message as TextVocabulary["Message"]).type;
}

function viewOf(replica: TextReplica, before: TextView | undefined): TextView {
  const { updates, text } = replica;
  if (before?.updates === updates) return before;
  const all = replica.items();
  const visible = all.filter(({ isDeleted }) => !isDeleted);
  const items = all.length - visible.length > TOMBSTONES ? visible : all;
  return {
    updates,
    text: text.toString(),
    items,
    omitted: all.length - items.length,
    vector: new Map([...replica.clocks].map(([client, clock]) => [`n${client}`, clock])),
  };
}

function isConverged({ nodes }: Frame<TextView>): boolean {
  return new Set(nodes.flatMap(({ view }) => view?.text ?? [])).size <= 1;
}

function headlineOf(frame: Frame<TextView>): Headline {
  if (isConverged(frame)) {
    return {
      text: "All replicas have the same text",
      explanation: "Every character has an id, so each edit finds the same place on every replica.",
      tone: "good",
    };
  }
  return {
    text: frame.hasCuts ? "The replicas differ while a link is cut" : "The replicas differ",
    explanation: "An underlined counter means that the replica is missing characters from that author.",
    tone: "waiting",
  };
}
