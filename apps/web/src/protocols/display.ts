/**
 * What the page needs to show a protocol, besides its subject for the lab. `V` is the displayed part of a node's
 * state. All members are methods or data, so that displays of different protocols can be in one table.
 */

import type { NodeId } from "@quorate/kernel";
import type { Action, Settings } from "@quorate/lab";
import type { ComponentChildren } from "preact";

import type { Frame } from "../play/frame.ts";
import type { Recordable } from "../play/recordable.ts";

/** What a message is for. Each kind has a shape and a colour. */
export type MessageKind = "vote" | "data" | "heartbeat" | "other";

export interface Messages {
  readonly legend: readonly (readonly [MessageKind, string])[];
  kindOf(message: unknown): MessageKind;
  /** Whether the message answers another one. */
  isReply(message: unknown): boolean;
}

/** How a node looks. Each tone has a shape and a colour. */
export type Tone = "leading" | "trying" | "following";

export interface Face {
  readonly tone: Tone;
  /** The role, below the node. */
  readonly role: string;
  /** A second line inside the node. */
  readonly detail: string;
}

export interface Headline {
  readonly text: string;
  readonly explanation: string;
  readonly tone: "good" | "waiting" | "bad";
}

/** A button for an operation of a client. */
export interface Operation {
  readonly label: string;
  readonly key: string;
  readonly hint: string;
  /** Whether a request of the subject's clients to `node`, one of `nodes`, is such an operation. */
  accepts(request: unknown, node: NodeId, nodes: readonly NodeId[]): boolean;
  /** Time advances to the first moment at which this holds, and stops: the reader could not hit it by hand. */
  stopsAt?(frame: Frame): boolean;
}

/** A button that performs actions. Without any, it is disabled. */
export interface ActionButton {
  readonly label: string;
  readonly key: string;
  readonly hint?: string;
  readonly actions: readonly Action[];
  /** Time advances to the first moment at which this holds, before the actions are performed. */
  isDue?(frame: Frame): boolean;
}

/** A new run, as far as a display may act on it: see `Session`. */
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
  /** Shown when the goal is reached. */
  readonly lesson: string;
  /** Whether the state of a moment fulfils the task. Goals are reached one after the other. */
  isReached(frame: Frame<V>, sinceMs: number): boolean;
}

export interface PanelProps<V> {
  readonly frame: Frame<V>;
}

/** A drawing of the cluster. */
export interface StageProps {
  readonly frame: Frame;
  readonly display: Display;
  /** The size of its box in pixels. */
  readonly width: number;
  readonly height: number;
  readonly selected?: NodeId | undefined;
  /** Without these functions, it is only a picture. */
  readonly onSelect?: ((node: NodeId) => void) | undefined;
  readonly onLink?: (from: NodeId, to: NodeId) => void;
  /** Sends a node the request that the words spell out: see `Workload.ask`. */
  readonly onAsk?: (node: NodeId, words: readonly string[]) => void;
  readonly onAct?: (...actions: readonly Action[]) => void;
}

export interface Display<V = unknown> extends Recordable<V> {
  readonly title: string;
  /** What the protocol is for, in words for beginners. */
  readonly purpose: string;
  /** The numbers of nodes that the page offers. Default: 3 to 7. */
  readonly sizes?: readonly number[];
  /** The protocol's picture: in play, in lessons and for a failing seed. */
  readonly stage: (this: void, props: StageProps) => ComponentChildren;
  /** Virtual milliseconds per millisecond. Default: 0.1. */
  readonly speed?: number;
  /** Settings of a new run that differ from the defaults of the subject. */
  readonly settings: Settings;
  /** Other settings that the page offers for a new run. */
  readonly variants?: readonly { readonly title: string; readonly settings: Settings }[];
  /** For a picture with the page's shapes for messages. */
  readonly messages?: Messages;
  readonly operations: readonly Operation[];
  readonly goals: readonly Goal<V>[];
  /** What is done at the start of a new run, if nothing would move otherwise. */
  opening?(session: Opening): void;
  /** Further buttons, after those of the operations. */
  buttons?(frame: Frame<V>, selected: NodeId | undefined): readonly ActionButton[];
  /** For the logs. With faces and `messages`, a space-time diagram follows the first screen. */
  face?(view: V): Face;
  /** The state of a node in the transcripts of lessons. */
  stateText(view: V): string;
  /** Where a client sends its requests. @param selected - A running node that the reader has selected. */
  target(frame: Frame<V>, selected?: NodeId): NodeId | undefined;
  headline(frame: Frame<V>): Headline;
  /** A card beside the picture. */
  panel?(this: void, props: PanelProps<V>): ComponentChildren;
}
