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
      text: "Time runs downwards in this picture. A transaction has changed data on n2, n3 and n4, and the coordinator, n1, is asking them to prepare.",
      question: "What does a participant do before it votes yes?",
      answers: [
        "It commits",
        "It asks the other participants how they will vote",
        "It saves its changes and its vote to disk",
      ],
      right: 2,
      because:
        "A yes is a promise to follow the coordinator's decision either way. The participant must be able to keep that promise even after a crash.",
    },
    {
      atMs: 48,
      text: "All three have voted yes. They are now “in doubt”, which means that they keep their locks until they hear the decision.",
      question: "At which moment is the transaction committed?",
      answers: [
        "When n1 has saved its decision to disk",
        "When the last yes is sent",
        "When all participants have acknowledged it",
      ],
      right: 0,
      because:
        "If n1 crashed before that, the transaction would abort. So n1 waits for its disk before it tells anyone to commit.",
    },
    {
      atMs: 90,
      text: "Each participant saves the commit to its own disk, and then sends an acknowledgement, or ack.",
      question: "Why does the coordinator need the acks?",
      answers: ["To give the client its answer", "To know when it can forget the transaction"],
      right: 1,
      because:
        "After the last ack, no participant will ever ask about this transaction again, so n1 can stop keeping track of it.",
    },
  ],
  endMs: 130,
  conclusion:
    "A commit takes two round trips. Each participant waits for its disk twice, and the coordinator once, when it saves the decision.",
};

const blocking: Lesson = {
  name: "two-phase-blocks",
  title: "Why two-phase commit blocks",
  source: "Bernstein, Hadzilacos & Goodman, §7.4",
  run: `two-phase@1,${TRANSACTION}~45.crash.n1~1100.start.n1`,
  steps: [
    {
      atMs: 45,
      text: "n2, n3 and n4 have all voted yes, and then the coordinator crashes.",
      question: "May the participants finish the transaction among themselves?",
      answers: [
        "Yes, they commit, because all voted yes",
        "No, neither choice is safe",
        "Yes, they abort, because nobody has committed",
      ],
      right: 1,
      because:
        "n1 may have committed and told its client, or it may have aborted because a vote was late. To the participants, both cases look the same.",
    },
    {
      atMs: 1_090,
      text: "The participants are blocked. They keep their locks, and ask for the decision again and again. Now n1 restarts.",
      question: "n1 finds nothing about the transaction on its disk. What does it answer?",
      answers: ["Commit", "Abort", "It asks for the votes again"],
      right: 1,
      because:
        "n1 always saves a commit before it announces it. So if there is no record, nobody can have committed. This rule is called presumed abort.",
    },
  ],
  endMs: 1_400,
  conclusion:
    "Two-phase commit never leaves a transaction half done, but it blocks while the coordinator is down. That is why the coordinator should be a replicated group of servers.",
};

const terminating: Lesson = {
  name: "three-phase-terminates",
  title: "How three-phase commit avoids blocking",
  source: "Skeen, Nonblocking Commit Protocols, 1981",
  run: `three-phase@1,quorum=0,${TRANSACTION}~90.crash.n1`,
  steps: [
    {
      atMs: 48,
      text: "Time runs downwards in this picture. The coordinator, n1, has asked three participants to prepare, and all of them vote yes.",
      question: "What does the coordinator send next?",
      answers: ["Pre-commit", "Commit", "Prepare, once more"],
      right: 0,
      because:
        "The extra phase makes sure that nobody commits until every running participant knows that all votes were yes.",
    },
    {
      atMs: 90,
      text: "All participants have received the pre-commit, and then the coordinator crashes.",
      question: "What do the participants do after a timeout?",
      answers: ["They wait until n1 has restarted", "Each of them aborts", "One takes over, and asks the others"],
      right: 2,
      because:
        "This is called the termination protocol. Each participant has a different timeout, and n2's runs out first.",
    },
    {
      atMs: 514,
      text: "n3 and n4 answer that they are pre-committed, and so is n2.",
      question: "What does n2 decide?",
      answers: ["Commit", "Abort", "Nothing without n1"],
      right: 0,
      because:
        "After sending a pre-commit, n1 cannot have aborted. If nobody had been pre-committed, n1 could not have committed, and n2 would abort.",
    },
  ],
  endMs: 570,
  conclusion:
    "The running participants can always work out a safe decision, but only if a server that does not answer has really crashed.",
};

const splitting: Lesson = {
  name: "three-phase-splits",
  title: "When three-phase commit goes wrong",
  source: "Bernstein, Hadzilacos & Goodman, §7.5",
  run: `three-phase@1,quorum=0,${TRANSACTION}~39.partition.both.n4`,
  steps: [
    {
      atMs: 100,
      text: "The network cut n4 off just after it voted yes. So n4 is only prepared, while n2 and n3 are pre-committed.",
      question: "n1 gets no answer from n4. What does the original protocol assume?",
      answers: ["n4 has crashed, so n1 may commit", "The network is split, so n1 must wait"],
      right: 0,
      because:
        "The original protocol assumes that the network never fails. A participant that has crashed will ask for the decision when it restarts.",
    },
    {
      atMs: 2_000,
      text: "n1, n2 and n3 have committed. n4 times out, asks the others how far they got, and hears nothing.",
      question: "What does n4 decide?",
      answers: ["Commit", "Abort", "Nothing"],
      right: 1,
      because:
        "n4 assumes that all the others have crashed. It knows of nobody who is pre-committed, so it concludes that nobody can have committed.",
    },
  ],
  endMs: 2_175,
  conclusion:
    "Both sides followed the rules, and yet they disagree. When the network can split, no commit protocol is both safe and free from blocking.",
};

const quorums: Lesson = {
  name: "three-phase-quorums",
  title: "Three-phase commit with quorums",
  source: "Skeen, A Quorum-Based Commit Protocol, 1982",
  run: `three-phase@1,${TRANSACTION}~39.partition.both.n4~3000.heal`,
  steps: [
    {
      atMs: 98,
      text: "n4 is cut off again, but this time a decision needs a quorum, which is two of the three participants. n2 and n3 are pre-committed.",
      question: "May n1 commit without n4?",
      answers: ["Yes, two are a quorum", "No, all must be pre-committed"],
      right: 0,
      because: "An abort would need two participants as well, and neither n2 nor n3 will agree to one now.",
    },
    {
      atMs: 2_000,
      text: "n4 times out, asks the others how far they got, and hears nothing.",
      question: "What does n4 decide?",
      answers: ["Commit", "Abort", "Nothing"],
      right: 2,
      because:
        "One participant is not a quorum. So n4 is blocked until the network recovers, and then it learns of the commit.",
    },
  ],
  endMs: 3_135,
  conclusion:
    "With quorums, the servers never disagree, but a side without a quorum has to wait. Quorate uses this variant by default.",
};

export const LESSONS: readonly Lesson[] = [committing, blocking, terminating, splitting, quorums];
