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
      text: "n4 is the leader. A client has sent it the write k2=1, which sets the key k2 to 1. The leader has added it to its log, and is sending it to the followers.",
      question: "When does the client get its confirmation?",
      answers: [
        "At once, because the write is in the leader's own log",
        "When a majority has the write on disk",
        "When all servers have the write on disk",
      ],
      right: 1,
      because:
        "From then on, the write is committed, and it survives the loss of any two of the five servers. Waiting for all five would stop the cluster whenever one is down.",
    },
    {
      atMs: 342,
      text: "The leader knows that the write is committed, and has told the client. The followers have stored it, but do not know that it is final.",
      question: "How do the followers learn that it is committed?",
      answers: [
        "They ask each other which entries they have stored",
        "They read it in the leader's next message",
        "They assume it after some time",
      ],
      right: 1,
      because: "Every message from the leader says how far the log is committed, so no extra message is needed.",
    },
  ],
  endMs: 430,
  conclusion: "A write takes one round trip from the leader to a majority, and one disk write on each server.",
};

export const slowDisks: Lesson = {
  name: "slow-disks",
  title: "Slow disks",
  source: "Ongaro's dissertation, §10.2.1",
  run: "raft@1,nodes=5,seed=3,scenario=manual,do=301.stall.n4~302.ask.n4.1~361.stall.n1~361.stall.n2~362.ask.n4.2~441.release.n1",
  steps: [
    {
      atMs: 303,
      text: "The leader's disk has stalled, so n4 cannot save anything. A client sends it a write.",
      question: "Can the write be committed?",
      answers: ["Yes, if three followers have it on disk", "No, the leader must have it on disk first"],
      right: 0,
      because:
        "The leader sends an entry without waiting for its own disk, and any three of the five disks are enough.",
    },
    {
      atMs: 363,
      text: "That write was committed. Now n1's and n2's disks stall too. The client sends a second write, and all five servers receive it.",
      question: "Is the second write committed?",
      answers: ["Yes, all servers have it in memory", "No, only two disks work, and a majority is three"],
      right: 1,
      because:
        "A power cut would wipe out what is only in memory. So a follower confirms an entry only after its disk has saved it.",
    },
    {
      atMs: 440,
      text: "The client is still waiting when n1's disk starts working again.",
      question: "What happens?",
      answers: ["The client has to send the write again", "n1 saves the entry and confirms it, which commits it"],
      right: 1,
      because: "The entry is now on three disks: those of n1, n3 and n5.",
    },
  ],
  endMs: 500,
  conclusion:
    "A cluster is as fast as the fastest majority of its disks. One slow disk does not delay writes, even if it is the leader's.",
};

export const cutOff: Lesson = {
  name: "cut-off-leader",
  title: "A leader that is cut off",
  source: "Raft, §5.3 and §6.2 of the dissertation",
  run: "raft@1,nodes=5,seed=11,scenario=manual,do=301.partition.both.n5.n1~321.ask.n5.2~1241.ask.n3.3~1342.heal",
  steps: [
    {
      atMs: 322,
      text: "The network has split, and the leader, n5, can reach only n1. A client that knows nothing of this sends a write to n5.",
      question: "What happens to this write?",
      answers: ["It is committed on n5 and n1", "n5 refuses it at once", "It enters two logs, but is not committed"],
      right: 2,
      because: "n5 sends the entry as usual, but only n1 confirms it, and two of five servers are not a majority.",
    },
    {
      atMs: 700,
      text: "On the other side of the split, n2, n3 and n4 have had no heartbeat for a while. Together they are a majority.",
      question: "May they elect a leader while n5 still thinks that it leads?",
      answers: ["Yes, then two servers lead different terms", "No, there must never be two leaders at once"],
      right: 0,
      because:
        "Two leaders in different terms do no harm, because only one of them can reach a majority and commit anything.",
    },
    {
      atMs: 1_300,
      text: "n3 leads term 2, and has committed entries of its own. n5 has stepped down, and has told its client that the outcome is unknown. Now the network recovers.",
      question: "What happens to the uncommitted write in n5's and n1's logs?",
      answers: ["It is replaced by n3's entries", "It is added again, after n3's entries", "The clients must decide"],
      right: 0,
      because:
        "Where a follower's log differs from the leader's, the follower deletes its own entries. This never affects a committed entry, because every leader has those.",
    },
  ],
  endMs: 1_450,
  conclusion:
    "When the network splits, only the side with a majority makes progress. Writes on the other side are never confirmed, and may disappear.",
};

export const staleRead: Lesson = {
  name: "stale-read",
  title: "Why reads need a majority too",
  source: "Raft, §8",
  run: "raft@1,nodes=5,leaseReads=0,bug=reads-without-heartbeats,seed=2,scenario=manual,do=301.partition.both.n1~1022.ask.n5.5~1068.ask.n1.8",
  steps: [
    {
      atMs: 1_000,
      text: "We have planted a bug here: a leader answers reads without checking with the others. n1 leads term 1, but is cut off. The others have elected n5 for term 2, and a client writes to n5.",
      question: "Does n1 stop acting as the leader?",
      answers: ["Not yet, because it has not heard of term 2", "Yes, as soon as a later term exists anywhere"],
      right: 0,
      because:
        "n1 cannot know about the election. It steps down only after its heartbeats have gone unanswered for a whole election timeout.",
    },
    {
      atMs: 1_066,
      text: "n5 has committed the write and confirmed it. Now another client reads from n1.",
      question: "What does that client get?",
      answers: ["The new value", "The old value", "An error"],
      right: 1,
      because:
        "n1 answers from its own outdated log. That is wrong, because a read must see every write that was confirmed before the read began.",
    },
  ],
  endMs: 1_068,
  conclusion:
    "A leader must exchange heartbeats with a majority before it answers a read, to be sure that it still leads. The next quiz shows how a lease can save that round trip.",
};

export const figure8: Lesson = {
  name: "figure-8",
  title: "When a majority is not enough",
  source: "Raft, §5.4.2 and figure 8",
  run: "raft@1,nodes=5,appendBytes=1,inflightMessages=1,leaseReads=0,bug=commits-earlier-terms,seed=43,scenario=manual,do=221.partition.both.n1.n2~231.ask.n1.2~281.crash.n1~742.jump.n5.1000~790.partition.out.n5~845.crash.n5~845.heal~1286.start.n1~1290.jump.n1.1000~1607.crash.n1~1607.crash.n3~2068.start.n5~2068.start.n3~2072.jump.n5.1000",
  steps: [
    {
      atMs: 280,
      text: "n1 leads term 1, but can reach only n2. Its new write, k2=2, is entry 2 in these two logs. Then n1 crashes.",
      question: "Is the entry committed?",
      answers: ["Yes, the leader has it", "No, only two of five have it"],
      right: 1,
      because: "Because it is not committed, a new leader is free to keep it or to replace it.",
    },
    {
      atMs: 844,
      text: "n3 and n4 have elected n5 for term 2. It has put its own entry 2, an empty no-op, in its log, but has sent it to nobody. Now n5 crashes, and n1 returns.",
      question: "n1 wins term 3, and copies the old k2=2 to a majority. Is it safe to call that write committed?",
      answers: ["No, n5 could still win an election and replace it", "Yes, because no later leader can lack it now"],
      right: 0,
      because:
        "We have planted a bug here, so n1 just counts the copies and commits the write. Real Raft counts copies only for entries from the leader's own term.",
    },
    {
      atMs: 1_606,
      text: "Because of the bug, n1 has committed k2=2. Before its own entry from term 3 reaches a majority, n1 and n3 crash. Then n5 and n3 return.",
      question: "Do n3 and n4 vote for n5?",
      answers: ["No, they have an entry that n5 lacks", "Yes, because n5's last entry has a later term"],
      right: 1,
      because:
        "n5's last entry is from term 2 and theirs is from term 1, so n5's log counts as newer. n5 wins, and will overwrite entry 2 everywhere.",
    },
  ],
  endMs: 2_270,
  conclusion:
    "A committed write was lost. To prevent this, a leader commits older entries only together with one from its own term, and that is why each new leader starts with a no-op.",
};

export const noMajority: Lesson = {
  name: "no-majority",
  title: "Without a majority",
  source: "Raft, §8",
  run: "raft@1,nodes=5,seed=3,scenario=manual,do=301.crash.n1~301.crash.n2~301.crash.n3~331.ask.n4.1~1501.start.n1",
  steps: [
    {
      atMs: 332,
      text: "Three of the five servers have crashed. n4 is still the leader, and a client sends it the write k2=1.",
      question: "Why do the two remaining servers not simply carry on?",
      answers: [
        "Two servers are too slow to handle the load of five",
        "They do carry on",
        "They cannot tell a crash from a network split",
      ],
      right: 2,
      because:
        "For all they know, the other three are running, and have elected a leader of their own. So nothing is committed without three servers.",
    },
    {
      atMs: 1_200,
      text: "The leader has not heard from a majority for too long, and has stepped down. It tells the client that the outcome of the write is unknown.",
      question: "Why does it not say that the write has failed?",
      answers: [
        "Only a leader may report a failure, and there is none",
        "The write is in two logs, and may still be committed",
      ],
      right: 1,
      because: "n1 is about to restart, so there will be a majority again. Watch what happens to the entry.",
    },
  ],
  endMs: 2_250,
  conclusion:
    "The new leader had the entry, and committed it. After an unknown outcome, a client has to check, or retry in a way that is safe to repeat.",
};
