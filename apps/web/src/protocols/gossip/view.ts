/** What the page shows of a node that gossips. */

import type { Serf } from "@quorate/gossip";

import type { Frame, FrameNode } from "../../play/frame.ts";

export interface GossipView {
  /** The logical time of the latest event that the node has received; 0 before the first. */
  readonly event: number;
  /** Number of members that are alive, according to this node. */
  readonly present: number;
  /** Number of members that it suspects. */
  readonly suspects: number;
}

/** Returns `before` if nothing has changed. */
export function viewOf({ clockTimes, swim }: Serf, before: GossipView | undefined): GossipView {
  const [, event] = clockTimes;
  const { present } = swim.members;
  const suspects = swim.states.suspicions.size;
  const isSame =
    before?.event === event && before.present === present && before.suspects === suspects;
  return isSame ? before : { event, present, suspects };
}

/** Whether a client has sent an event. */
export function hasEvent({ running }: Frame<GossipView>): boolean {
  return running.some(({ view }) => view!.event > 1);
}

/** The running nodes that have received the latest event; all of them if there is none. */
export function informed(frame: Frame<GossipView>): readonly FrameNode<GossipView>[] {
  const { running } = frame;
  const latest = Math.max(1, ...running.map(({ view }) => view!.event));
  return running.filter(({ view }) => view!.event === latest);
}

/** The running nodes that list exactly the running ones as alive. */
export function accurate({ nodes, running }: Frame<GossipView>): readonly FrameNode<GossipView>[] {
  const up = nodes.filter(({ view }) => view !== undefined).length;
  return running.filter(({ view }) => view!.present === up);
}
