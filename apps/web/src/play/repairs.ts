/**
 * Returns the actions behind "Repair all": they heal the network, release stalled disks, and resume or restart nodes.
 */

import type { Action } from "@quorate/lab";

import type { Frame } from "./frame.ts";

export function repairsOf(frame: Frame): readonly Action[] {
  const { nodes } = frame;
  const repairs: Action[] = [];
  if (frame.hasCuts) repairs.push({ type: "heal" });
  for (const { id: node, view, isPaused, isStalled } of nodes) {
    if (isStalled) repairs.push({ type: "release", node });
    if (isPaused) repairs.push({ type: "resume", node });
    if (view === undefined) repairs.push({ type: "start", node });
  }
  return repairs;
}
