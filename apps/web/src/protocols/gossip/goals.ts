/** The reader's tasks for gossip: spread an event, cause and refute a false suspicion, and detect a real failure. */

import type { Frame } from "../../play/frame.ts";
import type { Goal } from "../display.ts";
import { countsOf, type Stance, topicOf } from "./topic.ts";
import type { GossipView } from "./view.ts";

export const GOALS: readonly Goal<GossipView>[] = [
  {
    title: "Spread",
    task: "Watch an event reach all nodes. The button Event sends another one.",
    lesson:
      "Each node that has the event sends it to three random members, five times a second. So ten times as many nodes need only a few more rounds.",
    isReached: (frame) => isShared(frame, "informed"),
  },
  {
    title: "Suspect",
    task: "Select a node, by a click or by the arrow keys in the picture, and pause it. Wait until most others suspect it.",
    lesson:
      "One member got no ack for its ping, neither directly nor through three others. The rest have the suspicion from gossip.",
    isReached: (frame) => {
      const { view } = frame.node(topicOf(frame).node);
      return view !== undefined && 2 * countsOf(frame).suspect > frame.running.length;
    },
  },
  {
    title: "Refute",
    task: "The suspicion is false. Resume the node.",
    lesson:
      "The node received its own suspicion, and raised its incarnation. Its alive message overrides every suspicion with a lower one.",
    isReached: (frame) => isShared(frame, "refuted"),
  },
  {
    title: "Detect",
    task: "Crash a node, and wait until all others list it as dead. A higher speed shortens the wait.",
    lesson: "No refutation arrived before the suspicion timed out.",
    isReached: (frame) => isShared(frame, "dead"),
  },
];

/** Whether all running nodes hold the same belief, `stance`, about the event or fault that the picture is following. */
function isShared(frame: Frame<GossipView>, stance: Stance): boolean {
  const count = countsOf(frame)[stance];
  return count > 0 && count === frame.running.length;
}
