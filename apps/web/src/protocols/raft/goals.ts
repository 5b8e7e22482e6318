/** The reader's five tasks for Raft. They show which faults a replicated log tolerates, and which it does not. */

import type { Frame } from "../../play/frame.ts";
import type { Goal } from "../display.ts";
import { isServed } from "../log/clients.ts";
import { leaderOf, type LogView } from "../log/view.ts";
import { groupsOf, lackingIn } from "./voters.ts";

export const GOALS: readonly Goal<LogView>[] = [
  {
    title: "Elect a leader",
    task: "The arc around each node is its election timer: the first one to expire starts an election.",
    lesson:
      "A majority voted for this leader. Each node votes once per term, so no term has two leaders.",
    isReached: (frame) => leaderOf(frame) !== undefined,
  },
  {
    title: "Write",
    task: "Press the button, and follow the new entry into the logs.",
    lesson:
      "The leader sent the entry to all nodes. It was committed, and the client answered, once a majority had it on disk.",
    isReached: (frame, sinceMs) => isServed(frame, sinceMs),
  },
  {
    title: "Lose the leader",
    task: "Select the leader and crash it. Then wait: what do the others notice, and when?",
    lesson:
      "Without heartbeats, an election timer expired. Only a node with a log as up-to-date as that of a majority can win, so the new leader has your value.",
    isReached: (frame, sinceMs) => {
      const leader = leaderOf(frame);
      const crash = frame.happenings.find(({ atMs, node, text }) => {
        return atMs > sinceMs && /crash/.test(text) && leaderOf(frame.at(atMs - 1))?.id === node;
      });
      return leader !== undefined && crash !== undefined && leader.id !== crash.node;
    },
  },
  {
    title: "Lose the majority",
    task: "Crash more nodes until fewer than half of them run. Then press Write.",
    lesson:
      "The write is not committed. The missing nodes are a majority and could have decided something else, so the rest stops instead of guessing.",
    isReached: (frame, sinceMs) => {
      return lackingIn(groupsOf(frame), frame.running) !== undefined && isUnserved(frame, sinceMs);
    },
  },
  {
    title: "Recover",
    task: "Restart the crashed nodes, wait for a leader, and write again.",
    lesson:
      "No committed value was lost: each was on the disks of a majority, and every two majorities have a node in common.",
    isReached: (frame, sinceMs) => isServed(frame, sinceMs),
  },
];

/** Whether some request sent after `sinceMs` has gone more than 60 ms without succeeding. */
function isUnserved({ operations, atMs }: Frame<LogView>, sinceMs: number): boolean {
  return operations.some((each) => {
    return each.atMs > sinceMs && each.response?.isServed !== true && atMs > each.atMs + 60;
  });
}
