/**
 * The display for three-phase commit. A new run uses Skeen's original termination protocol, so that the reader can make
 * the nodes decide differently.
 */

import { quorumMove } from "@quorate/commit";
import { threePhase } from "@quorate/specs/three-phase";

import type { Display } from "../display.ts";
import { commitDisplay, commitGoal } from "./display.tsx";
import { nodesIn, shownTransaction } from "./transactions.ts";
import { type CommitView, reachedStates } from "./view.ts";

export const display: Display<CommitView> = commitDisplay({
  subject: threePhase,
  title: "Three-phase commit",
  purpose:
    "A pre-commit between the votes and the commit lets the participants end a transaction without its coordinator.",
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
    return (
      states !== undefined && quorumMove(states, doubt.participants.length, true).type === "wait"
    );
  },
  blocking:
    "A participant that reaches no quorum keeps its locks: the others may decide either way.",
  goals: [
    commitGoal(
      "No node committed until the participants were pre-committed. That costs a round trip, and another forced write on each node.",
    ),
    {
      title: "Lose the coordinator",
      task: "Press Up to the votes. If all vote yes, select the coordinator, crash it, and press Play.",
      lesson:
        "A participant took its place, collected the states of the others, and decided. Two-phase commit blocks here.",
      isReached(frame) {
        const transaction = shownTransaction(frame);
        if (transaction === undefined || frame.node(transaction.coordinator).view !== undefined)
          return false;
        return transaction.entries.some((each) => {
          const isOutcome =
            each.type === "sent" && (each.name === "commit" || each.name === "abort");
          return isOutcome && each.from !== transaction.coordinator && each.atMs <= frame.atMs;
        });
      },
    },
    {
      title: "Split the decision",
      task: "In the variant Original, press Repair all, then Up to the votes. If all vote yes, select a participant, isolate it, and press Play.",
      lesson:
        "Each side took the other for crashed, as Skeen's original protocol does. Try it in the variant Quorums, the library's default: the isolated participant blocks instead.",
      isReached(frame) {
        const transaction = shownTransaction(frame);
        if (transaction === undefined) return false;
        return (["committed", "aborted"] as const).every(
          (state) => nodesIn(transaction, state, frame.atMs).length > 0,
        );
      },
    },
  ],
});
