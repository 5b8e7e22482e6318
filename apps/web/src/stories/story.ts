/**
 * A story introduces a protocol to someone who has never heard of it, one sentence and one movement at a time.
 *
 * A story contains no times and no results. Each step says what is done to a simulated cluster, and what its sentence
 * claims: which messages arrive, and which state the nodes reach. `simulate-story.ts` runs the real protocol until the
 * claim has come true, and the scene draws that part of the run. A claim that never comes true is an error.
 */

import type { NodeId } from "@quorate/kernel";
import type { IconNode } from "lucide";

import type { Frame } from "../play/frame.ts";
import type { Session } from "../play/session.ts";
import type { Figure } from "./figure.tsx";

export interface Story {
  readonly scenes: readonly Scene[];
  /** What the reader should remember. It is shown after the last step. */
  readonly summary: readonly string[];
  /** What the story has left out or simplified, so that the quizzes and free play do not surprise the reader. */
  readonly omitted: string;
}

/** A part of a story that is told about one simulated run. `V` is the display's view of a node. */
export interface Scene<V = unknown> {
  readonly title: string;
  /** The run, as a line of `quorate replay`. The steps add their actions to it. */
  readonly run: string;
  /** The virtual time at which the scene opens. Use it to skip the cluster's start. */
  readonly startMs?: number;
  /**
   * Who appears, from left to right. An actor is a node of the run or someone outside it, such as a client. Without a
   * cast, all nodes appear as a crowd.
   */
  readonly cast?: Readonly<Record<string, Actor>>;
  /**
   * Describes an actor at a moment of the run, for the steps' claims, for the picture and for screen readers. It is not
   * called for a node that is down.
   */
  card(frame: Frame<V>, id: string): Card;
  /** Draws a moment. The page adds the step's messages. */
  draw(moment: Moment<V>): readonly Figure[];
  /** Rewords the labels of messages, requests and responses for this story. The first matching pattern applies. */
  readonly wording?: readonly (readonly [pattern: RegExp, label: string])[];
  /** Returns the messages up to this moment that do not pass through the simulated network. */
  outside?(frame: Frame<V>): readonly Delivery[];
  readonly steps: readonly Step[];
}

export interface Actor {
  /** The name that the reader sees. Default: the actor's id. */
  readonly name?: string;
  /** Default: a server. */
  readonly icon?: IconNode;
  /** Where the actor stands in a line-up (`line-up.tsx`). Default: in the row. */
  readonly place?: "above" | "visiting";
}

/** A step of a story, together with the part of the run that shows it. */
export interface Beat {
  readonly scene: Scene;
  readonly step: Step;
  readonly title: string;
  readonly session: Session;
  readonly fromMs: number;
  readonly toMs: number;
  readonly trips: readonly Trip[];
  /**
   * The actors, rows and details that stay hidden during this step, because a later step introduces them (see
   * `Step.reveals`).
   */
  readonly hidden: ReadonlySet<string>;
}

/** A message as a story draws it. */
export interface Trip {
  readonly from: string;
  readonly to: string;
  readonly label: string;
  /** When the arrow begins to grow, and when it is complete. */
  readonly sentMs: number;
  readonly arrivesMs: number;
  /** The virtual time from which the message counts as arrived when it is matched against `Step.messages`. */
  readonly dueMs: number;
  readonly isLost: boolean;
}

/** What a scene needs to know in order to draw one moment of a step. */
export interface Moment<V = unknown> {
  readonly beat: Beat;
  /**
   * The virtual time on screen. Unlike the frame's time, it may lie a little outside the step, while an arrow grows.
   */
  readonly clockMs: number;
  readonly frame: Frame<V>;
  /** The actors that the story has introduced so far, with what it has introduced of them. */
  readonly cards: ReadonlyMap<string, Card>;
  /** The width that the figures may take. Its middle is at x = 0. */
  readonly width: number;
  readonly isWide: boolean;
  /** Whether `Step.about` has this name. */
  readonly isAbout: (name: string) => boolean;
}

export interface Delivery {
  readonly from: string;
  readonly to: string;
  readonly label: string;
  readonly atMs: number;
}

export interface Card {
  readonly role?: string | undefined;
  readonly tone?: "leading" | "trying" | "good" | "bad" | undefined;
  readonly rows?: readonly Row[];
}

/** A line on a card: a list of values, or the time that is left on a timer. */
export interface Row {
  readonly label: string;
  readonly items?: readonly Item[];
  /** The fraction of the timer that is left, from 0 to 1. */
  readonly left?: number;
}

export interface Item {
  readonly text: string;
  readonly tone?: "pending" | "good" | "bad" | undefined;
}

export interface Step {
  /** A new heading that replaces the scene's title from this step on. */
  readonly title?: string;
  /** One sentence. Asterisks mark a term that the sentence introduces, as in "this list is called the *log*". */
  readonly text: string;
  /**
   * What the sentence is about, as names with spaces between them. The first is the name of a figure, such as `log`,
   * `message` or an actor's id, and that figure is the largest in the picture. The others ask the scene for more
   * detail.
   */
  readonly about: string;
  /** What is done to the cluster when the step begins. A string is an action of the simulator, such as `crash.n1`. */
  readonly do?: readonly (string | Request)[];
  /**
   * The messages that arrive during the step. Only these are drawn. `n1>n2,n3 prepare` means that n1 sends both nodes
   * a message whose label begins with "prepare". `*` stands for any node, and a final `✕` for a message that is lost.
   */
  readonly messages?: readonly string[];
  /**
   * Patterns that the actors' cards must match when the step ends, in the text form of `cardText`. The key `*` means
   * all nodes.
   */
  readonly state?: Readonly<Record<string, RegExp>>;
  /** How long `state` must then stay true. Use it for a claim that something does not happen. */
  readonly lastsMs?: number;
  /**
   * What this step introduces, and what is therefore hidden before it: an actor of this scene, the label of a row,
   * a detail of the scene's drawing, `role` for the nodes' roles, or `crowd` for all of a crowd except the first node.
   */
  readonly reveals?: readonly string[];
}

export interface Request {
  /** The actor who sends the request. Without one, no arrow is drawn. */
  readonly client?: string;
  readonly node: NodeId;
  /** The request as words for the workload, or the label of one of the display's operation buttons. */
  readonly what: readonly string[] | string;
}

/** Creates a row with plain values. */
export function row(label: string, ...texts: readonly (string | number)[]): Row {
  return { label, items: texts.map((text) => ({ text: `${text}` })) };
}

/** Returns the row of a card that has this label, unless the story has not introduced it yet. */
export function rowOf({ rows }: Card, label: string): Row | undefined {
  return rows?.find((each) => each.label === label);
}

/** Returns the first value in a row of a card, if there is one. */
export function valueOf(card: Card, label: string): string | undefined {
  return rowOf(card, label)?.items?.[0]?.text;
}

/** Returns the latest moment, up to the frame's, at which a node was up. */
export function lastUp<V>(frame: Frame<V>, id: NodeId): Frame<V> {
  if (frame.node(id).view !== undefined) return frame;
  const crash = frame.statesOf(id, 0).findLast((_, i, all) => all[i - 1]?.value.view !== undefined)!;
  return frame.at(crash.atMs - 1);
}

/** Creates a row for a timer that was set at `fromMs` and runs out at `endMs`. */
export function timerRow(label: string, { atMs }: Frame, fromMs: number, endMs: number): Row {
  return { label, left: (endMs - atMs) / (endMs - fromMs) };
}

/** Returns a card as text, for `Step.state` and for screen readers, as in `leader; term: 1; log: pizza ✓, sushi`. */
export function cardText({ role, rows = [] }: Card): string {
  const lines = rows.flatMap(({ label, items }) => {
    return items === undefined ? [] : [`${label}: ${items.map(({ text }) => text).join(", ") || "empty"}`];
  });
  return [...(role === undefined ? [] : [role]), ...lines].join("; ");
}
