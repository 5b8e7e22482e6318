/** Lessons about CRDTs. */

import type { Lesson } from "../lesson.ts";

const convergence: Lesson = {
  name: "convergence",
  title: "How replicas converge",
  source: "Shapiro et al., Conflict-free replicated data types, 2011",
  run: "crdt@1,nodes=3,seed=1,scenario=manual,do=301.ask.n1.6~401.partition.both.n3~421.ask.n3.3~431.ask.n1.1~441.ask.n3.5~451.ask.n2.16~901.heal",
  steps: [
    {
      atMs: 402,
      text: "Three replicas of a shop: a cart with milk, and a counter of visits. n3 has just been cut off. A client of n3 removes the milk.",
      question: "Does n3 accept this?",
      answers: ["No, it reaches no majority", "Yes"],
      right: 1,
      because:
        "No replica asks the others first. In exchange, their values may differ for a while.",
    },
    {
      atMs: 900,
      text: "n3 has removed the milk, and has counted a visit. Meanwhile n2 has added milk once more, and n1 has counted a visit as well. Now the network is repaired.",
      question: "Which value do all replicas get?",
      answers: [
        "Milk, and two visits",
        "No milk, and one visit",
        "It depends on the order of the messages",
      ],
      right: 0,
      because:
        "Each visit counts. n3 removed only the milk that it had seen, and not what was added at the same time.",
    },
  ],
  endMs: 1_300,
  conclusion:
    "The merged value depends only on the set of changes. So replicas with the same changes have the same value, in whatever order they received them.",
};

export const LESSONS: readonly Lesson[] = [convergence];
