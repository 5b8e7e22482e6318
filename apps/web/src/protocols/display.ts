/**
 * A display is everything that the web app needs to show one simulated protocol: its picture, its buttons, its tasks
 * and its wording. `V` is the view, the part of a node's state that is shown. All members are methods or plain data, so
 * that displays with different view types fit into one table.
 */

import type { NodeId } from "@quorate/kernel";
import type { Action, Settings } from "@quorate/lab";
import type { ComponentChildren } from "preact";

import type { Frame } from "../play/frame.ts";
import type { Recordable } from "../play/recordable.ts";
import type { Flight } from "../play/recording.ts";

/** What a message is for. Each kind has a shape and a colour. */
export type MessageKind = "vote" | "data" | "heartbeat" | "other";

export interface Messages {
  readonly legend: readonly (readonly [MessageKind, string])[];
  kindOf(message: unknown): MessageKind;
  /** Whether the message answers another one. */
  isReply(message: unknown): boolean;
}

/** A message in a newcomer's words: a short label for the picture, and a sentence that says what the message is for. */
export type Explained = readonly [label: string, purpose: string];

/** The look of a node's role. Each tone has its own shape and colour. */
export type Tone = "leading" | "trying" | "following";

export interface Face {
  readonly tone: Tone;
  /** The name of the node's role, shown below the node. */
  readonly role: string;
  /** A second line of text inside the node, such as "term 3". */
  readonly detail: string;
}

export interface Headline {
  readonly text: string;
  readonly explanation: string;
  readonly tone: "good" | "waiting" | "bad";
}

/** A button that sends a client operation, such as a write. */
export interface Operation {
  readonly label: string;
  readonly key: string;
  readonly hint: string;
  /**
   * Whether a request is of the kind that this button sends. The simulator generates candidate requests for `node`
   * until one is accepted. `nodes` is the whole cluster.
   */
  accepts(request: unknown, node: NodeId, nodes: readonly NodeId[]): boolean;
  /**
   * After the operation, playback skips to the first moment at which this returns true, and pauses. Use it for moments
   * that are too brief for the reader to hit by hand.
   */
  stopsAt?(frame: Frame): boolean;
}

/** A button that performs simulator actions. It is disabled if `actions` is empty. */
export interface ActionButton {
  readonly label: string;
  readonly key: string;
  readonly hint?: string;
  readonly actions: readonly Action[];
  /** Delays the actions: playback first skips to the earliest moment at which this returns true. */
  isDue?(frame: Frame): boolean;
}

/** The part of a `Session` that a display may use to set up a new run. */
interface Opening {
  readonly recording: { readonly nodes: readonly NodeId[] };
  seek(ms: number): void;
  act(...actions: readonly Action[]): void;
  operate(operation: Operation, node: NodeId): void;
  ask(node: NodeId, words: readonly string[]): void;
}

/** A task for a beginner. */
export interface Goal<V> {
  readonly title: string;
  readonly task: string;
  /** The explanation that is shown once the goal is reached. */
  readonly lesson: string;
  /**
   * Whether the task is done at the frame's time. Goals count only in order, and `sinceMs` is when the previous one was
   * reached.
   */
  isReached(frame: Frame<V>, sinceMs: number): boolean;
}

export interface PanelProps<V> {
  readonly frame: Frame<V>;
}

/** The props of a stage, the component that draws a protocol's cluster. */
export interface StageProps {
  readonly frame: Frame;
  readonly display: Display;
  /** The size of the stage's box in pixels. */
  readonly width: number;
  readonly height: number;
  readonly selected?: NodeId | undefined;
  /** These callbacks make the picture interactive. They are absent where it is only shown. */
  readonly onSelect?: ((node: NodeId) => void) | undefined;
  readonly onLink?: (from: NodeId, to: NodeId) => void;
  /** Opens a message, so that the reader can inspect or drop it. */
  readonly onOpen?: ((flight: Flight) => void) | undefined;
  /** Sends a node a specific client request, given as words that `Workload.ask` parses. */
  readonly onAsk?: (node: NodeId, words: readonly string[]) => void;
  readonly onAct?: (...actions: readonly Action[]) => void;
}

export interface Display<V = unknown> extends Recordable<V> {
  readonly title: string;
  /** How to read the picture, for someone who knows the protocol only from its story. */
  readonly guide: string;
  /** The numbers of nodes that the page offers. Default: 3 to 7. */
  readonly sizes?: readonly number[];
  /** The component that draws the protocol. It is used in the Play view, in lessons, and to explain a failing run. */
  readonly stage: (this: void, props: StageProps) => ComponentChildren;
  /** The default playback speed, in virtual milliseconds per real millisecond. Default: 0.1. */
  readonly speed?: number;
  /** The settings for a new run, where they differ from the simulator's defaults for this protocol. */
  readonly settings: Settings;
  /** Alternative settings that the reader can pick from a menu for a new run. */
  readonly variants?: readonly { readonly title: string; readonly settings: Settings }[];
  /** Classifies the protocol's messages. Only pictures that use the shared message shapes need this. */
  readonly messages?: Messages;
  /**
   * Explains a recorded message. If the display defines `keep` to record less than the whole message, the argument is
   * what `keep` returned.
   */
  explain(this: void, message: unknown): Explained;
  readonly operations: readonly Operation[];
  readonly goals: readonly Goal<V>[];
  /** Sets up a new run, for protocols that would otherwise sit idle. */
  opening?(session: Opening): void;
  /** Returns extra buttons, which appear after those for client operations. */
  buttons?(frame: Frame<V>, selected: NodeId | undefined): readonly ActionButton[];
  /**
   * Describes a node's role, for the replicated-log protocols. If a display has both `face` and `messages`, the page
   * adds a space-time diagram below the first screen.
   */
  face?(view: V): Face;
  /** Describes a node's state for the lessons' transcripts. */
  stateText(view: V): string;
  /**
   * Picks the node to which the next client request goes.
   * @param selected - The node that the reader has selected, if it is running.
   */
  target(frame: Frame<V>, selected?: NodeId): NodeId | undefined;
  headline(frame: Frame<V>): Headline;
  /** An optional card that is shown beside the picture. */
  panel?(this: void, props: PanelProps<V>): ComponentChildren;
}
