/** The text CRDT: replicas that the reader types into. */

import {
  crdtText as subject,
  type Edit,
  type TextReplica,
  type TextVocabulary,
  wordsOf,
} from "@quorate/specs/crdt-text";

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
    task: "Type into the field of n2.",
    lesson: "Each character has an id: its author, and how many characters that author had typed.",
    isReached: (frame) => frame.running.some(({ view }) => view!.vector.has("n2")),
  },
  {
    title: "Delete",
    task: "Delete a few characters.",
    lesson: "They stay as tombstones, since an edit of another replica may refer to their ids.",
    isReached: ({ running }) => {
      return running.some(({ view }) => view!.items.some(({ isDeleted }) => isDeleted));
    },
  },
  {
    title: "Edit apart",
    task: "Press Isolate at one replica. Type there, and into another one.",
    lesson: "Both accept edits. Their state vectors show what each lacks.",
    isReached: (frame, sinceMs) => !isConverged(frame) && isEditedApart(frame, sinceMs),
  },
  {
    title: "Merge",
    task: "Press Reconnect.",
    lesson: "Each replica has sent its state vector and received the rest. No edit is lost.",
    isReached: isConverged,
  },
];

export const display: Display<TextView> = {
  subject,
  title: "CRDT: text",
  purpose:
    "Each replica of this text accepts edits at once, even while it reaches no other. Below each field are its items, with their ids.",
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
      explanation:
        "An item is a run of characters with their ids. Deleted ones stay as tombstones.",
      tone: "good",
    };
  }
  return {
    text: frame.hasCuts ? "The replicas differ during a partition" : "The replicas differ",
    explanation: "An underlined counter shows that a replica lacks characters of that author.",
    tone: "waiting",
  };
}
