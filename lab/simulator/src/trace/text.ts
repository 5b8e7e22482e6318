/** A trace as text: time from top to bottom, a column for each node, and a description of each event. */

import { type NodeId, unreachable } from "@quorate/kernel";

import { EFFECT, STEP } from "../notation.ts";
import type { Effect, TraceEvent } from "./trace.ts";

export interface TextOptions {
  /** Omits notes and outputs. */
  readonly brief?: boolean;
}

/** Formats a trace as text, with one line for each step and one for each of its visible effects. */
export function traceText(events: readonly TraceEvent[], nodes: readonly NodeId[], options: TextOptions = {}): string {
  const down = new Set(nodes);
  const lines: string[] = [];
  for (const event of events) {
    if (event.kind === "start" && event.node !== undefined) down.delete(event.node);
    if (event.kind === "stop" && event.node !== undefined) down.add(event.node);
    const effects = effectTexts(event.effects, options.brief === true);
    const time = String(event.atMs).padStart(8);
    lines.push(`${time}  ${lanes(event, nodes, down)}  ${eventText(event)}`);
    const margin = " ".repeat(12 + nodes.length);
    for (const effect of effects) lines.push(`${margin}  ${effect}`);
    if (event.state !== undefined) lines.push(`${margin}  = ${event.state}`);
  }
  return `${lines.join("\n")}\n`;
}

/**
 * Draws one character per node: `*` if it takes this step, `x` if it crashes, `!` if it is an action's target, `|` if
 * it is running, and a space if it is down.
 */
function lanes(event: TraceEvent, nodes: readonly NodeId[], down: ReadonlySet<NodeId>): string {
  return nodes
    .map((node) => {
      if (node !== event.node) return down.has(node) ? " " : "|";
      if (event.kind === "stop") return "x";
      return event.kind === "action" ? "!" : "*";
    })
    .join("");
}

/** Describes an event in the notation that all traces share. */
export function eventText({ kind, node = "", from = "", text }: TraceEvent): string {
  switch (kind) {
    case "message":
      return STEP.message(node, from, text);
    case "timer":
      return STEP.timer(node, text);
    case "sync":
      return STEP.sync(node);
    case "idle":
      return STEP.idle(node);
    case "request":
      return STEP.request(node, text);
    case "unreachable":
      return STEP.unreachable(node, from);
    case "start":
      return STEP.start(node);
    case "stop":
      return text === "" ? STEP.crash(node) : `${STEP.crash(node)}; ${text}`;
    case "log":
      return `${node}: ${text}`;
    case "action":
      return `-- ${text}`;
    default:
      return unreachable(kind);
  }
}

/** Formats a step's effects, one per line. The same message to several receivers takes only one line. */
export function effectTexts(effects: readonly Effect[], brief: boolean): readonly string[] {
  const lines: string[] = [];
  for (let i = 0; i < effects.length; i++) {
    const effect = effects[i]!;
    if (effect.type !== "send") {
      if (!brief || effect.type === "persist" || effect.type === "reply") lines.push(plain(effect));
      continue;
    }
    const to = [receiver(effect)];
    for (let next = effects[i + 1]; alike(effect, next); next = effects[++i + 1]) {
      to.push(receiver(next));
    }
    lines.push(EFFECT.send(to.join(" "), effect.text, effect.eager));
  }
  return lines;
}

type Send = Extract<Effect, { readonly type: "send" }>;

function alike(one: Send, next: Effect | undefined): next is Send {
  return next?.type === "send" && next.text === one.text && next.eager === one.eager;
}

function receiver({ to, delays }: Send): string {
  if (delays.length === 0) return `${to}(lost)`;
  return delays.length === 1 ? to : `${to}(twice)`;
}

function plain({ type, text }: Exclude<Effect, Send>): string {
  return EFFECT[type](text);
}
