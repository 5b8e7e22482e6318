/**
 * The reader's tasks for Zab. They go through the protocol's phases, and end with a former leader truncating its
 * history.
 */

import type { Frame } from "../../play/frame.ts";
import type { Goal } from "../display.ts";
import { isServed } from "../log/clients.ts";
import { leaderOf } from "../log/view.ts";
import type { ZabView } from "./view.ts";

export const GOALS: readonly Goal<ZabView>[] = [
  {
    title: "Begin an epoch",
    task: "Watch the servers elect a leader, agree on a new epoch (discovery), and copy the leader's history (synchronisation).",
    lesson:
      "A majority has accepted the new epoch and saved the leader's history. Only now may the leader propose new writes.",
    isReached: (frame) => leaderOf(frame) !== undefined,
  },
  {
    title: "Broadcast",
    task: "Press Write, and follow the transaction into the histories.",
    lesson: "The leader gave the write the next id, and committed it once a majority had saved it.",
    isReached: isServed,
  },
  {
    title: "Strand a proposal",
    task: "Click the leader, press Isolate, and then press Write at once.",
    lesson: "Only the leader has this proposal, and without a majority it cannot be committed.",
    isReached: (frame) => {
      const leader = leaderOf(frame);
      if (leader === undefined || leader.view!.lastIndex === leader.view!.commitIndex) return false;
      return frame.reachedBy(leader.id).length <= frame.nodes.length / 2;
    },
  },
  {
    title: "Change the epoch",
    task: "Wait until the other servers miss the leader's pings.",
    lesson: "The new epoch begins with the newest history of a quorum, which contains every committed transaction.",
    isReached: (frame, sinceMs) => epochOf(frame) > epochOf(frame.at(sinceMs)),
  },
  {
    title: "Truncate",
    task: "Press Repair all, and watch the former leader's history.",
    lesson: "A follower copies its leader's history, so the stranded proposal is deleted and never applied.",
    isReached: ({ events }, sinceMs) => {
      return events.some(({ atMs, text }) => atMs > sinceMs && text.includes("truncates"));
    },
  },
];

function epochOf(frame: Frame<ZabView>): number {
  return leaderOf(frame)?.view!.term ?? 0;
}
