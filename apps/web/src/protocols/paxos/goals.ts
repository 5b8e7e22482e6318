/** The reader's tasks for Paxos. They go through both phases, and then a duel between proposers. */

import type { Goal } from "../display.ts";
import { isServed } from "../log/clients.ts";
import { leaderOf } from "../log/view.ts";
import { type PaxosView, proposersOf } from "./view.ts";

export const GOALS: readonly Goal<PaxosView>[] = [
  {
    title: "Prepare",
    task: "Watch a node become a proposer, and collect promises for its ballot.",
    lesson:
      "A majority has promised to reject lower ballots. These promises cover all slots, so the leader does not have to ask again for each value.",
    isReached: (frame) => leaderOf(frame) !== undefined,
  },
  {
    title: "Choose a value",
    task: "Press Write, and watch the leader propose the value for the next slot.",
    lesson:
      "A majority has accepted the value in the same ballot, so it is chosen. Every higher ballot will propose the same value for this slot.",
    isReached: isServed,
  },
  {
    title: "Duel",
    task: "Press Start a duel. This delays the leader's messages, so all other nodes time out at once.",
    lesson: "Several proposers are now competing. Each promise to a higher ballot defeats the lower ones.",
    isReached: (frame) => proposersOf(frame).length > 1,
  },
  {
    title: "End the duel",
    task: "Wait until only one proposer is left, and then press Write.",
    lesson:
      "The duel changed no chosen value. A defeated proposer waits for a random time, which lets the highest ballot finish.",
    isReached: isServed,
  },
];
