/** The reader's five tasks for Raft. They show which faults a replicated log tolerates, and which it does not. */

import type { Frame } from "../../play/frame.ts";
import type { Goal } from "../display.ts";
import { isServed } from "../log/clients.ts";
import { leaderOf, type LogView } from "../log/view.ts";
import { groupsOf, lackingIn } from "./voters.ts";

export const GOALS: readonly Goal<LogView>[] = [
  {
    title: "Elect a leader",
    task: "Watch the timers. The first one to run out starts an election.",
    lesson: "A majority voted for this leader. Each node votes once per term, so no term has two leaders.",
    isReached: (frame) => leaderOf(frame) !== undefined,
  },
  {
    title: "Write",
    task: "Press Write, and watch the new entry spread into the logs.",
    lesson: "The leader sent the entry to all nodes, and confirmed it to the client once a majority had saved it.",
    isReached: (frame, sinceMs) => isServed(frame, sinceMs),
  },
  {
    title: "Lose the leader",
    task: "Click the leader, and press Crash. How long do the others take to notice?",
    lesson:
      "The heartbeats stopped, so a timer ran out. Nobody votes for a node whose log is behind, so the new leader has your write.",
    isReached: (frame, sinceMs) => {
      const leader = leaderOf(frame);
      const crash = frame.events.find(({ atMs, node, text }) => {
        return atMs > sinceMs && /crash/.test(text) && leaderOf(frame.at(atMs - 1))?.id === node;
      });
      return leader !== undefined && crash !== undefined && leader.id !== crash.node;
    },
  },
  {
    title: "Lose the majority",
    task: "Crash nodes until fewer than half are up. Then press Write.",
    lesson:
      "The write is not committed. The missing nodes might be running elsewhere and deciding something else, so the rest wait.",
    isReached: (frame, sinceMs) => {
      return lackingIn(groupsOf(frame), frame.running) !== undefined && isUnserved(frame, sinceMs);
    },
  },
  {
    title: "Recover",
    task: "Restart the crashed nodes, wait for a leader, and write again.",
    lesson:
      "No committed write was lost. Each one was on a majority of the disks, and any two majorities share a node.",
    isReached: (frame, sinceMs) => isServed(frame, sinceMs),
  },
];

/** Whether some request sent after `sinceMs` has gone more than 60 ms without succeeding. */
function isUnserved({ operations, atMs }: Frame<LogView>, sinceMs: number): boolean {
  return operations.some((each) => {
    return each.atMs > sinceMs && each.response?.isServed !== true && atMs > each.atMs + 60;
  });
}
