/** The part of the display that two-phase and three-phase commit have in common. */

import type { CommitNode, CommitVocabulary } from "@quorate/commit";
import type { NodeId } from "@quorate/kernel";
import type { Subject } from "@quorate/lab";

import type { Frame } from "../../play/frame.ts";
import { CommitPanel } from "./panel.tsx";
import { type CommitView, inDoubt, pendingAt, viewOf } from "./view.ts";
import type { Display, Face, Goal, Headline, MessageKind } from "../display.ts";
import type { Sentence } from "../../play/recordable.ts";

type Note = CommitVocabulary["Note"];

const KINDS: Readonly<Record<string, MessageKind>> = {
  prepare: "vote",
  vote: "vote",
  preCommit: "vote",
  preAbort: "vote",
  decide: "data",
  ack: "data",
};
const REPLIES: ReadonlySet<string> = new Set(["vote", "ack", "state"]);

const LIST = new Intl.ListFormat("en-GB");

/** @param lesson - What the crash of a coordinator shows with this protocol. */
export function commitDisplay(
  subject: Subject,
  title: string,
  lesson: string,
): Display<CommitView> {
  return {
    subject,
    title,
    purpose:
      "A transaction changes data on several servers, such as those of two banks. Either all of them apply it, or none.",
    settings: { nodes: 4 },
    timer: undefined,
    kinds: [
      ["vote", "votes"],
      ["data", "outcome"],
      ["other", "requests for the outcome"],
    ],
    operations: [
      {
        label: "Transaction",
        key: "t",
        hint: "A client starts a transaction among several nodes, at the first one that runs",
        accepts: (request) => (request as readonly NodeId[]).length > 2,
      },
    ],
    goals: goalsOf(lesson),
    view: (process, before) => viewOf(process as unknown as { readonly part: CommitNode }, before),
    writes: () => undefined,
    face: faceOf,
    stateText: (view) => `${view.key}`,
    kindOf: (message) => KINDS[typeOf(message)] ?? "other",
    isReply: (message) => REPLIES.has(typeOf(message)),
    request: (request) => ({
      text: `a transaction among ${(request as readonly NodeId[]).join(", ")}`,
    }),
    response: (response) => responseOf(response as { readonly outcome?: string }),
    sentence: (node, note) => sentence(node, note as Note),
    target: ({ running }, selected) => selected ?? running[0]?.id,
    headline: headlineOf,
    panel: CommitPanel,
  };
}

function typeOf(message: unknown): string {
  return (message as { readonly type: string }).type;
}

function responseOf({ outcome = "rejected" }: { readonly outcome?: string }) {
  return { text: outcome, isServed: outcome === "committed" };
}

function faceOf(view: CommitView): Face {
  const { states } = view;
  const collecting = [...states].find(([, state]) => state === "collecting votes")?.[0];
  if (collecting !== undefined) return { tone: "leading", role: "coordinator", detail: collecting };
  const pending = pendingAt(view);
  if (pending === undefined) return { tone: "following", role: "idle", detail: "" };
  return { tone: "trying", role: states.get(pending)!, detail: pending };
}

function sentence(node: NodeId, note: Note): Sentence | undefined {
  switch (note.type) {
    case "decided":
      return { text: `${node} decides that ${note.tx} is ${note.outcome}`, isMajor: true };
    case "inDoubt":
      return { text: `${node} has no outcome of ${note.tx}, and asks for it`, isMajor: false };
    case "acknowledged":
      return {
        text: `All participants have acknowledged the outcome of ${note.tx}`,
        isMajor: false,
      };
  }
}

function headlineOf(frame: Frame<CommitView>): Headline {
  const waiting = inDoubt(frame);
  const down = frame.nodes.filter(({ view }) => view === undefined);
  if (waiting.length > 0 && down.length > 0) {
    return {
      text: `${LIST.format(waiting.map(({ id }) => id))} ${waiting.length === 1 ? "waits" : "wait"} for the outcome`,
      explanation: "They have voted yes, so they may neither commit nor abort on their own.",
      tone: "bad",
    };
  }
  if (waiting.length > 0 || frame.running.some(({ view }) => faceOf(view!).tone === "leading")) {
    return {
      text: "A transaction is under way",
      explanation: "It commits only if all participants vote yes.",
      tone: "waiting",
    };
  }
  return {
    text: "No transaction is open",
    explanation: "Start one: a coordinator asks all participants for their votes.",
    tone: "good",
  };
}

function goalsOf(lesson: string): readonly Goal<CommitView>[] {
  return [
    {
      title: "Commit",
      task: "Press Transaction, then Play. Follow the votes to the coordinator, and its decision back.",
      lesson:
        "All participants voted yes and wrote this to disk before they answered. Then the coordinator decided.",
      isReached: ({ operations }) => operations.some(({ response }) => response?.isServed === true),
    },
    {
      title: "Crash the coordinator",
      task: "Start another transaction. Crash the coordinator while the others are prepared, and wait two seconds of virtual time.",
      lesson,
      isReached: ({ happenings, operations, atMs }, sinceMs) => {
        return happenings.some((each) => {
          const isCoordinator = operations.some((tx) => {
            return tx.node === each.node && tx.atMs < each.atMs && tx.response === undefined;
          });
          const isLongAgo = atMs > each.atMs + 1500;
          return isCoordinator && isLongAgo && each.atMs > sinceMs && /crashes/.test(each.text);
        });
      },
    },
    {
      title: "Recover",
      task: "Press Repair everything, and wait.",
      lesson:
        "The coordinator reads its disk. Without a decision there, the transaction is aborted everywhere.",
      isReached: (frame) =>
        frame.running.length === frame.nodes.length && inDoubt(frame).length === 0,
    },
  ];
}
