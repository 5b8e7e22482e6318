/** Tasks that show how chains without votes split and join again. */

import type { Frame } from "../../play/frame.ts";
import { branchesOf, type ChainView } from "./view.ts";
import type { Goal } from "../display.ts";

export const FIRST_BLOCK: Goal<ChainView> = {
  title: "The first block",
  task: "Choose the speed 1/3 and press Play. How does a block reach the other nodes?",
  lesson:
    "Its proposer sent it to all others. Each checked it before it added it to its own chain.",
  isReached: ({ running }) => running.every(({ view }) => view!.lastIndex > 0),
};

export const BRANCH_GOALS: readonly Goal<ChainView>[] = [
  FIRST_BLOCK,
  {
    title: "Two branches",
    task: "Isolate a node, and wait until it has a block that the others lack.",
    lesson: "No node waits for a majority, so each side continues on its own.",
    isReached: (frame) => branchesOf(frame).length > 1,
  },
  {
    title: "One chain again",
    task: "Press Repair everything, and wait.",
    lesson:
      "The nodes chose the branch with more work or weight. The blocks of the other one are lost, so a payment counts only when more blocks follow it.",
    isReached: (frame, sinceMs) => branchesOf(frame).length === 1 && isReorganised(frame, sinceMs),
  },
];

function isReorganised({ happenings }: Frame<ChainView>, sinceMs: number): boolean {
  return happenings.some(({ atMs, text }) => atMs > sinceMs && /another branch/.test(text));
}
