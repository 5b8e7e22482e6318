/** The part of the display that two-phase and three-phase commit have in common. */

import { type CommitVocabulary, parseTxId } from "@quorate/commit";
import type { NodeId } from "@quorate/kernel";
import type { Done, Site } from "@quorate/subjects/two-phase";

import type { Frame } from "../../play/frame.ts";
import type { Sentence } from "../../play/recordable.ts";
import type { Display, Goal, Headline, Operation } from "../display.ts";
import { explain } from "./messages.ts";
import { type Phases, Sequence } from "./sequence.tsx";
import { nodesIn, shownTransaction, type Transaction, Transactions } from "./transactions.ts";
import { type CommitView, type Doubt, viewOf } from "./view.ts";

type CommitFrame = Frame<CommitView>;

/** The parts of the display that differ between two-phase and three-phase commit. */
export interface CommitProtocol extends Pick<
  Display<CommitView>,
  "subject" | "title" | "guide" | "settings" | "variants" | "goals"
> {
  readonly phases: Phases;
  /** Whether a participant that is in doubt is blocked: it cannot learn the outcome until some fault is repaired. */
  isBlocked(frame: CommitFrame, node: NodeId, doubt: Doubt): boolean;
  /** The explanation that the headline shows when a participant is blocked. */
  readonly blocking: string;
}

const LIST = new Intl.ListFormat("en-GB");

const TRANSACTION: Operation = {
  label: "Start transaction",
  key: "t",
  hint: "Starts a transaction, which the selected node (or n1) coordinates",
  accepts(request, node, nodes) {
    const participants = request as readonly NodeId[]; // Safe: every request is a list of participants.
    const others = nodes.filter((each) => each !== node);
    return participants.join() === (others.length > 0 ? others : nodes).join();
  },
};

const UNTIL_VOTED: Operation = {
  ...TRANSACTION,
  label: "Stop after voting",
  key: "v",
  hint: "Starts a transaction, and pauses once everyone has voted, so that you can cause a failure",
  stopsAt(frame) {
    const transaction = shownTransaction(frame);
    if (transaction === undefined || transaction.startMs < frame.operations.at(-1)!.atMs) return false;
    const voters = new Set(
      transaction.entries.flatMap((each) => {
        const isVote = each.type === "sent" && ["yes", "no", "read-only"].includes(each.name);
        return isVote && each.atMs <= frame.atMs ? [each.from] : [];
      }),
    );
    return transaction.participants.every((node) => voters.has(node));
  },
};

export function commitDisplay(protocol: CommitProtocol): Display<CommitView> {
  const { subject, title, guide, settings, variants = [], goals, phases } = protocol;
  // The casts below are safe because these hooks only receive values from the commit simulation.
  return {
    subject,
    title,
    guide,
    settings,
    variants,
    goals,
    stage: (props) => <Sequence {...props} phases={phases} />,
    operations: [TRANSACTION, UNTIL_VOTED],
    opening: (session) => session.operate(TRANSACTION, "n1"),
    observer: () => new Transactions(),
    explain,
    view: (process, before) => viewOf((process as Site).part, before),
    stateText: ({ text }) => text,
    request: (request) => ({ text: `run a transaction on ${LIST.format(request as readonly NodeId[])}` }),
    response: (response) => responseOf(response as Done | "overloaded"),
    sentence: (node, note) => sentence(node, note as CommitVocabulary["Note"]),
    target: ({ running }, selected) => selected ?? running[0]?.id,
    headline: (frame) => headlineOf(frame, protocol),
  };
}

function responseOf(response: Done | "overloaded") {
  const text = response === "overloaded" ? response : response.outcome;
  return { text, isServed: text === "committed" };
}

function sentence(node: NodeId, note: CommitVocabulary["Note"]): Sentence {
  switch (note.type) {
    case "decided":
      return { text: `${node} decides that transaction ${note.tx} is ${note.outcome}`, isMajor: true };
    case "inDoubt":
      return {
        text: `${node} is still waiting for the decision on transaction ${note.tx}, and asks for it`,
        isMajor: false,
      };
    case "acknowledged":
      return {
        text: `${node} knows that every participant has the decision on transaction ${note.tx}`,
        isMajor: false,
      };
  }
}

function headlineOf(frame: CommitFrame, protocol: CommitProtocol): Headline {
  const blocked = frame.running.filter(({ id, view }) => {
    return view!.doubts.some((doubt) => protocol.isBlocked(frame, id, doubt));
  });
  // Once an invariant is violated, do not report blocked nodes. They may be blocked on a transaction that has nothing
  // to do with the violation.
  if (blocked.length > 0 && frame.finding === undefined) {
    const text = `${are(blocked.map(({ id }) => id))} blocked`;
    return { text, explanation: protocol.blocking, tone: "bad" };
  }
  const transaction = shownTransaction(frame);
  if (transaction !== undefined) return progressOf(frame, transaction);
  const explanation = "Press Start transaction, and a coordinator will ask the participants for their votes.";
  return { text: "No transaction yet", explanation, tone: "good" };
}

function progressOf(frame: CommitFrame, transaction: Transaction): Headline {
  const { id, coordinator } = transaction;
  const committed = nodesIn(transaction, "committed", frame.atMs);
  const aborted = nodesIn(transaction, "aborted", frame.atMs);
  if (committed.length > 0 && aborted.length > 0) {
    const explanation = `${are(committed)} committed, but ${are(aborted)} aborted.`;
    return { text: `The decision on ${id} is split`, explanation, tone: "bad" };
  }
  const doubting = frame.running.filter(({ view }) => view!.doubts.some(({ tx }) => tx === id));
  if (committed.length + aborted.length > 0) {
    const text = `Transaction ${id} is ${committed.length > 0 ? "committed" : "aborted"}`;
    const veto = transaction.entries.find((each) => {
      return each.type === "sent" && each.name === "no" && each.atMs <= frame.atMs;
    });
    if (veto?.type === "sent") {
      const explanation = `${veto.from} voted no, which participants here sometimes do at random. Start another transaction.`;
      return { text, explanation, tone: "waiting" };
    }
    if (doubting.length === 0)
      return { text, explanation: "Every running participant knows the decision.", tone: "good" };
    return {
      text,
      explanation: `${are(doubting.map((each) => each.id))} still waiting for the decision.`,
      tone: "waiting",
    };
  }
  if (!frame.running.some(({ id: node, view }) => node === coordinator && view!.undecided.includes(id))) {
    const explanation =
      doubting.length > 0
        ? "The participants that voted yes will ask for the decision after a timeout."
        : "Without all votes it cannot commit.";
    return { text: `Transaction ${id} has lost its coordinator`, explanation, tone: "waiting" };
  }
  if (nodesIn(transaction, "pre-committed", frame.atMs).length > 0) {
    const explanation = "Everyone voted yes, and the participants are told so before anyone commits.";
    return { text: `${coordinator} has sent pre-commit`, explanation, tone: "waiting" };
  }
  const explanation = `Transaction ${id} commits only if no participant votes no.`;
  return { text: `${coordinator} collects the votes`, explanation, tone: "waiting" };
}

function are(nodes: readonly NodeId[]): string {
  return `${LIST.format(nodes)} ${nodes.length === 1 ? "is" : "are"}`;
}

/** Whether a participant exchanges messages with the coordinator of a transaction. */
export function reachesCoordinator(frame: CommitFrame, node: NodeId, { tx }: Doubt): boolean {
  return frame.reachedBy(node).some(({ id }) => id === parseTxId(tx)!.coordinator);
}

/** The reader's first task in both protocols: commit a transaction. */
export function commitGoal(lesson: string): Goal<CommitView> {
  return {
    title: "Commit",
    task: "Press Start transaction, and follow the votes to the coordinator and its decision back. Sometimes a participant votes no.",
    lesson,
    isReached: ({ operations }) => operations.some(({ response }) => response?.isServed === true),
  };
}
