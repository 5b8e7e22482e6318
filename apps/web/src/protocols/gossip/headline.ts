/** The gossip headline: one sentence on how far the latest event or suspicion has spread. */

import type { Frame } from "../../play/frame.ts";
import type { Headline } from "../display.ts";
import { countsOf, topicOf } from "./topic.ts";
import { type GossipView, recordOf } from "./view.ts";

export function headlineOf(frame: Frame<GossipView>): Headline {
  return topicOf(frame).type === "event" ? eventHeadline(frame) : memberHeadline(frame);
}

function eventHeadline(frame: Frame<GossipView>): Headline {
  const { old, informed } = countsOf(frame);
  const idle = "Each node pings one member per second, however many there are.";
  if (informed === 0) return { text: "There is no news", explanation: idle, tone: "good" };
  if (old === 0) {
    const text = `All ${informed.toLocaleString("en")} nodes have the event`;
    return { text, explanation: idle, tone: "good" };
  }
  return {
    text: `An event spreads from ${topicOf(frame).node}`,
    explanation: "Each node that has it sends it to three random members in each round.",
    tone: "waiting",
  };
}

function memberHeadline(frame: Frame<GossipView>): Headline {
  const { node } = topicOf(frame);
  const { old, suspect, dead, refuted } = countsOf(frame);
  const { view, isPaused } = frame.node(node);
  const own = view && recordOf(view, node);
  if (own !== undefined && refuted > 0 && !isPaused) {
    const isKnown = old + suspect + dead === 0;
    return {
      text: isKnown
        ? `All nodes list ${node} as alive, with incarnation ${own.incarnation}`
        : `${node} objects: it is alive, with incarnation ${own.incarnation}`,
      explanation: "Only a node itself can raise its incarnation, and a higher one overrides all older news about it.",
      tone: isKnown ? "good" : "waiting",
    };
  }
  if (dead > 0) {
    return {
      text: `${node} is declared dead${view === undefined ? "" : ", but has not crashed"}`,
      explanation: "It did not object to the suspicion in time.",
      tone: view === undefined ? "good" : "bad",
    };
  }
  if (suspect > 0) {
    return {
      text: `${node} is suspected${view === undefined ? "" : ", but has not crashed"}`,
      explanation: "It did not answer a ping, and will be declared dead unless it objects in time.",
      tone: "waiting",
    };
  }
  return {
    text: `No node suspects ${node}`,
    explanation: "A suspicion begins when a ping gets no ack, directly or through other members.",
    tone: view === undefined || isPaused || frame.hasCuts ? "waiting" : "good",
  };
}
