/**
 * Finds the steps of a run that led to its last step, such as a violation. They are usually a small part of the run.
 */

import type { NodeId } from "@quorate/kernel";

import type { TraceEvent } from "./trace.ts";

/**
 * Returns the events that caused a trace's last event, in order. A step has two causes: the step that sent its message,
 * set its timer or started its write, and the last step that changed its node's state.
 * @param events - A trace. The last event is the one to explain.
 */
export function causesOf(events: readonly TraceEvent[]): readonly TraceEvent[] {
  const indexOfStep = new Map<number, number>();
  /** For each event, the index of the event that last changed its node's state before it. */
  const before: (number | undefined)[] = [];
  const latest = new Map<NodeId, number>();
  for (const [i, event] of events.entries()) {
    const { node, kind, state, step } = event;
    before.push(node === undefined ? undefined : latest.get(node));
    if (kind === "action") continue;
    if (kind !== "stop") indexOfStep.set(step, i);
    const changes = state !== undefined || kind === "start" || kind === "stop";
    if (node !== undefined && changes) latest.set(node, i);
  }
  const causes = new Set<number>();
  const open: (number | undefined)[] = [events.findLastIndex(({ kind }) => kind !== "action")];
  while (open.length > 0) {
    const i = open.pop();
    if (i === undefined || i < 0 || causes.has(i)) continue;
    causes.add(i);
    const { cause, kind } = events[i]!;
    open.push(before[i]);
    // Requests come from clients, not from a step.
    if (cause !== undefined && kind !== "request") open.push(indexOfStep.get(cause));
  }
  return events.filter((_, i) => causes.has(i));
}
