/** The roles of a node over time. */

import type { Recording } from "../play/recording.ts";
import type { Display, Tone } from "../protocols/display.ts";

export interface Role {
  readonly tone: Tone | "paused" | "down";
  readonly sinceMs: number;
  readonly untilMs: number;
}

/** The roles of each node in a period, in order. */
export function rolesOf(
  recording: Recording,
  display: Display,
  fromMs: number,
  toMs: number,
): readonly (readonly Role[])[] {
  return recording.nodes.map((node) => {
    const roles: Role[] = [];
    for (const { atMs, value } of recording.states.get(node)!.between(fromMs, toMs)) {
      const { view, isPaused } = value;
      const tone = view === undefined ? "down" : isPaused ? "paused" : display.face!(view).tone;
      const before = roles.at(-1);
      if (before?.tone === tone) continue;
      if (before !== undefined) roles.splice(-1, 1, { ...before, untilMs: atMs });
      roles.push({ tone, sinceMs: atMs, untilMs: Infinity });
    }
    return roles;
  });
}
