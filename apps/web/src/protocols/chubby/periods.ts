/** Turns a value's changes over time into periods, which the timeline draws as bars. */

import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";

type Changes<T> = readonly { readonly atMs: number; readonly value: T | undefined }[];

export interface Period<T> {
  readonly value: T;
  readonly fromMs: number;
  readonly endMs: number;
}

/** Returns the periods during which the value is defined. A period that is still open ends at `untilMs`. */
export function periodsOf<T>(changes: Changes<T>, untilMs: number): readonly Period<T>[] {
  return changes.flatMap(({ atMs: fromMs, value }, i) => {
    return value === undefined ? [] : [{ value, fromMs, endMs: changes[i + 1]?.atMs ?? untilMs }];
  });
}

/** Returns the periods since `fromMs` during which a node was down or paused. */
export function faultsOf(frame: Frame, node: NodeId, fromMs: number): readonly Period<string>[] {
  const states = frame.statesOf(node, fromMs).map(({ atMs, value: { view, isPaused } }) => {
    return { atMs, value: view === undefined ? "down" : isPaused ? "paused" : undefined };
  });
  return periodsOf(
    states.filter(({ value }, i) => value !== states[i - 1]?.value),
    frame.atMs,
  );
}
