/** The story of three-phase commit: booking a flight, a hotel and a car together. */

import { Luggage } from "lucide";

import type { Scene, Story } from "../../stories/story.ts";
import { BEGIN, card } from "./story-cards.ts";
import { BOOKINGS, drawTrip } from "./story-picture.tsx";
import type { CommitView } from "./view.ts";

const ORIGINAL = "three-phase@1,nodes=4,quorum=0,seed=1,scenario=steady";
const AGENCY = { name: "Agency", icon: Luggage };
const TRIP = { startMs: 20, card, draw: drawTrip, cast: { n1: { ...AGENCY, place: "above" }, ...BOOKINGS } } as const;
const PREPARED = { n2: /prepared/, n3: /prepared/, n4: /prepared/ };

const alone: Scene<CommitView> = {
  title: "One server",
  run: "two-phase@1,nodes=1,seed=1,scenario=steady",
  startMs: 20,
  cast: { n1: AGENCY },
  card,
  draw: drawTrip,
  steps: [
    {
      text: "Ada wants to pay for a flight, a hotel and a car, all three or none, and such an all-or-nothing change is a *transaction*.",
      about: "money",
      state: { n1: /undecided/ },
    },
    {
      text: "If one server holds all the bookings, it can simply *commit* them, which makes them permanent, or *abort*, which undoes them.",
      about: "money",
      do: [BEGIN],
      state: { n1: /committed/ },
    },
  ],
};

const twoPhases: Scene<CommitView> = {
  ...TRIP,
  title: "Why two phases are not enough",
  run: "two-phase@1,nodes=4,seed=1,scenario=steady",
  steps: [
    {
      text: "But the bookings are on three servers, the *participants*, so the agency acts as their *coordinator*.",
      about: "n1",
      state: { n1: /coordinator/, n2: /participant/ },
      reveals: ["role"],
    },
    {
      text: "In two-phase commit, it asks them to *prepare*: each locks its booking and its share of Ada's money, votes yes, and waits for the decision.",
      about: "money",
      do: [BEGIN],
      messages: ["n1>n2,n3,n4 prepare"],
      state: PREPARED,
      reveals: ["data"],
    },
    {
      text: "If the coordinator crashes now, they are *blocked* until it returns, because none of them knows whether it decided to commit or to abort.",
      about: "money",
      do: ["crash.n1"],
      messages: ["n2,n3,n4>n1 inquire ✕"],
      state: PREPARED,
      lastsMs: 2_000,
    },
  ],
};

const threePhases: Scene<CommitView> = {
  ...TRIP,
  title: "A third phase",
  run: ORIGINAL,
  steps: [
    {
      text: "Three-phase commit begins in the same way, with a prepare.",
      about: "message",
      do: [BEGIN],
      messages: ["n1>n2,n3,n4 prepare"],
      state: PREPARED,
    },
    {
      text: "Everyone votes yes, but instead of committing, the coordinator takes half a step, the *pre-commit*.",
      about: "decision",
      messages: ["n2,n3,n4>n1 yes"],
      state: { n1: /pre-committed/ },
      reveals: ["third phase"],
    },
    {
      text: "Its pre-commit message tells each participant that all of them have voted yes.",
      about: "money",
      messages: ["n1>n2,n3,n4 pre-commit"],
      state: { "*": /pre-committed/ },
    },
    {
      text: "The coordinator waits for their confirmations before it commits, so nobody commits while a running participant is merely prepared.",
      about: "decision",
      messages: ["n2,n3,n4>n1 pre-committed"],
      state: { n1: /status: committed/ },
    },
    {
      text: "In the third phase, everyone commits and unlocks.",
      about: "money",
      messages: ["n1>n2,n3,n4 commit"],
      state: { "*": /status: committed/ },
    },
  ],
};

const takingOver: Scene<CommitView> = {
  ...TRIP,
  title: "The coordinator crashes",
  run: ORIGINAL,
  steps: [
    {
      text: "Now take another trip, which has just reached the pre-commit.",
      about: "money",
      do: [BEGIN],
      messages: ["n1>n2,n3,n4 pre-commit"],
      state: { "*": /pre-committed/ },
    },
    {
      text: "The coordinator crashes, and the participants wait for it in vain.",
      about: "n1",
      do: ["crash.n1"],
      state: { n1: /crashed/, n2: /pre-committed; data: locked/ },
      lastsMs: 100,
    },
    {
      text: "After a timeout, the flight server takes over, and asks the others how far they got.",
      about: "n2",
      messages: ["n2>n3,n4 inquire"],
    },
    {
      text: "They are pre-committed, so all must have voted yes and nobody can have aborted, and the flight server decides to commit.",
      about: "message",
      messages: ["n3,n4>n2 pre-committed"],
      state: { n2: /status: committed/ },
    },
    {
      text: "So all three commit and unlock, without the coordinator.",
      about: "money",
      messages: ["n2>n3,n4 commit"],
      state: { n1: /crashed/, n2: /status: committed/, n3: /status: committed/, n4: /status: committed/ },
    },
    {
      text: "Had none of them been pre-committed, the coordinator could not have committed yet, so they could safely have aborted.",
      about: "money",
      state: { n1: /crashed/, n2: /data: free/ },
    },
  ],
};

const splitting: Scene<CommitView> = {
  ...TRIP,
  title: "The network splits",
  run: ORIGINAL,
  steps: [
    {
      text: "There is a catch, which shows on a third trip, just after everyone has voted yes.",
      about: "message",
      do: [BEGIN],
      messages: ["n2,n3,n4>n1 yes"],
      state: PREPARED,
    },
    {
      text: "The network cuts off the car server, which keeps running but misses the pre-commit.",
      about: "money",
      do: ["partition.both.n4"],
      messages: ["n1>n2,n3 pre-commit", "n1>n4 pre-commit ✕"],
      state: { n4: /prepared/ },
    },
    {
      text: "The others take the car server's silence for a crash, and commit without it.",
      about: "money",
      state: { n2: /status: committed/, n3: /status: committed/, n4: /prepared/ },
    },
    {
      text: "The car server thinks the same of them, and aborts because it is not pre-committed, so Ada has a flight and a hotel, but no car.",
      about: "money",
      state: { n2: /status: committed/, n3: /status: committed/, n4: /aborted/ },
    },
  ],
};

const quorums: Scene<CommitView> = {
  ...TRIP,
  title: "The cure, and its price",
  run: "three-phase@1,nodes=4,quorum=1,seed=1,scenario=steady",
  steps: [
    {
      text: "So we try again, and let only a *quorum* decide: more than half of the participants, which only one side of a split can have.",
      about: "money quorum-of-n2",
      do: [BEGIN],
      messages: ["n2,n3,n4>n1 yes"],
      state: PREPARED,
    },
    {
      text: "After the same cut, the flight and the hotel are a quorum, and they commit.",
      about: "money quorum-of-n2",
      do: ["partition.both.n4"],
      messages: ["n1>n2,n3 commit"],
      state: { n2: /status: committed/, n3: /status: committed/, n4: /prepared/ },
    },
    {
      text: "The car server alone is no quorum, so it is blocked, which is the price of never disagreeing.",
      about: "money quorum-of-n4",
      messages: ["n4>n2,n3 inquire ✕"],
      state: { n4: /prepared; data: locked/ },
      lastsMs: 2_000,
    },
    {
      text: "When the network recovers, it learns the decision and commits too.",
      about: "money",
      do: ["heal"],
      messages: ["*>n4 commit"],
      state: { "*": /status: committed/ },
    },
  ],
};

export const story: Story = {
  scenes: [alone, twoPhases, threePhases, takingOver, splitting, quorums],
  summary: [
    "Two-phase commit blocks when its coordinator crashes. Three-phase commit adds a pre-commit between the votes and the commit.",
    "If the coordinator crashes, a participant takes over. If someone is pre-committed, it pre-commits the rest and then commits. If nobody is, it aborts.",
    "That is only safe if a silent server has really crashed. When the network splits, the two sides can decide differently.",
    "Requiring a quorum prevents this, but then the side without a quorum blocks. No protocol avoids both problems.",
  ],
  omitted:
    "The simulator runs the real protocol, but its servers hold no bookings and no money. The place of each payment shows the state of its participant. In the quizzes, the coordinator is n1, and the participants are n2, n3 and n4.",
};
