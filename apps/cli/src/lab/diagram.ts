/** Draws a diagram of a simulation, for `quorate simulate --svg` and `quorate replay --svg`. */

import { writeFileSync } from "node:fs";

import type { NodeId } from "@quorate/kernel";
import { causesOf, type TraceEvent } from "@quorate/lab";
import { traceDiagram } from "@quorate/lab/diagram";

/**
 * Maximum number of steps in a diagram, because each step takes a column. `--shrink` shortens a failing run, so that
 * more of it fits.
 */
const STEPS = 60;

/** Writes a space-time diagram of the last steps that led to the end of the trace. */
export function writeDiagram(file: string, events: readonly TraceEvent[], nodes: readonly NodeId[]): void {
  writeFileSync(file, traceDiagram(causesOf(events).slice(-STEPS), nodes));
}
