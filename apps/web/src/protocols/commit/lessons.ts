/** Lessons about atomic commitment. */

import type { Lesson } from "../lesson.ts";

const blocking: Lesson = {
  name: "two-phase-blocks",
  title: "Why two-phase commit blocks",
  source: "Bernstein, Hadzilacos & Goodman, §7.4",
  run: "two-phase@1,nodes=4,seed=2,scenario=manual,do=10.ask.n1.1~36.crash.n1~1501.start.n1",
  steps: [
    {
      atMs: 12,
      text: "A transaction has changed data on four nodes. Either all of them commit, or none. n1 coordinates: it asks all participants to prepare.",
      question: "What does a participant promise with a yes?",
      answers: [
        "That the transaction will commit",
        "That it can commit or abort, whatever the coordinator decides",
        "Nothing, it may change its vote",
      ],
      right: 1,
      because:
        "It writes the changes and its vote to disk before it answers, so that a crash does not break the promise.",
    },
    {
      atMs: 35,
      text: "n2, n3 and n4 have voted yes, and are prepared. Now the coordinator crashes.",
      question:
        "May the three others commit? They can talk to each other, and all of them have voted yes.",
      answers: [
        "Yes, all of them have voted yes",
        "No: n1 is a participant too, and may have voted no",
      ],
      right: 1,
      because:
        "They may not abort either, since n1 could have decided to commit before it crashed. They are blocked, and keep their locks.",
    },
    {
      atMs: 1_490,
      text: "The participants have asked for the outcome again and again. No other node can answer. Now n1 restarts.",
      question: "The disk of n1 contains no decision. What is the outcome?",
      answers: ["Commit", "Abort"],
      right: 1,
      because:
        "n1 cannot have told any node to commit, because it writes a decision to disk first.",
    },
  ],
  endMs: 2_000,
  conclusion:
    "Two-phase commit is safe, but blocks while the coordinator is down. Therefore the coordinator should be a replicated group.",
};

const splitting: Lesson = {
  name: "three-phase-splits",
  title: "Why three-phase commit splits",
  source: "Skeen, Nonblocking Commit Protocols, 1981",
  run: "three-phase@1,nodes=4,quorum=0,seed=1,scenario=manual,do=10.ask.n1.1~44.partition.both.n3.n4",
  steps: [
    {
      atMs: 43,
      text: "Skeen's three-phase commit adds a phase: after all votes, the coordinator first sends pre-commit. Then each participant can tell that all have voted yes, and the others can end the transaction if the coordinator crashes. All nodes are prepared here. Now the network splits: n3 and n4 reach only each other.",
      question: "n3 and n4 get no answer from the others. What does the protocol assume?",
      answers: ["The others have crashed, and no node has committed", "The network is split"],
      right: 0,
      because:
        "The original protocol assumes that the network never fails. Neither n3 nor n4 has received pre-commit, so the rules let them abort.",
    },
    {
      atMs: 700,
      text: "On the other side, n1 and n2 have had no answer of n3 and n4 either. n1 had all votes, and has committed.",
      question: "What is the state of the transaction in the end?",
      answers: [
        "Committed on n1 and n2, aborted on n3 and n4",
        "Committed everywhere after the repair",
      ],
      right: 0,
      because: "Each side has followed the rules.",
    },
  ],
  endMs: 1_064,
  conclusion:
    "Without a majority rule, a protocol that never blocks can split. With quorums, three-phase commit is safe, but nodes that reach no quorum are blocked.",
};

export const LESSONS: readonly Lesson[] = [blocking, splitting];
