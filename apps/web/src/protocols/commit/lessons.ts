/** Lessons about atomic commitment. In each run n1 coordinates one transaction among n2, n3 and n4. */

import type { Lesson } from "../lesson.ts";

const TRANSACTION = "nodes=4,seed=1,scenario=manual,do=10.ask.n1.13";

const committing: Lesson = {
  name: "two-phase-commits",
  title: "How two-phase commit works",
  source: "Mohan, Lindsay & Obermarck, Transaction Management in R*, 1986",
  run: `two-phase@1,${TRANSACTION}`,
  steps: [
    {
      atMs: 27,
      text: "A transaction has changed data on n2, n3 and n4. Its coordinator, n1, asks them to prepare.",
      question: "What does a participant do before it votes yes?",
      answers: [
        "It commits",
        "It asks the others how they vote",
        "It forces its changes and its vote to disk",
      ],
      right: 2,
      because:
        "A yes promises that it can commit or abort, whatever the coordinator decides, and even after a crash.",
    },
    {
      atMs: 48,
      text: "All three are prepared, and in doubt: they keep their locks until the outcome arrives.",
      question: "At which moment is the transaction committed?",
      answers: [
        "When the commit record of n1 is on disk",
        "When the last yes is sent",
        "When all participants have acknowledged it",
      ],
      right: 0,
      because:
        "Until then, a crash of n1 aborts it. Therefore n1 forces the record before it sends commit.",
    },
    {
      atMs: 90,
      text: "Each participant forces its own commit record, and acknowledges.",
      question: "What does the coordinator need the acks for?",
      answers: ["To answer the client", "To forget the transaction"],
      right: 1,
      because:
        "After the last ack no participant will inquire. The end record need not be forced: without it, n1 only sends commit again.",
    },
  ],
  endMs: 130,
  conclusion:
    "A commit takes two round trips. Each participant forces two writes, and the coordinator one, which is the decision.",
};

const blocking: Lesson = {
  name: "two-phase-blocks",
  title: "Why two-phase commit blocks",
  source: "Bernstein, Hadzilacos & Goodman, §7.4",
  run: `two-phase@1,${TRANSACTION}~45.crash.n1~1100.start.n1`,
  steps: [
    {
      atMs: 45,
      text: "n2, n3 and n4 have voted yes, and the coordinator crashes.",
      question: "May the participants end the transaction among themselves?",
      answers: [
        "Yes, by a commit: all have voted yes",
        "No, neither is safe",
        "Yes, by an abort: none has committed",
      ],
      right: 1,
      because:
        "n1 may have committed and answered its client. It may also have aborted, because a vote was late. Both look the same to them.",
    },
    {
      atMs: 1_090,
      text: "The participants are blocked. They inquire again and again, and keep their locks. Now n1 restarts.",
      question: "The log of n1 has no record of the transaction. What does it answer?",
      answers: ["Commit", "Abort", "It asks for the votes again"],
      right: 1,
      because:
        "It forces a commit to disk before it sends it. So without a record no node has committed: this is presumed abort.",
    },
  ],
  endMs: 1_400,
  conclusion:
    "Two-phase commit is safe, but blocks while the coordinator is down. Therefore the coordinator should be a replicated group.",
};

const terminating: Lesson = {
  name: "three-phase-terminates",
  title: "How three-phase commit avoids blocking",
  source: "Skeen, Nonblocking Commit Protocols, 1981",
  run: `three-phase@1,quorum=0,${TRANSACTION}~90.crash.n1`,
  steps: [
    {
      atMs: 48,
      text: "The first phase is that of two-phase commit. All three participants vote yes.",
      question: "What does the coordinator send next?",
      answers: ["Pre-commit", "Commit", "Prepare, once more"],
      right: 0,
      because:
        "So no node commits as long as a running participant is only prepared. That is the purpose of the additional phase.",
    },
    {
      atMs: 90,
      text: "All participants are pre-committed, and the coordinator crashes.",
      question: "What do the participants do after a timeout?",
      answers: [
        "They wait until n1 has restarted",
        "Each aborts",
        "One takes its place, and collects the states",
      ],
      right: 2,
      because: "This is the termination protocol. Their timeouts differ, so n2 begins.",
    },
    {
      atMs: 514,
      text: "n3 and n4 answer that they are pre-committed, like n2.",
      question: "What does n2 decide?",
      answers: ["Commit", "Abort", "Nothing without n1"],
      right: 0,
      because:
        "After a pre-commit, n1 cannot have aborted. If all were only prepared, it could not have committed, and n2 would abort.",
    },
  ],
  endMs: 570,
  conclusion:
    "The states of the running participants always allow a decision. This relies on a node that does not answer having crashed.",
};

const splitting: Lesson = {
  name: "three-phase-splits",
  title: "Why three-phase commit splits",
  source: "Bernstein, Hadzilacos & Goodman, §7.5",
  run: `three-phase@1,quorum=0,${TRANSACTION}~39.partition.both.n4`,
  steps: [
    {
      atMs: 100,
      text: "The network has cut off n4 right after its yes. It is prepared, while n2 and n3 are pre-committed.",
      question: "n1 gets no answer from n4. What does the original protocol assume?",
      answers: ["n4 has crashed, so n1 may commit", "The network is split, so n1 must wait"],
      right: 0,
      because:
        "It assumes a network that never fails. A crashed participant asks for the outcome when it restarts.",
    },
    {
      atMs: 1_000,
      text: "n1, n2 and n3 have committed. n4 runs the termination protocol, and gets no answer.",
      question: "What does n4 decide?",
      answers: ["Commit", "Abort", "Nothing"],
      right: 1,
      because:
        "It takes the others for crashed. No running participant seems to be pre-committed, so no node should have committed.",
    },
  ],
  endMs: 1_175,
  conclusion:
    "Each side has followed the rules, and the decision is split. No commit protocol is both safe and free of blocking in a partition.",
};

const quorums: Lesson = {
  name: "three-phase-quorums",
  title: "Three-phase commit with quorums",
  source: "Skeen, A Quorum-Based Commit Protocol, 1982",
  run: `three-phase@1,${TRANSACTION}~39.partition.both.n4~2000.heal`,
  steps: [
    {
      atMs: 98,
      text: "The same partition, but now a decision needs a quorum: two of the three participants. n2 and n3 are pre-committed.",
      question: "May n1 commit without n4?",
      answers: ["Yes, two are a quorum", "No, all must be pre-committed"],
      right: 0,
      because:
        "An abort needs two pre-aborted participants, and a pre-committed one never becomes pre-aborted.",
    },
    {
      atMs: 1_000,
      text: "n4 runs the termination protocol, and gets no answer.",
      question: "What does n4 decide?",
      answers: ["Commit", "Abort", "Nothing"],
      right: 2,
      because:
        "Alone it is no quorum. It is blocked until the network is repaired, and then receives the commit.",
    },
  ],
  endMs: 2_135,
  conclusion:
    "With quorums the decision never splits, but a side without a quorum blocks. This is the default of the library.",
};

export const LESSONS: readonly Lesson[] = [committing, blocking, terminating, splitting, quorums];
