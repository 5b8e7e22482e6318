/** Events for handlers and clients, and their filters, as in Serf. */

import type { SerfMember, MemberChange } from "@quorate/gossip";

/** A received query that this node may respond to. */
export interface PendingQuery {
  readonly ltime: number;
  readonly id: number;
  readonly name: string;
  readonly payload: Uint8Array;
  /** The time until which a response is accepted, on the clock of `performance.now()`. */
  readonly deadline: number;
}

export type AgentEvent =
  | { readonly type: "members"; readonly change: MemberChange; readonly members: readonly SerfMember[] }
  | {
      readonly type: "user";
      readonly ltime: number;
      readonly name: string;
      readonly payload: Uint8Array;
      readonly coalesce: boolean;
    }
  | { readonly type: "query"; readonly query: PendingQuery };

const MEMBER_EVENTS = ["member-join", "member-leave", "member-failed", "member-update", "member-reap"] as const;

/** Serf's event names. */
export type EventName = (typeof MEMBER_EVENTS)[number] | "user" | "query";

export function eventName(event: AgentEvent): EventName {
  return event.type === "members" ? `member-${event.change}` : event.type;
}

/** Matches all events (`*`), those of a type, or user events and queries with a name. */
export interface EventFilter {
  readonly event: EventName | "*";
  /** Name of the user event or query; `undefined` matches all. */
  readonly name: string | undefined;
}

/**
 * Parses `member-join,user:deploy,query`. An empty text matches all events.
 * Returns undefined if an event is unknown.
 */
export function parseFilters(text: string): readonly EventFilter[] | undefined {
  const filters: EventFilter[] = [];
  for (const part of (text === "" ? "*" : text).split(",")) {
    const colon = part.indexOf(":");
    const kind = colon < 0 ? part : part.slice(0, colon);
    const name = colon < 0 ? undefined : part.slice(colon + 1);
    if (!isFilterable(kind) || (name !== undefined && kind !== "user" && kind !== "query")) {
      return undefined;
    }
    filters.push({ event: kind, name: name === "" ? undefined : name });
  }
  return filters;
}

function isFilterable(kind: string): kind is EventFilter["event"] {
  return ["*", "user", "query", ...MEMBER_EVENTS].includes(kind);
}

export function matches({ event, name }: EventFilter, occurred: AgentEvent): boolean {
  if (event === "*") return true;
  if (event !== eventName(occurred)) return false;
  if (name === undefined || occurred.type === "members") return true;
  return name === (occurred.type === "user" ? occurred.name : occurred.query.name);
}
