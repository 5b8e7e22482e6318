/** Lessons about what a leader may do on its own, and about a change of the voters. */

import type { Lesson } from "../lesson.ts";

export const leaseRead: Lesson = {
  name: "lease-read",
  title: "Reads under a lease",
  source: "Ongaro's dissertation, §6.4.1",
  run: "raft@1,nodes=3,seed=2,scenario=manual,do=301.partition.both.n1~331.ask.n1.8~901.ask.n1.11",
  steps: [
    {
      atMs: 330,
      text: "n1 leads term 1. The others have acknowledged its last heartbeat, which gives it a lease. Now n1 is cut off, and a client reads at n1.",
      question: "May n1 answer, although it can no longer ask the others?",
      answers: ["No, another node may lead already", "Yes, until its lease ends"],
      right: 1,
      because:
        "A follower that has acknowledged a heartbeat votes for no other node until an election timeout has passed. So there is no other leader yet, and n1 has every committed value.",
    },
    {
      atMs: 900,
      text: "n1 is still cut off, and still believes that it leads. Another client reads at n1.",
      question: "What does the client get?",
      answers: ["No value: the lease has ended", "The same value, from the log of n1"],
      right: 0,
      because:
        "No heartbeat of n1 was acknowledged for too long. It would have to ask the others, which elect another leader meanwhile.",
    },
  ],
  endMs: 1_300,
  conclusion:
    "A lease saves a round trip for each read. In exchange, all clocks must run at nearly the same rate: with a slow clock, a leader would answer after another one has committed new values.",
};

export const jointConsensus: Lesson = {
  name: "joint-consensus",
  title: "Other voters: joint consensus",
  source: "Raft, §6",
  run: "raft@1,nodes=5,voters=3,seed=2,scenario=manual,do=401.ask.n1.6~402.partition.both.n4.n5~501.ask.n1.10~801.heal",
  steps: [
    {
      atMs: 400,
      text: "n1, n2 and n3 are the voters. n4 and n5 only receive the log. Now a client asks the leader n1 to replace the voters by n3, n4 and n5.",
      question: "May each node switch to the new voters as soon as it receives this change?",
      answers: [
        "Yes: the log has the same order on all nodes, so all switch alike",
        "No: n1 and n2 could elect one leader, and n4 and n5 another",
      ],
      right: 1,
      because:
        "n1 and n2 are a majority of the old voters, n4 and n5 of the new ones. So the leader first appends a joint configuration, with which every decision needs a majority of both.",
    },
    {
      atMs: 540,
      text: "All nodes have the joint configuration, and then n4 and n5 were cut off. A client has written k1=10, which is on the disks of n1, n2 and n3.",
      question: "Is k1=10 committed?",
      answers: [
        "Yes: all three of the old voters have it on disk",
        "No: of the new voters, only n3 has it",
      ],
      right: 1,
      because: "n3 alone is no majority of n3, n4 and n5. The client has to wait.",
    },
    {
      atMs: 800,
      text: "Now the network is repaired, so both majorities can be reached.",
      question: "How does the change end?",
      answers: [
        "With a second entry, of the new voters only",
        "The joint configuration stays in force",
      ],
      right: 0,
      because:
        "Once the joint configuration is committed, the leader appends the new one. Then n1 and n2 no longer vote, and the new voters elect a leader.",
    },
  ],
  endMs: 1_100,
  conclusion:
    "At no time could two separate groups decide. Writes continue during the change. They only pause at its end if the leader was removed, until a new voter leads.",
};
