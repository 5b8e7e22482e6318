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
} from "@quorate/subjects/vector-clocks";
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
    task: "Press Write in n1's row, and then in n2's. Click an event to see its past and its future.",
    lesson: "No chain of messages leads from one write to the other, so they are concurrent.",
    isReached: (frame) => concurrentIn(frame) !== undefined || copiesOf(frame).some(hasSiblings),
  },
  {
    title: "Lose a write",
    task: "Press →n2 in n1's row, which sends n1's data to n2.",
    lesson: "Going by timestamps, one write was lost without any error. Vector clocks kept both, as siblings.",
    isReached: (frame) => copiesOf(frame).some(hasSiblings),
  },
  {
    title: "Resolve",
    task: "Press Write on the server that has siblings.",
    lesson: "This client had seen the siblings, so its write replaces all of them.",
    isReached: (frame, sinceMs) => {
      return frame.running.some(({ id, view }) => {
        const before = frame.at(sinceMs).node(id).view;
        return before !== undefined && hasSiblings(before) && !hasSiblings(view!);
      });
    },
  },
  {
    title: "Set a clock wrong",
    task: "Press Set n1's clock ahead. Then write on n1, send to n2, and write on n2.",
    lesson: "The later write got the smaller timestamp, and was lost. Vector clocks do not depend on the time of day.",
    isReached: (frame) => copiesOf(frame).some(isSkewed),
  },
];

export const display: Display<Copy> = {
  subject,
  title: "Vector clocks",
  guide:
    "Each line is a server, and each dot is an event with its vector clock. The table shows what each server keeps if it goes by timestamps, and if it keeps concurrent writes as siblings.",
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
      label: `Set ${node}'s clock ahead`,
      key: "a",
      hint: `The wall clock of the selected server jumps ${JUMP_MS} ms ahead`,
      actions: [{ type: "jump", node, ms: JUMP_MS }],
    },
  ],
  observer: () => new History(),
  explain: (message) => [
    listOf((message as Event).copy.siblings.values) || "no value",
    "The sender passes on its copy of the data together with its vector clock, and the receiver merges both.",
  ],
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
        ? `A later write should have replaced ${value}, but ${node}'s clock is ahead.`
        : `The writes were concurrent, and ${value} won only because its timestamp is later.`,
      tone: "bad",
    };
  }
  const pair = concurrentIn(frame);
  if (pair !== undefined) {
    return {
      text: `${pair.join(" and ")} have concurrent writes`,
      explanation: "Neither writer had seen the other's write, whatever the timestamps say.",
      tone: "waiting",
    };
  }
  const explanation = "One event happened before another if none of its counters is higher.";
  const isWritten = copies.some(({ latest }) => latest !== undefined);
  const text = isWritten ? "No writes conflict" : "No server has a value";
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
