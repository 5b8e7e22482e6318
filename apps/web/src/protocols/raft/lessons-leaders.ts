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
      text: "A leader normally checks with a majority before it answers a read. But after a heartbeat, the followers will not vote for anyone else for a while, and that guarantee is called a lease. The leader, n1, has just been cut off, and a client reads from it.",
      question: "May n1 answer, although it cannot reach the others?",
      answers: ["No, another server may be the leader already", "Yes, until its lease ends"],
      right: 1,
      because:
        "While the lease lasts, nobody else can be elected. So no other server can have committed anything that n1 does not know about.",
    },
    {
      atMs: 900,
      text: "Some time has passed. n1 is still cut off, and still believes that it is the leader. Another client reads from it.",
      question: "What does the client get?",
      answers: ["No value, because the lease has ended", "The same value as before, from n1's log"],
      right: 0,
      because:
        "No follower has answered n1's heartbeats, so its lease was not renewed. It has to check with the others, and they are electing a new leader.",
    },
  ],
  endMs: 1_300,
  conclusion:
    "A lease saves a round trip on every read. The price is that clocks must run at nearly the same speed, because a leader with a slow clock would trust its lease for too long.",
};

export const jointConsensus: Lesson = {
  name: "joint-consensus",
  title: "Replacing servers safely",
  source: "Raft, §6",
  run: "raft@1,nodes=5,voters=3,seed=2,scenario=manual,do=401.ask.n1.6~402.partition.both.n4.n5~501.ask.n1.10~801.heal",
  steps: [
    {
      atMs: 400,
      text: "n1, n2 and n3 are the voters, while n4 and n5 only receive copies of the log. An administrator asks the leader, n1, to make n3, n4 and n5 the voters instead.",
      question: "May each server switch to the new voters as soon as it hears of the change?",
      answers: [
        "Yes, because the log has the same order on all servers",
        "No, the old voters and the new voters could each elect a leader of their own",
      ],
      right: 1,
      because:
        "n1 and n2 are a majority of the old voters, and n4 and n5 of the new. So the cluster first enters a joint configuration, in which every decision needs both majorities.",
    },
    {
      atMs: 540,
      text: "All servers are in the joint configuration, and then n4 and n5 were cut off. A client has written k1=10, and n1, n2 and n3 have saved it.",
      question: "Is k1=10 committed?",
      answers: [
        "Yes, all three of the old voters have it on disk",
        "No, because n3 is the only one of the new voters that has it",
      ],
      right: 1,
      because: "The write also needs two of n3, n4 and n5, so the client has to wait.",
    },
    {
      atMs: 800,
      text: "The network now recovers, so the leader can reach both majorities again.",
      question: "How does the change end?",
      answers: [
        "The leader adds a second entry, with only the new voters",
        "The joint configuration stays in force for ever",
      ],
      right: 0,
      because:
        "Once the joint configuration is committed, the leader adds an entry with just the new voters. n1 and n2 then stop voting, and the new voters elect a leader.",
    },
  ],
  endMs: 1_100,
  conclusion:
    "This method is called joint consensus. At no moment can two separate groups make decisions, and writes pause only briefly, if the leader itself is removed.",
};
