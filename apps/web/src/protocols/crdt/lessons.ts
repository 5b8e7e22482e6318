/** Lessons about CRDTs. */

import type { Lesson } from "../lesson.ts";

const mergedText: Lesson = {
  name: "merged-text",
  title: "How edits of a text merge",
  source: "Nicolaescu et al., Near real-time peer-to-peer shared editing, 2016",
  run: "crdt-text@1,nodes=2,seed=1,scenario=manual,do=10.ask.n1.1.0.0.0.Buy-milk~60.partition.both.n2~80.ask.n2.2.0.0.4~220.ask.n1.3.1.3.0.oat-~230.ask.n2.4.1.7.0._0021~300.heal",
  steps: [
    {
      atMs: 70,
      text: 'n1 has typed "Buy milk". Its characters have the ids n1:0 to n1:7, on both replicas. Now the link is cut, and n2 deletes "Buy ".',
      question: "What remains of these four characters at n2?",
      answers: ["Nothing", "A tombstone with their ids", "All of them, until n1 agrees"],
      right: 1,
      because:
        "An edit names its place by ids, not by a position. An edit of n1 may still refer to these ids.",
    },
    {
      atMs: 210,
      text: 'n1 inserts "oat " after the space, which is n1:3. n2 appends "!". Then the link is repaired.',
      question: "Which text do both get?",
      answers: ['"milkoat !"', '"Buy oat milk" or "milk!", whichever is later', '"oat milk!"'],
      right: 2,
      because:
        'At n2, position 4 is after "milk". But the tombstone still has n1:3, so the insertion finds its place.',
    },
  ],
  endMs: 560,
  conclusion:
    "Replicas exchange state vectors, and send what the other lacks. Ids and tombstones give each edit the same place on all replicas, in any order of messages.",
};

const equalButWrong: Lesson = {
  name: "equal-but-wrong",
  title: "Equal, but wrong",
  source:
    "Sun et al., Achieving convergence, causality preservation, and intention preservation, 1998",
  run: "crdt-text@1,nodes=2,seed=1,scenario=manual,do=10.ask.n1.1.0.0.0.Meet-at-9~60.partition.both.n2~80.ask.n1.2.1.7.1.10~90.ask.n2.3.1.7.1.11~140.heal",
  steps: [
    {
      atMs: 130,
      text: "The application needs one hour in this text. During a partition n1 has replaced the 9 by 10, and n2 by 11. Each text is valid. Now the link is repaired.",
      question: "Which text do both get?",
      answers: ['"Meet at 1011"', '"Meet at 11", the later edit', "None: the merge is rejected"],
      right: 0,
      because:
        "Both have deleted the same character, and both insertions are kept. The smaller client id goes first.",
    },
  ],
  endMs: 420,
  conclusion:
    "A CRDT guarantees equal replicas, and not a valid value. An hour belongs in a register, which keeps one write or shows the conflict.",
};

const reusedId: Lesson = {
  name: "reused-id",
  title: "One id for two characters",
  source: "Rule document-D1: one writer per client id",
  run: "crdt-text@1,nodes=2,bug=sends-before-durable,seed=1,scenario=manual,do=10.ask.n1.1.0.0.0.Pay-~40.stall.n1~45.ask.n1.2.1.3.0.10~80.crash.n1~85.release.n1~90.start.n1~110.ask.n1.3.1.3.0.99",
  steps: [
    {
      atMs: 75,
      text: 'These replicas have a planted bug: they send an update before it is durable. n2 has received "10", but the disk of n1 has stalled. Now n1 crashes, and restarts.',
      question: "Which id does the next character of n1 get?",
      answers: ["n1:6, the next free one", 'n1:4, which n2 has for the "1"'],
      right: 1,
      because: "n1 continues after the last id on its disk.",
    },
    {
      atMs: 100,
      text: 'Before the next exchange of state vectors, n1 types "99".',
      question: "Do the replicas converge?",
      answers: ['Yes, to "Pay 1099"', "Never", 'Yes, to "Pay 99"'],
      right: 1,
      because:
        "Their state vectors are equal, so neither lacks anything. n2 skips ids that it has.",
    },
  ],
  endMs: 110,
  conclusion:
    "Convergence needs unique ids. A replica persists an update before it sends it, or takes a new client id at each start.",
};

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
      answers: ["Yes", "No, it reaches no majority"],
      right: 0,
      because:
        "No replica asks the others first. In exchange, their values may differ for a while.",
    },
    {
      atMs: 900,
      text: "n3 has removed the milk, and has counted a visit. Meanwhile n2 has added milk once more, and n1 has counted a visit as well. Now the network is repaired.",
      question: "Which value do all replicas get?",
      answers: [
        "No milk, and one visit",
        "It depends on the order of the messages",
        "Milk, and two visits",
      ],
      right: 2,
      because:
        "Each visit counts. n3 removed only the milk that it had seen, and not what was added at the same time.",
    },
  ],
  endMs: 1_300,
  conclusion:
    "The merged value depends only on the set of changes. So replicas with the same changes have the same value, in whatever order they received them.",
};

const brokenRule: Lesson = {
  name: "broken-rule",
  title: "A rule that the merge breaks",
  source: "Bailis et al., Coordination avoidance in database systems, 2014",
  run: "crdt@1,nodes=2,seed=1,scenario=manual,do=101.partition.both.n2~121.ask.n1.6~141.ask.n2.9~201.heal",
  steps: [
    {
      atMs: 200,
      text: "This shop gives away one item, so the application only adds to an empty cart. During a partition it has added milk at n1, and tea at n2. Now the link is repaired.",
      question: "What is in the cart then?",
      answers: ["Milk, which was first", "Tea, which was last", "Both"],
      right: 2,
      because: "Each replica has checked the rule on its own copy. The merge checks nothing.",
    },
  ],
  endMs: 700,
  conclusion:
    "Two valid states can merge into an invalid one. Such a rule needs consensus, or rights that the replicas have divided before, as in a bounded counter.",
};

export const LESSONS: readonly Lesson[] = [
  mergedText,
  equalButWrong,
  reusedId,
  convergence,
  brokenRule,
];
