/** Two-phase commit. */

import type { NodeId } from "@quorate/kernel";
import { twoPhase } from "@quorate/specs/two-phase";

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
  purpose:
    "A transaction changes data on several servers, such as those of two banks. Either all of them commit, or none.",
  settings: { nodes: 4 },
  phases: [
    ["voting", "prepare, vote"],
    ["commit", "commit"],
    ["abort", "abort"],
  ],
  isBlocked,
  blocking:
    "After a yes, a participant may neither commit nor abort on its own. It keeps its locks until it reaches the coordinator.",
  goals: [
    commitGoal(
      "Each participant forced its prepared state to disk before it voted yes. The coordinator's forced write is the decision.",
    ),
    {
      title: "Block",
      task: "Press Up to the votes. If all vote yes, select the coordinator, crash it, and press Play.",
      lesson:
        "Only the coordinator's log can tell the outcome, so the participants inquire in vain. Their locks stay.",
      isReached: (frame) =>
        frame.running.some(({ id, view }) =>
          view!.doubts.some((doubt) => isBlocked(frame, id, doubt)),
        ),
    },
    {
      title: "Recover",
      task: "Let the participants inquire for a while. Then press Repair all.",
      lesson: "The coordinator answers from its log. Without a commit record, it presumes abort.",
      isReached: ({ running, nodes }) =>
        running.length === nodes.length && running.every(({ view }) => view!.doubts.length === 0),
    },
  ],
});
