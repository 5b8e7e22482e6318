/**
 * The display for vector clocks: a space-time diagram, and one key that each server stores in two ways, with
 * last-write-wins timestamps and as siblings.
 */

import type { NodeId } from "@quorate/kernel";
import {
  type Copy,
  type Event,
  type Server,
  type ServerRequest,
  vectorClocks as subject,
  type Write,
} from "@quorate/specs/vector-clocks";
import type { ComponentChildren } from "preact";

import type { Frame } from "../../play/frame.ts";
import type { Display, Goal, Headline, StageProps } from "../display.ts";
import { Diagram } from "./diagram.tsx";
import { History } from "./history.ts";
import { isSkewed, lostOf, Stores } from "./stores.tsx";

const JUMP_MS = 5_000;

const GOALS: readonly Goal<Copy>[] = [
  {
    title: "Write twice",
    task: "Press Write at n1, and at n2. Click on an event to mark its past and its future.",
    lesson: "No chain of messages leads from one write to the other: they are concurrent.",
    isReached: (frame) => concurrentIn(frame) !== undefined || copiesOf(frame).some(hasSiblings),
  },
  {
    title: "Lose a write",
    task: "Send the copy of one writer to the other: press →n2 at n1.",
    lesson: "Timestamps drop one of the writes without an error. Siblings keep both.",
    isReached: (frame) => copiesOf(frame).some(hasSiblings),
  },
  {
    title: "Resolve",
    task: "Press Write at the server with siblings.",
    lesson: "This client has read the siblings, so its write replaces them all.",
    isReached: (frame, sinceMs) => {
      return frame.running.some(({ id, view }) => {
        const before = frame.at(sinceMs).node(id).view;
        return before !== undefined && hasSiblings(before) && !hasSiblings(view!);
      });
    },
  },
  {
    title: "Set a clock wrong",
    task: "Press Clock of n1 ahead. Write at n1, send to n2, and write there.",
    lesson: "The later write has the smaller timestamp, and is lost. Vectors use no wall clock.",
    isReached: (frame) => copiesOf(frame).some(isSkewed),
  },
];

export const display: Display<Copy> = {
  subject,
  title: "Vector clocks",
  purpose:
    "Each event has a vector: how many events of each server happened before it, itself included. So vectors show which writes are concurrent, and timestamps do not.",
  sizes: [2, 3, 4],
  settings: { nodes: 3 },
  stage: Picture,
  operations: [],
  goals: GOALS,
  opening(session) {
    session.ask("n1", ["write", "pizza"]);
    for (const node of session.recording.nodes.slice(1)) session.ask("n1", ["send", node]);
  },
  buttons: (_frame, node = "n1") => [
    {
      label: `Clock of ${node} ahead`,
      key: "a",
      hint: `The wall clock of the selected server jumps ${JUMP_MS} ms ahead`,
      actions: [{ type: "jump", node, ms: JUMP_MS }],
    },
  ],
  chronicle: () => new History(),
  view: (process) => (process as unknown as Server).copy,
  stateText: ({ latest, siblings }) => {
    const kept = latest === undefined ? "nothing" : `${latest.value} (${latest.wallMs} ms)`;
    return `by timestamp ${kept}, siblings: ${listOf(siblings.values) || "none"}`;
  },
  request: (request) => ({ text: subject.format.request(request as ServerRequest) }),
  response: () => ({ text: "done", isServed: true }),
  sentence(node, note) {
    const event = note as Event;
    const counters = event.stamp.actors.map((actor) => `${actor}:${event.stamp.get(actor)}`);
    const text = `${node} ${subject.format.note(event)}, and its vector is ${counters.join(" ")}`;
    return { text, isMajor: true };
  },
  target: ({ running }, selected) => selected ?? running[0]?.id,
  headline: headlineOf,
};

function Picture(props: StageProps): ComponentChildren {
  const frame = props.frame as Frame<Copy>; // Safe: the page passes only this display's frames.
  return (
    <div class="clocks">
      <Diagram frame={frame} />
      <Stores {...props} frame={frame} />
    </div>
  );
}

function headlineOf(frame: Frame<Copy>): Headline {
  const copies = copiesOf(frame);
  const loser = copies.find(isSkewed) ?? copies.find(hasSiblings);
  if (loser !== undefined) {
    const lost = lostOf(loser);
    const { value, node } = loser.latest!;
    return {
      text: `Timestamps lose ${listOf(lost)}; siblings keep ${lost.length > 1 ? "them" : "it"}`,
      explanation: isSkewed(loser)
        ? `A later write has replaced ${value}, but the clock of ${node} is ahead.`
        : `The write of ${value} is concurrent, and only has the greater timestamp.`,
      tone: "bad",
    };
  }
  const pair = concurrentIn(frame);
  if (pair !== undefined) {
    return {
      text: `${pair.join(" and ")} have concurrent writes`,
      explanation: "Neither write is in the past of the other, whatever their timestamps are.",
      tone: "waiting",
    };
  }
  const explanation = "An event happened before another if none of its counters is greater.";
  const isWritten = copies.some(({ latest }) => latest !== undefined);
  const text = isWritten ? "No write is in conflict with another" : "No server has a value";
  return { text, explanation, tone: "good" };
}

function copiesOf({ nodes }: Frame<Copy>): readonly Copy[] {
  return nodes.flatMap(({ view }) => view ?? []);
}

function hasSiblings({ siblings }: Copy): boolean {
  return siblings.values.length > 1;
}

/** Finds two servers with concurrent writes: each has a write that the other lacks. */
function concurrentIn({ running }: Frame<Copy>): readonly NodeId[] | undefined {
  for (const a of running) {
    const { context } = a.view!.siblings;
    const b = running.find(({ view }) => view!.siblings.context.compare(context) === "concurrent");
    if (b !== undefined) return [a.id, b.id];
  }
  return undefined;
}

function listOf(writes: readonly Write[]): string {
  return writes.map(({ value }) => value).join(" and ");
}
