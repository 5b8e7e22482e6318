/** Lessons about the replicated log. */

import type { Lesson } from "../lesson.ts";

export const commit: Lesson = {
  name: "commit",
  title: "A write",
  source: "Raft, §5.3",
  run: "raft@1,nodes=5,seed=3,scenario=manual,do=301.ask.n4.1",
  steps: [
    {
      atMs: 302,
      text: "n4 leads. A client has sent it a write. The leader has appended an entry to its log, and sends it to all followers.",
      question: "When does the client get its answer?",
      answers: [
        "At once, since the leader has appended it to its own log",
        "When a majority of the nodes has the entry on disk",
        "When all nodes have the entry on disk",
      ],
      right: 1,
      because:
        "From then on the entry is committed: it survives the loss of any two of the five nodes. Waiting for all would stop the cluster whenever one node is down.",
    },
    {
      atMs: 342,
      text: "The entry is committed at the leader, and the client has its answer. On the followers, the entry is only stored.",
      question: "How do the followers learn that it is committed?",
      answers: [
        "They ask each other which entries they have stored",
        "The leader's next message has its commit index",
        "They assume it after some time",
      ],
      right: 1,
      because: "Every append and heartbeat contains this index, so no other message is necessary.",
    },
  ],
  endMs: 430,
  conclusion: "A write takes one round trip to a majority, and one write on each disk.",
};

export const slowDisks: Lesson = {
  name: "slow-disks",
  title: "Slow disks",
  source: "Ongaro's dissertation, §10.2.1",
  run: "raft@1,nodes=5,seed=3,scenario=manual,do=301.stall.n4~302.ask.n4.1~361.stall.n1~361.stall.n2~362.ask.n4.2~441.release.n1",
  steps: [
    {
      atMs: 303,
      text: "The disk of the leader n4 is stalled: nothing that it writes becomes durable. A client writes a value.",
      question: "Can the value be committed?",
      answers: [
        "Yes, if three followers have it on disk",
        "No, the leader must have it on disk first",
      ],
      right: 0,
      because:
        "The leader writes to its disk while the entry travels. Any majority of disks is sufficient.",
    },
    {
      atMs: 363,
      text: "The first value is committed. Now the disks of n1 and n2 are stalled too, and the client writes a second value. All five nodes receive it.",
      question: "Is the second value committed?",
      answers: [
        "Yes: all nodes run and have the entry in memory",
        "No: only two disks work, and a majority is three",
      ],
      right: 1,
      because:
        "Entries in memory are lost if the nodes lose power, so they do not count. The followers with stalled disks do not acknowledge the entry.",
    },
    {
      atMs: 440,
      text: "The client is still waiting. Now the disk of n1 works again.",
      question: "What happens?",
      answers: [
        "The client has to send the value again",
        "n1 acknowledges the entry, which commits it",
      ],
      right: 1,
      because: "The entry is now on the disks of n1, n3 and n5.",
    },
  ],
  endMs: 500,
  conclusion:
    "A cluster is as fast as the fastest majority of its disks. One slow disk, even that of the leader, does not delay writes.",
};

export const cutOff: Lesson = {
  name: "cut-off-leader",
  title: "A leader that is cut off",
  source: "Raft, §5.3 and §6.2 of the dissertation",
  run: "raft@1,nodes=5,seed=11,scenario=manual,do=301.partition.both.n5.n1~321.ask.n5.2~1241.ask.n3.3~1342.heal",
  steps: [
    {
      atMs: 322,
      text: "n5 leads, but it can only reach n1. A client that does not know this writes a value at n5.",
      question: "What happens to this write?",
      answers: [
        "It is committed on n5 and n1",
        "n5 refuses it at once",
        "It is appended to two logs, but not committed",
      ],
      right: 2,
      because:
        "n5 sends the entry as always, and only n1 acknowledges it. Two of five nodes are no majority.",
    },
    {
      atMs: 700,
      text: "n2, n3 and n4 have received no heartbeat for a while. They are a majority.",
      question: "May they elect a leader although n5 still leads?",
      answers: [
        "Yes, and then two nodes lead different terms",
        "No, there must never be two leaders",
      ],
      right: 0,
      because:
        "Two leaders of different terms are harmless, since only one of them reaches a majority and can commit.",
    },
    {
      atMs: 1_300,
      text: "n3 leads term 2. It has committed its no-op at the same index, and another value after it. n5 has reached no majority for too long, and has stepped down. Its client got the answer that the outcome is unknown. Now the network is repaired.",
      question: "What happens to the entry in the logs of n5 and n1?",
      answers: [
        "It is replaced by the entries of n3",
        "It is appended again, after the entries of n3",
        "The clients must decide",
      ],
      right: 0,
      because:
        "A follower removes an entry that has another term than the leader's at the same index, and all after it. This never affects committed entries.",
    },
  ],
  endMs: 1_450,
  conclusion:
    "Only the side with a majority makes progress. What the other side has accepted in the meantime was never confirmed to a client, and disappears.",
};

export const staleRead: Lesson = {
  name: "stale-read",
  title: "Why reads need a majority too",
  source: "Raft, §8",
  run: "raft@1,nodes=5,leaseReads=0,bug=reads-without-heartbeats,seed=2,scenario=manual,do=301.partition.both.n1~1022.ask.n5.5~1068.ask.n1.8",
  steps: [
    {
      atMs: 1_000,
      text: "This cluster has a bug: a leader answers reads without asking the others. n1 leads term 1, but is cut off. The others have elected n5 in term 2. A client writes a value at n5.",
      question: "Does n1 step down?",
      answers: [
        "Not yet, since no message of the later term reaches it",
        "Yes, because there is a later term",
      ],
      right: 0,
      because:
        "n1 leads term 1 until its heartbeats have had no answer of a majority for an election timeout.",
    },
    {
      atMs: 1_066,
      text: "The write at n5 is committed, and its client has the answer. Now another client reads at n1.",
      question: "What does it get?",
      answers: ["The new value", "The old value", "An error"],
      right: 1,
      because:
        "n1 answers from its own log. The answer was correct some time ago, but a read must see every write that was answered before it.",
    },
  ],
  endMs: 1_068,
  conclusion:
    "Before a leader answers a read, it exchanges heartbeats with a majority. With a lease it may skip this for a limited time, if the clocks of all nodes run at nearly the same rate.",
};

export const figure8: Lesson = {
  name: "figure-8",
  title: "Figure 8: entries of earlier terms",
  source: "Raft, §5.4.2 and figure 8",
  run: "raft@1,nodes=5,appendBytes=1,inflightMessages=1,leaseReads=0,bug=commits-earlier-terms,seed=43,scenario=manual,do=221.partition.both.n1.n2~231.ask.n1.2~281.crash.n1~742.jump.n5.1000~790.partition.out.n5~845.crash.n5~845.heal~1286.start.n1~1290.jump.n1.1000~1607.crash.n1~1607.crash.n3~2068.start.n5~2068.start.n3~2072.jump.n5.1000",
  steps: [
    {
      atMs: 280,
      text: "n1 leads term 1, and reaches only n2. Its new entry k2=2 at index 2 is on these two nodes. Then n1 crashes.",
      question: "Is the entry committed?",
      answers: ["Yes, the leader has it", "No, it is on two of five nodes"],
      right: 1,
      because: "A new leader may keep it or replace it.",
    },
    {
      atMs: 844,
      text: "n5 was elected in term 2 by n3 and n4, which do not have the entry either. It has appended an entry of its own at index 2, which reaches no other node. Now it crashes, and n1 returns.",
      question:
        "n1 is elected again, in term 3, and sends the old entry k2=2 to the others. Now it is on a majority. Is it safe to call it committed?",
      answers: [
        "No: n5 could still win an election, and replace it",
        "Yes: it is on a majority, so no later leader can lack it",
      ],
      right: 0,
      because:
        "This cluster has a bug and commits the entry, because it only counts the nodes that have it. The real Raft counts only entries of the leader's own term.",
    },
    {
      atMs: 1_606,
      text: "With the bug, n1 has committed k2=2. Before its own entry of term 3 is on a majority, n1 and n3 crash. Then n5 and n3 return.",
      question: "Do n3 and n4 vote for n5?",
      answers: [
        "No, they have an entry that n5 lacks",
        "Yes: the last entry of n5 is of term 2, theirs is of term 1",
      ],
      right: 1,
      because: "The later term wins. So n5 leads, and will replace index 2 on all nodes.",
    },
  ],
  endMs: 2_270,
  conclusion:
    "A committed entry is lost. Therefore a leader commits entries of earlier terms only together with one of its own term. This is why each new leader begins with a no-op.",
};

export const noMajority: Lesson = {
  name: "no-majority",
  title: "Without a majority",
  source: "Raft, §8",
  run: "raft@1,nodes=5,seed=3,scenario=manual,do=301.crash.n1~301.crash.n2~301.crash.n3~331.ask.n4.1~1501.start.n1",
  steps: [
    {
      atMs: 332,
      text: "n4 leads. Three of five nodes have crashed, and a client writes k2=1 at n4.",
      question: "Two nodes are left. Why do they not just continue?",
      answers: [
        "Two nodes are too slow for the load of five",
        "They do continue",
        "They cannot tell a crashed node from one that is cut off",
      ],
      right: 2,
      because:
        "If the other three were running elsewhere, they could elect a leader and decide differently. So nothing is committed without three nodes.",
    },
    {
      atMs: 1_200,
      text: "The leader has had no answer of a majority for too long, and has stepped down. The client is told that the outcome of its write is unknown.",
      question: "Why does it not get an error that says that the write has failed?",
      answers: [
        "Only a leader may send an error, and there is none",
        "The entry is still in two logs, and may be committed later",
      ],
      right: 1,
      because: "Watch the entry. n1 restarts, so three nodes run again.",
    },
  ],
  endMs: 2_250,
  conclusion:
    "The new leader has the entry, and commits it. After an unknown outcome, a client must check, or repeat the write in a way that has an effect only once.",
};
