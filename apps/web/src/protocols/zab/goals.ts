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
    task: "Watch the servers pass through the phases: election, discovery, synchronisation.",
    lesson:
      "A quorum has accepted a new epoch, and then the leader's history as the initial one of that epoch. Only now may the leader broadcast.",
    isReached: (frame) => leaderOf(frame) !== undefined,
  },
  {
    title: "Broadcast",
    task: "Press Write, and follow the transaction into the histories.",
    lesson:
      "The leader proposed it with the next zxid, ⟨epoch, counter⟩, and committed it when a quorum had it on disk.",
    isReached: isServed,
  },
  {
    title: "Strand a proposal",
    task: "Select the leader and isolate it. Then press Write at once.",
    lesson: "Only the leader's history has this proposal. Without a quorum it is not committed.",
    isReached: (frame) => {
      const leader = leaderOf(frame);
      if (leader === undefined || leader.view!.lastIndex === leader.view!.commitIndex) return false;
      return frame.reachedBy(leader.id).length <= frame.nodes.length / 2;
    },
  },
  {
    title: "Change the epoch",
    task: "Wait until the other servers miss the leader's pings.",
    lesson:
      "The new epoch begins with the newest history of a quorum, which contains every committed transaction.",
    isReached: (frame, sinceMs) => epochOf(frame) > epochOf(frame.at(sinceMs)),
  },
  {
    title: "Truncate",
    task: "Repair everything, and watch the history of the former leader.",
    lesson:
      "A follower takes over the history of its leader. The proposal is dropped, and no server will ever deliver it.",
    isReached: ({ happenings }, sinceMs) => {
      return happenings.some(({ atMs, text }) => atMs > sinceMs && text.includes("truncates"));
    },
  },
];

function epochOf(frame: Frame<ZabView>): number {
  return leaderOf(frame)?.view!.term ?? 0;
}
