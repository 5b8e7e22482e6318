/**
 * The topic is the piece of news whose spread the gossip picture follows. It is the latest user event, or the health of
 * the member that had the latest fault.
 */

import type { Serf, SerfOutput } from "@quorate/gossip";
import type { NodeId } from "@quorate/kernel";
import type { Action, Spectator } from "@quorate/lab";

import type { Frame } from "../../play/frame.ts";
import { Track } from "../../play/track.ts";
import { type GossipView, recordOf } from "./view.ts";

export type Topic = { readonly atMs: number; readonly node: NodeId } & (
  | { readonly type: "event"; readonly ltime: number }
  /** News about a member. `incarnation` is the member's incarnation number before the fault. */
  | { readonly type: "member"; readonly incarnation: number }
);

/** What one node believes about the topic. `old` means that no news has reached it yet. */
export type Belief = "old" | "informed" | "suspect" | "dead" | "refuted";

const NO_TOPIC: Topic = { type: "event", atMs: 0, node: "n1", ltime: 1 };

export class Topics implements Spectator {
  readonly track: Track<Topic> = new Track();
  private simulation: { readonly now: number } = { now: 0 };
  private readonly processes: Map<NodeId, Serf> = new Map();
  private ltime = 0;

  opened(simulation: { readonly now: number }): void {
    this.simulation = simulation;
  }

  started(node: NodeId, process: unknown): void {
    this.processes.set(node, process as Serf); // Safe: the simulation runs only this class.
  }

  output(node: NodeId, given: unknown): void {
    const output = given as SerfOutput; // Safe: the nodes have no other outputs.
    if (output.type !== "userEvent" || output.event.ltime <= this.ltime) return;
    const atMs = this.simulation.now;
    this.ltime = output.event.ltime;
    this.track.set(atMs, { type: "event", atMs, node, ltime: this.ltime });
  }

  acted(action: Action): void {
    const node = nodeOf(action);
    if (node === undefined) return;
    const { last } = this.track;
    const isEnd = action.type === "start" || action.type === "resume";
    if (isEnd && last?.type === "member" && last.node === node) return;
    const atMs = this.simulation.now;
    const { incarnation } = this.processes.get(node)!.swim.states.self;
    this.track.set(atMs, { type: "member", atMs, node, incarnation });
  }
}

/** Returns the node that an action makes stop or start responding, if there is one. */
function nodeOf(action: Action): NodeId | undefined {
  switch (action.type) {
    case "crash":
    case "start":
    case "pause":
    case "resume":
      return action.node;
    case "partition":
      return action.side[0];
    default:
      return undefined;
  }
}

/**
 * Returns the piece of news that the picture follows at the frame's time. Before anything has happened, this is a
 * placeholder event that no node has received.
 */
export function topicOf({ observer, atMs }: Frame): Topic {
  return (observer as Topics).track.at(atMs) ?? NO_TOPIC; // Safe: this display created the observer.
}

export function beliefOf(view: GossipView, topic: Topic): Belief {
  if (topic.type === "event") return view.event >= topic.ltime ? "informed" : "old";
  const record = recordOf(view, topic.node);
  if (record === undefined) return "old";
  if (record.state === "alive") return record.incarnation > topic.incarnation ? "refuted" : "old";
  return record.state === "suspect" ? "suspect" : "dead";
}

/** Counts the running nodes by what they believe about the news that the picture is following. */
export function countsOf(frame: Frame<GossipView>): Readonly<Record<Belief, number>> {
  const topic = topicOf(frame);
  const counts = { old: 0, informed: 0, suspect: 0, dead: 0, refuted: 0 };
  for (const { view } of frame.running) counts[beliefOf(view!, topic)]++;
  return counts;
}

/** Lists what a node can believe about a piece of news, each with its text in the legend. */
export function beliefsOf(topic: Topic): readonly (readonly [Belief, string])[] {
  if (topic.type === "event") {
    return [
      ["informed", "with the event"],
      ["old", "without it"],
    ];
  }
  return [
    ["old", `alive, incarnation ${topic.incarnation}`],
    ["suspect", "suspect"],
    ["refuted", `alive, incarnation > ${topic.incarnation}`],
    ["dead", "dead"],
  ];
}
