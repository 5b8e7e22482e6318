/** Lessons about gossip. */

import type { Lesson } from "../lesson.ts";

const spread: Lesson = {
  name: "gossip-spreads",
  title: "How news spreads",
  source: "Demers et al., Epidemic algorithms for replicated database maintenance, 1987",
  run: "gossip@1,nodes=1000,joined=1,seed=1,scenario=manual,do=1.ask.n500.2",
  steps: [
    {
      atMs: 100,
      text: "A thousand nodes, and no leader. A client has sent an event to n500. Each node that has it sends it to three random members, five times a second.",
      question: "How does the number of nodes with the event grow at first?",
      answers: ["By three nodes in each round", "By a factor in each round"],
      right: 1,
      because: "Each node that receives the event sends it on, so the number of senders grows too.",
    },
    {
      atMs: 600,
      text: "After 0.6 seconds, two thirds of the nodes have the event.",
      question: "At which rate do the last nodes receive it?",
      answers: ["Slower: most are repeats", "The same", "Faster: more nodes send it"],
      right: 0,
      because:
        "A sender does not know which nodes lack the event, so it mostly chooses one that has it. The curve becomes an S.",
    },
  ],
  endMs: 1_400,
  conclusion:
    "The number of rounds grows with the logarithm of the number of nodes. Each node sends the event a few times only, and the repeats make up for lost messages.",
};

const refutation: Lesson = {
  name: "false-suspicion",
  title: "A false suspicion",
  source: "Das, Gupta & Motivala, SWIM, 2002, section 4.2",
  run: "gossip@1,nodes=100,joined=1,seed=1,scenario=manual,do=1.pause.n45~2200.resume.n45",
  steps: [
    {
      atMs: 850,
      text: "One of a hundred nodes, n45, is paused, as by a long garbage collection. n93 has pinged it without an ack, and has asked three other members to ping it too.",
      question: "None of them gets an ack. What does n93 tell the cluster?",
      answers: ["n45 is dead", "n45 is suspect", "Nothing: each node has to find out by itself"],
      right: 1,
      because:
        "A slow member looks like a crashed one. A suspect stays a member, and has some seconds to object.",
    },
    {
      atMs: 2_150,
      text: "All others list n45 as suspect, with incarnation 1. Now n45 continues, and receives the suspicion.",
      question: "Which message overrides the suspicion?",
      answers: ["Alive, with incarnation 1", "Alive, with incarnation 2", "An ack to n93"],
      right: 1,
      because:
        "A message with incarnation 1 might be older than the suspicion. Only n45 raises its incarnation, so incarnation 2 proves that it ran afterwards.",
    },
  ],
  endMs: 3_400,
  conclusion:
    "The refutation spreads as the suspicion did. Incarnations order all news of a member without a clock, so a late copy of the suspicion has no effect.",
};

const falseDeath: Lesson = {
  name: "false-death",
  title: "A live node is declared dead",
  source: "Dadgar, Phillips & Currey, Lifeguard, 2017",
  run: "gossip@1,nodes=100,joined=1,seed=1,scenario=manual,do=1.pause.n45~11000.resume.n45",
  steps: [
    {
      atMs: 3_000,
      text: "n45 is paused. Several members have got no ack from it, which has shortened the timeout of the suspicion to eight seconds.",
      question: "The pause lasts for eleven seconds. What do the others do?",
      answers: ["They wait, since n45 has not crashed", "They declare n45 dead"],
      right: 1,
      because:
        "No message tells a pause from a crash. Every timeout is too short for some pause, and a longer one delays the detection of real crashes.",
    },
    {
      atMs: 10_900,
      text: "All others list n45 as dead, and their applications have been told that it failed. Now n45 continues, with all of its state.",
      question: "How does it become a member again?",
      answers: ["With a higher incarnation", "Only under a new name"],
      right: 0,
      because:
        "In the SWIM paper a death is final. This implementation follows memberlist, in which a higher incarnation overrides it too.",
    },
  ],
  endMs: 12_500,
  conclusion:
    "A member list can be wrong, so it must not decide which node holds a lock or owns data. That takes consensus, and a fencing token.",
};

export const LESSONS: readonly Lesson[] = [spread, refutation, falseDeath];
