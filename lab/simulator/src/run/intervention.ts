/**
 * The decisions that steer a run. Each is an action with its time, or the result of a choice. A list of them replays a
 * run without random numbers.
 *
 * Each decision is encoded as a short token of letters, digits and `._-`, so that a list can be part of a URL:
 * `1200.crash.n1`, `message.n1.n2.17.lost`.
 */

import type { NodeId } from "@quorate/kernel";

import { type Way, WAYS } from "../simulator/network.ts";
import type { Action, Outside } from "./action.ts";

/**
 * The kinds of choices that the simulator makes. Each number says how many words an encoded choice needs to name what
 * it is about. For example, a message needs two: its sender and its receiver.
 */
const CHOICES = {
  message: 2,
  copy: 2,
  timer: 2,
  write: 1,
  unfinished: 1,
  busy: 1,
  choice: 1,
  kept: 1,
  hint: 2,
  rate: 1,
  offset: 1,
} as const;

export type ChoiceKind = keyof typeof CHOICES;

export interface Choice {
  readonly type: "choice";
  readonly kind: ChoiceKind;
  /**
   * What the choice is about, as words joined by dots: `n1.n2` for a message on that link, `n1.election` for a timer.
   */
  readonly on: string;
  /** How many earlier choices had the same `kind` and `on`. For example, 0 means the first message on a link. */
  readonly nth: number;
  readonly value: number;
}

export interface Timed {
  readonly type: "action";
  /** Milliseconds since the start of the run. */
  readonly at: number;
  readonly action: Action;
}

export type Intervention = Choice | Timed;

/** The kinds of random decisions in a run. The loss of a message is separate from its delay. */
export type DecisionKind = ChoiceKind | "loss";

export function decisionKindOf({ kind, value }: Pick<Choice, "kind" | "value">): DecisionKind {
  return kind === "message" && value < 0 ? "loss" : kind;
}

function choiceKey(kind: ChoiceKind, on: string, nth: number): string {
  return `${kind}.${on}.${nth}`;
}

/** Counts how often each kind of choice has been made about each node, link or timer. */
export class Counts {
  private readonly counts: Map<string, number> = new Map();

  /** Counts one more choice and returns its index, from 0. */
  next(kind: ChoiceKind, on: string): number {
    const question = `${kind}.${on}`;
    const count = this.counts.get(question) ?? 0;
    this.counts.set(question, count + 1);
    return count;
  }
}

export function token(intervention: Intervention): string {
  if (intervention.type === "choice") {
    const { kind, on, nth, value } = intervention;
    return `${choiceKey(kind, on, nth)}.${value < 0 ? "lost" : value}`;
  }
  const { at, action } = intervention;
  return [at, action.type, ...wordsOf(action)].join(".");
}

function wordsOf(action: Action): readonly (string | number)[] {
  switch (action.type) {
    case "jump":
    case "clog":
      return [action.node, action.ms];
    case "corrupt":
      return [action.node, action.region];
    case "sever":
    case "mend":
      return [action.from, action.to];
    case "partition":
      return [action.way, ...action.side];
    case "heal":
      return [];
    case "ask":
      return [action.node, action.op, ...(action.words ?? []).map(escaped)];
    case "calm":
      return [action.outside, ...action.core];
    default:
      return [action.node];
  }
}

const OUTSIDE: readonly string[] = ["down", "cut", "deaf", "mute"] satisfies Outside[];

/**
 * Parses a token such as `1200.crash.n1` into a decision.
 * @throws RangeError for an invalid token.
 */
export function readToken(text: string): Intervention {
  const words = text.split(".");
  const [first = "", second = ""] = words;
  if (/^\d+$/.test(first)) {
    const action = readAction(second, words.slice(2));
    if (action !== undefined) return { type: "action", at: Number(first), action };
  } else if (Object.hasOwn(CHOICES, first)) {
    const kind = first as ChoiceKind; // The kind was found in the table.
    const arity = CHOICES[kind];
    const on = words.slice(1, 1 + arity).join(".");
    const [nth = "", value = ""] = words.slice(1 + arity);
    if (words.length === arity + 3 && /^\d+$/.test(nth) && /^(\d+|lost)$/.test(value)) {
      const number = value === "lost" ? -1 : Number(value);
      return { type: "choice", kind, on, nth: Number(nth), value: number };
    }
  }
  throw new RangeError(`"${text}" is neither an action nor a choice`);
}

function readAction(verb: string, words: readonly string[]): Action | undefined {
  const [first = "", second = ""] = words;
  switch (verb) {
    case "crash":
    case "start":
    case "wipe":
    case "damage":
    case "copy":
    case "restore":
    case "subvert":
    case "upgrade":
    case "pause":
    case "resume":
    case "stall":
    case "release":
    case "fill":
    case "free":
      return words.length === 1 ? { type: verb, node: first } : undefined;
    case "jump":
    case "clog":
      return natural(second) ? { type: verb, node: first, ms: Number(second) } : undefined;
    case "corrupt":
      return natural(second) ? { type: verb, node: first, region: Number(second) } : undefined;
    case "sever":
    case "mend":
      return words.length === 2 ? { type: verb, from: first, to: second } : undefined;
    case "partition":
      if (!WAYS.includes(first)) return undefined;
      return { type: verb, way: first as Way, side: words.slice(1) };
    case "heal":
      return { type: verb };
    case "ask":
      if (!natural(second)) return undefined;
      if (words.length === 2) return { type: verb, node: first, op: Number(second) };
      return { type: verb, node: first, op: Number(second), words: words.slice(2).map(unescaped) };
    case "calm":
      if (!OUTSIDE.includes(first)) return undefined;
      return { type: verb, outside: first as Outside, core: words.slice(1) };
    default:
      return undefined;
  }
}

/**
 * Escapes a word for use in a token. A space becomes `-`, and any other character except letters and digits becomes its
 * UTF-16 code unit, such as `_002e` for a full stop.
 */
function escaped(word: string): string {
  return word.replaceAll(/[^A-Za-z0-9]/g, (unit) => {
    return unit === " " ? "-" : `_${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}

function unescaped(word: string): string {
  return word.replaceAll(/-|_[0-9a-f]{4}/g, (code) => {
    return code === "-" ? " " : String.fromCharCode(Number.parseInt(code.slice(1), 16));
  });
}

function natural(text: string): boolean {
  return /^\d{1,15}$/.test(text);
}

/** Returns the nodes that a decision names, so that the caller can check that the cluster has them. */
export function nodesOf(intervention: Intervention): readonly NodeId[] {
  if (intervention.type === "choice") {
    const words = intervention.on.split(".");
    return intervention.kind === "timer" ? words.slice(0, 1) : words;
  }
  const { action } = intervention;
  switch (action.type) {
    case "sever":
    case "mend":
      return [action.from, action.to];
    case "partition":
      return action.side;
    case "calm":
      return action.core;
    case "heal":
      return [];
    default:
      return [action.node];
  }
}
