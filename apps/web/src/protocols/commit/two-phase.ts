/** Two-phase commit. */

import type { NodeId } from "@quorate/kernel";
import { twoPhase } from "@quorate/subjects/two-phase";

import type { Frame } from "../../play/frame.ts";
import type { Display } from "../display.ts";
import { commitDisplay, commitGoal, reachesCoordinator } from "./display.tsx";
import { type CommitView, type Doubt, reachedStates } from "./view.ts";

/**
 * Whether a participant in doubt has no way to learn the outcome. It needs the coordinator or, with cooperative
 * termination, another participant that knows the outcome.
 */
function isBlocked(frame: Frame<CommitView>, node: NodeId, doubt: Doubt): boolean {
  if (reachesCoordinator(frame, node, doubt)) return false;
  return frame.settings["cooperative"] === 0 || reachedStates(frame, node, doubt) !== undefined;
}

export const display: Display<CommitView> = commitDisplay({
  subject: twoPhase,
  title: "Two-phase commit",
  guide:
    "Time runs downwards. Arrows are messages, boxes are states, and a disk icon marks a write to disk. A participant that has voted yes is “in doubt” until it hears the decision.",
  settings: { nodes: 4 },
  phases: [
    ["voting", "prepare, vote"],
    ["commit", "commit"],
    ["abort", "abort"],
  ],
  isBlocked,
  blocking:
    "A participant that has voted yes may not decide alone. It keeps its locks until it reaches the coordinator.",
  goals: [
    commitGoal(
      "Each participant saved its changes to disk before it voted yes. The transaction was committed when the coordinator saved its decision.",
    ),
    {
      title: "Block",
      task: "Press Stop after voting. If all voted yes, click the coordinator, press Crash, and then press Play.",
      lesson: "Only the coordinator knows the decision, so the participants ask in vain and keep their locks.",
      isReached: (frame) =>
        frame.running.some(({ id, view }) => view!.doubts.some((doubt) => isBlocked(frame, id, doubt))),
    },
    {
      title: "Recover",
      task: "Watch the participants ask for a while, and then press Repair all.",
      lesson: "The coordinator looked on its disk. If it finds no commit there, the answer is abort.",
      isReached: ({ running, nodes }) =>
        running.length === nodes.length && running.every(({ view }) => view!.doubts.length === 0),
    },
  ],
});
