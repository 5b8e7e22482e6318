/** Derives from a trace what its picture needs: the condition of each node at each event. */

import type { NodeId } from "@quorate/kernel";
import type { TraceEvent, TraceFile } from "@quorate/lab";

interface NodeCondition {
  readonly status: "up" | "paused" | "down";
  /** The node's state as text, or "" if the trace has none. */
  readonly state: string;
}

export type Conditions = ReadonlyMap<NodeId, NodeCondition>;

/** Returns the condition of all nodes after each event. Events that change nothing share one map. */
export function conditionsOf({ nodes, events }: TraceFile): ReadonlyMap<TraceEvent, Conditions> {
  // A node without a start in the trace was running before the trace began.
  const starting = new Set(nodes.filter((id) => events.find(({ node }) => node === id)?.kind === "start"));
  let current: Conditions = new Map(nodes.map((id) => [id, { status: starting.has(id) ? "down" : "up", state: "" }]));
  const result = new Map<TraceEvent, Conditions>();
  for (const event of events) {
    const before = current.get(event.node ?? "");
    if (event.node !== undefined && before !== undefined) {
      const status = statusAfter(event, before.status);
      const state = status === "down" ? "" : (event.state ?? before.state);
      if (status !== before.status || state !== before.state) {
        current = new Map(current).set(event.node, { status, state });
      }
    }
    result.set(event, current);
  }
  return result;
}

/**
 * Returns the events that concern a user's application. A cluster takes thousands of steps for its heartbeats, and its
 * clients have many timers, so the few steps of the application would be lost among them.
 */
export function withoutInternals({ events, members = [] }: TraceFile): readonly TraceEvent[] {
  if (members.length === 0) return events;
  return events.filter(({ node = "", kind, effects }) => {
    if (kind === "action" || kind === "start" || kind === "stop") return true;
    if (members.includes(node)) return false;
    return kind !== "timer" || effects.some(({ type }) => type === "note" || type === "send");
  });
}

function statusAfter({ kind, text }: TraceEvent, before: NodeCondition["status"]): NodeCondition["status"] {
  if (kind === "stop") return "down";
  if (kind === "log") return before;
  // A node that takes a step is running, even if the action that resumed it named no node.
  if (kind !== "action") return "up";
  if (before === "down") return before;
  if (text.startsWith("pause")) return "paused";
  return text.startsWith("resume") ? "up" : before;
}
