/** The reader's tasks for gossip: spread an event, cause and refute a false suspicion, and detect a real failure. */

import type { Frame } from "../../play/frame.ts";
import type { Goal } from "../display.ts";
import { countsOf, type Belief, topicOf } from "./topic.ts";
import type { GossipView } from "./view.ts";

export const GOALS: readonly Goal<GossipView>[] = [
  {
    title: "Spread",
    task: "Watch the news reach all nodes. Press Send news to start another round.",
    lesson:
      "Each node that has the event sends it to three random members, five times a second. So ten times as many nodes need only a few more rounds.",
    isReached: (frame) => isShared(frame, "informed"),
  },
  {
    title: "Suspect",
    task: "Click a node (or use the arrow keys in the picture), and press Pause. Wait until most others suspect it.",
    lesson:
      "One node got no answer to its ping, even with the help of three others. The rest heard the suspicion through gossip.",
    isReached: (frame) => {
      const { view } = frame.node(topicOf(frame).node);
      return view !== undefined && 2 * countsOf(frame).suspect > frame.running.length;
    },
  },
  {
    title: "Refute",
    task: "The suspicion is false. Resume the node.",
    lesson:
      "The node heard that it was suspected, and raised its incarnation. That overrides every suspicion with a lower number.",
    isReached: (frame) => isShared(frame, "refuted"),
  },
  {
    title: "Detect",
    task: "Crash a node, and wait until all others list it as dead. A higher speed shortens the wait.",
    lesson: "The crashed node could not object, so the suspicion timed out.",
    isReached: (frame) => isShared(frame, "dead"),
  },
];

/** Whether all running nodes hold `belief` about the event or fault that the picture follows. */
function isShared(frame: Frame<GossipView>, belief: Belief): boolean {
  const count = countsOf(frame)[belief];
  return count > 0 && count === frame.running.length;
}
