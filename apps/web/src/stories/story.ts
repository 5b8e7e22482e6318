/**
 * A story introduces a protocol to someone who has never heard of it, one sentence and one movement at a time.
 *
 * A story contains no drawings and no times. Each step says what is done to a simulated cluster, and what its sentence
 * claims: which messages arrive, and which state the nodes reach. `performance.ts` runs the real protocol until the
 * claim has come true, and the picture shows that part of the run. A claim that never comes true is an error.
 */

import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../play/frame.ts";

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
   * Who appears, and where. An actor is a node of the run or someone outside it, such as a client. Without a cast,
   * all nodes appear as a grid of dots.
   */
  readonly cast?: Readonly<Record<string, Actor>>;
  /** Describes an actor at a moment of the run. It is not called for a node that is down. */
  card(frame: Frame<V>, id: string): Card;
  /** Rewords the labels of messages, requests and responses for this story. The first matching pattern applies. */
  readonly wording?: readonly (readonly [pattern: RegExp, label: string])[];
  /** Returns the messages up to this moment that do not pass through the simulated network. */
  outside?(frame: Frame<V>): readonly Delivery[];
  readonly steps: readonly Step[];
}

interface Actor {
  /** The actor's place on a wide screen, from 0 to 1 in each direction. A tall screen swaps the two. */
  readonly at: readonly [x: number, y: number];
  /** The name on the actor's card. Default: its id. */
  readonly name?: string;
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

/** A line on a card: a list of values, or a bar for the time that is left on a timer. */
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
   * `role` for the nodes' roles, or `crowd` for all dots except the first.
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
