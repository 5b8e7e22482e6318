/**
 * The display for three-phase commit. A new run uses Skeen's original termination protocol, so that the reader can make
 * the nodes decide differently.
 */

import { quorumStep } from "@quorate/commit";
import { threePhase } from "@quorate/subjects/three-phase";

import type { Display } from "../display.ts";
import { commitDisplay, commitGoal } from "./display.tsx";
import { nodesIn, shownTransaction } from "./transactions.ts";
import { type CommitView, reachedStates } from "./view.ts";

export const display: Display<CommitView> = commitDisplay({
  subject: threePhase,
  title: "Three-phase commit",
  guide:
    "Time runs downwards. Arrows are messages, boxes are states, and a disk icon marks a write to disk. A participant that has voted yes is “in doubt” until it hears the decision.",
  settings: { nodes: 4, quorum: 0 },
  variants: [
    { title: "Original", settings: { quorum: 0 } },
    { title: "Quorums", settings: { quorum: 1 } },
  ],
  phases: [
    ["voting", "prepare, vote"],
    ["pre", "pre-commit"],
    ["commit", "commit"],
    ["abort", "abort"],
  ],
  isBlocked(frame, node, doubt) {
    if (frame.settings["quorum"] === 0) return false;
    const states = reachedStates(frame, node, doubt);
    return states !== undefined && quorumStep(states, doubt.participants.length, true).type === "wait";
  },
  blocking: "A participant that cannot reach a quorum keeps its locks, because the others might decide either way.",
  goals: [
    commitGoal(
      "Nobody committed until the participants were pre-committed. That costs one more round trip, and one more disk write on each node.",
    ),
    {
      title: "Lose the coordinator",
      task: "Press Stop after voting. If all voted yes, click the coordinator, press Crash, and then press Play.",
      lesson:
        "A participant took over, asked the others how far they had got, and decided. Two-phase commit would have blocked here.",
      isReached(frame) {
        const transaction = shownTransaction(frame);
        if (transaction === undefined || frame.node(transaction.coordinator).view !== undefined) return false;
        return transaction.entries.some((each) => {
          const isOutcome = each.type === "sent" && (each.name === "commit" || each.name === "abort");
          return isOutcome && each.from !== transaction.coordinator && each.atMs <= frame.atMs;
        });
      },
    },
    {
      title: "Split the decision",
      task: "With Original chosen in the menu, press Repair all and then Stop after voting. If all voted yes, click a participant, press Isolate, and then press Play.",
      lesson:
        "Each side assumed that the other had crashed. Choose Quorums in the menu, which is Quorate's default, and the isolated participant waits instead.",
      isReached(frame) {
        const transaction = shownTransaction(frame);
        if (transaction === undefined) return false;
        return (["committed", "aborted"] as const).every((state) => nodesIn(transaction, state, frame.atMs).length > 0);
      },
    },
  ],
});
