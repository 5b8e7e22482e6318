/** What one member of a large cluster has seen. Real members report it as JSON, and simulated ones share the code. */

import type { MemberChange } from "quorate/gossip";

/** The names of the members that the benchmark will kill begin with this. */
export const VICTIM = "v";

export interface MemberView {
  /** How many members it lists as alive, including itself. */
  alive: number;
  /** How many of the killed members it has reported as failed. */
  killed: number;
  /** How often it has reported any other member as failed. */
  falseFailures: number;
  /** When the event has arrived, in milliseconds of the cluster's clock, or 0. */
  heardAt: number;
}

export function emptyView(): MemberView {
  return { alive: 0, killed: 0, falseFailures: 0, heardAt: 0 };
}

export function noteChange(view: MemberView, change: MemberChange, name: string): void {
  if (change === "join") view.alive++;
  if (change !== "failed") return;
  view.alive--;
  if (name.startsWith(VICTIM)) view.killed++;
  else view.falseFailures++;
}
