/** Draws events of a trace as a space-time diagram. */

import type { NodeId } from "@quorate/kernel";

import type { TraceEvent } from "../trace/trace.ts";
import { Recorder, type Sent } from "./history.ts";
import { spaceTime } from "./space-time.ts";

/**
 * Only this many words of a message are shown, so that the diagram stays narrow. The text trace has the whole message.
 */
const WORDS = 2;

/**
 * Draws a trace's events as an SVG space-time diagram.
 * @param events - At most a few dozen, because each event takes a column.
 */
export function traceDiagram(events: readonly TraceEvent[], nodes: readonly NodeId[]): string {
  const shown = nodes.filter((node) => events.some((event) => event.node === node));
  const diagram = new Recorder(shown);
  const steps = new Map<number, Sent>();
  for (const event of events) {
    const { node, kind, cause, step, atMs } = event;
    if (node === undefined) continue;
    const sender = kind === "message" ? steps.get(cause ?? 0) : undefined;
    const time = `${atMs} ms`;
    const drawn =
      sender === undefined
        ? diagram.event(node, titleOf(event), time)
        : diagram.receive(sender, node, titleOf(event), time);
    steps.set(step, drawn);
  }
  const last = events.at(-1);
  return spaceTime(`The steps that led to ${last?.atMs ?? 0} ms`, diagram);
}

function titleOf({ kind, text }: TraceEvent): string {
  switch (kind) {
    case "start":
      return "starts";
    case "stop":
      return "crashes";
    case "sync":
      return "disk synced";
    case "timer":
      return `${text} timer`;
    default:
      return text.split(" ").slice(0, WORDS).join(" ");
  }
}
