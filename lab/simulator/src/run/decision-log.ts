/**
 * Records everything that steers a simulation, with its time: each action, such as a crash, and the result of each
 * choice, such as a message's delay. A replay is built from this log.
 *
 * To shorten a failing run, a time span can be cut out of the log. Later entries then move earlier, and any fault that
 * was active at the span's end is injected at the cut. The run often continues as before, if the cluster was in a
 * similar state at both ends of the span.
 */

import type { Action } from "./action.ts";
import { Counts, type ChoiceKind, type Intervention, type Timed } from "./intervention.ts";
import { ActiveFaults } from "./active-faults.ts";

/** The result of one of the simulator's choices, such as the delay of a message. */
export interface Answer {
  readonly type: "answer";
  /** Time of the choice, in milliseconds since the start of the run. */
  readonly at: number;
  readonly kind: ChoiceKind;
  readonly on: string;
  readonly value: number;
  /** Whether the choice had its default result. A replay only needs to list the choices that did not. */
  readonly isDefault: boolean;
}

export type Entry = Answer | Timed;

const NOTHING: ReadonlySet<Entry> = new Set();

/** Milliseconds `[from, to)` of a run. */
export interface TimeSpan {
  readonly from: number;
  readonly to: number;
}

export class DecisionLog {
  /** All actions and results of choices, in chronological order. */
  readonly entries: Entry[] = [];

  act(at: number, action: Action): void {
    this.entries.push({ type: "action", at, action });
  }

  answer(at: number, kind: ChoiceKind, on: string, value: number, isDefault: boolean): void {
    this.entries.push({ type: "answer", at, kind, on, value, isDefault });
  }
}

/**
 * Returns whether a replay must list this entry. It must list every action, and every choice whose result differs from
 * the default.
 */
export function isDecision(entry: Entry): boolean {
  return entry.type === "action" || !entry.isDefault;
}

/** Returns the decisions (actions and non-default choices) that replay a run, leaving out the entries in `gone`. */
export function decisionsOf(entries: readonly Entry[], gone: ReadonlySet<Entry> = NOTHING): readonly Intervention[] {
  const counts = new Counts();
  const decisions: Intervention[] = [];
  for (const entry of entries) {
    if (entry.type === "action") {
      if (!gone.has(entry)) decisions.push(entry);
    } else {
      const { kind, on, value, isDefault } = entry;
      const nth = counts.next(kind, on);
      if (!isDefault && !gone.has(entry)) decisions.push({ type: "choice", kind, on, nth, value });
    }
  }
  return decisions;
}

/** Removes a time span from a run. */
export function leaveOut(entries: readonly Entry[], { from, to }: TimeSpan): readonly Entry[] {
  const before = new ActiveFaults();
  const standing = new ActiveFaults();
  const kept: Entry[] = [];
  let behind = false;
  for (const entry of entries) {
    if (entry.at >= to && !behind) {
      behind = true;
      const actions = before.actionsTo(standing, to);
      kept.push(...actions.map((action): Timed => ({ type: "action", at: from, action })));
    }
    if (entry.type === "action" && !behind) {
      standing.apply(entry.at, entry.action);
      if (entry.at < from) before.apply(entry.at, entry.action);
    }
    if (entry.at < from) kept.push(entry);
    if (entry.at >= to) kept.push({ ...entry, at: entry.at - to + from });
  }
  return kept;
}
