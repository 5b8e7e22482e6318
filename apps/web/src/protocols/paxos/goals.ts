/** The reader's tasks for Paxos. They go through both phases, and then a duel between proposers. */

import type { Goal } from "../display.ts";
import { isServed } from "../log/clients.ts";
import { leaderOf } from "../log/view.ts";
import { type PaxosView, proposersOf } from "./view.ts";

export const GOALS: readonly Goal<PaxosView>[] = [
  {
    title: "Prepare",
    task: "A node without a leader becomes a proposer, and asks for promises. Watch the promised ballots.",
    lesson:
      "A majority has promised to accept nothing in a lower ballot. The promises cover all slots, so phase 1 is not repeated for each value.",
    isReached: (frame) => leaderOf(frame) !== undefined,
  },
  {
    title: "Choose a value",
    task: "Press Write. The leader proposes the value for the next slot, in its ballot.",
    lesson:
      "A majority has accepted the value in the same ballot, so it is chosen. Every higher ballot will propose the same value for this slot.",
    isReached: isServed,
  },
  {
    title: "Duel",
    task: "Press Duel: the leader's messages are delayed, and all other nodes time out at the same moment.",
    lesson:
      "Several proposers are active at once. Each promise for a higher ballot preempts the lower ones.",
    isReached: (frame) => proposersOf(frame).length > 1,
  },
  {
    title: "End the duel",
    task: "Press Duel again to prolong it, or wait until one proposer is left. Then press Write.",
    lesson:
      "The duel has changed no chosen value. A preempted proposer waits for a random time, in which the highest ballot wins.",
    isReached: isServed,
  },
];
