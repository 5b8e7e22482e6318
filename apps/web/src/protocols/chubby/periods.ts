/** Values that change over time, as periods for the bars of the time line. */

import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";

type Changes<T> = readonly { readonly atMs: number; readonly value: T | undefined }[];

export interface Period<T> {
  readonly value: T;
  readonly fromMs: number;
  readonly endMs: number;
}

/** The periods with a value. The last one ends at `untilMs`. */
export function periodsOf<T>(changes: Changes<T>, untilMs: number): readonly Period<T>[] {
  return changes.flatMap(({ atMs: fromMs, value }, i) => {
    return value === undefined ? [] : [{ value, fromMs, endMs: changes[i + 1]?.atMs ?? untilMs }];
  });
}

/** The periods since `fromMs` in which a node takes no steps. */
export function faultsOf(frame: Frame, node: NodeId, fromMs: number): readonly Period<string>[] {
  const states = frame.statesOf(node, fromMs).map(({ atMs, value: { view, isPaused } }) => {
    return { atMs, value: view === undefined ? "down" : isPaused ? "paused" : undefined };
  });
  return periodsOf(
    states.filter(({ value }, i) => value !== states[i - 1]?.value),
    frame.atMs,
  );
}
