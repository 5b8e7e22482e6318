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
      text: "Each dot is one of a thousand servers. A client has given n500 a piece of news, called an event. Five times a second, every server that has it tells three others at random.",
      question: "At first, how does the number of servers that know grow?",
      answers: ["It grows by three in each round", "It multiplies in each round"],
      right: 1,
      because: "Everyone who hears the news starts to pass it on, so the number of senders keeps growing too.",
    },
    {
      atMs: 600,
      text: "After 0.6 seconds, two thirds of the servers have the news.",
      question: "How quickly does it reach the last ones?",
      answers: [
        "More slowly, as most messages are repeats",
        "At the same rate",
        "Faster, because more servers send it",
      ],
      right: 0,
      because:
        "A sender does not know who still lacks the news, so most messages now go to servers that have it. That gives the curve its S shape.",
    },
  ],
  endMs: 1_400,
  conclusion:
    "Ten times as many servers need only a few more rounds. Each server sends the news just a few times, and the repeats make up for lost messages.",
};

const refutation: Lesson = {
  name: "false-suspicion",
  title: "A false suspicion",
  source: "Das, Gupta & Motivala, SWIM, 2002, section 4.2",
  run: "gossip@1,nodes=100,joined=1,seed=1,scenario=manual,do=1.pause.n45~2200.resume.n45",
  steps: [
    {
      atMs: 850,
      text: "One of a hundred servers, n45, has frozen. n93 has pinged it and got no ack, so it has asked three other servers to try.",
      question: "They get no ack either. What does n93 tell the cluster?",
      answers: ["n45 is dead", "n45 is suspect", "Nothing, each server has to find out by itself"],
      right: 1,
      because:
        "A slow server looks just like a crashed one. So a suspect stays on the member list, and has a few seconds to object.",
    },
    {
      atMs: 2_150,
      text: "Everyone now lists n45 as suspect, with incarnation 1. Then n45 wakes up and hears about it.",
      question: "Which message clears its name?",
      answers: ["Alive, with incarnation 1", "Alive, with incarnation 2", "An ack to n93"],
      right: 1,
      because:
        "A message with incarnation 1 could be older than the suspicion. Only n45 can raise its incarnation, so a 2 proves that it was running afterwards.",
    },
  ],
  endMs: 3_400,
  conclusion:
    "The denial spreads just as the suspicion did. Incarnations put all news about a server in order without any clock, so a late copy of the suspicion does no harm.",
};

const falseDeath: Lesson = {
  name: "false-death",
  title: "A running server is declared dead",
  source: "Dadgar, Phillips & Currey, Lifeguard, 2017",
  run: "gossip@1,nodes=100,joined=1,seed=1,scenario=manual,do=1.pause.n45~11000.resume.n45",
  steps: [
    {
      atMs: 3_000,
      text: "n45 has frozen. Several servers suspect it independently, which shortens the time that it has to object to eight seconds.",
      question: "The freeze lasts eleven seconds. What do the others do?",
      answers: ["They wait, because n45 has not crashed", "They declare n45 dead"],
      right: 1,
      because:
        "Nobody can tell a freeze from a crash. Any timeout is too short for some freeze, and a longer one would delay noticing real crashes.",
    },
    {
      atMs: 10_900,
      text: "Everyone lists n45 as dead, and has told the application so. Now n45 wakes up, with all of its data intact.",
      question: "How does it get back on the member list?",
      answers: ["It announces itself with a higher incarnation", "It has to join under a new name"],
      right: 0,
      because:
        "In the SWIM paper, death is final. Quorate follows HashiCorp's memberlist instead, where a higher incarnation overrides that too.",
    },
  ],
  endMs: 12_500,
  conclusion:
    "A member list can be wrong, so never use it to decide who holds a lock or owns some data. That takes a consensus protocol such as Raft.",
};

export const LESSONS: readonly Lesson[] = [spread, refutation, falseDeath];
