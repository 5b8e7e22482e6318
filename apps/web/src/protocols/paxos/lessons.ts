/** Lessons about Multi-Paxos. */

import type { Lesson } from "../lesson.ts";

const phases: Lesson = {
  name: "paxos-phases",
  title: "Two phases",
  source: "Paxos Made Simple, §2.2 and §3",
  run: "paxos@1,seed=2,scenario=manual,do=301.ask.n1.5~421.crash.n3~431.ask.n1.6",
  steps: [
    {
      atMs: 178,
      text: "In this picture, each row is an acceptor and each slot is one decision. n1 wants to propose values, so it has picked ballot 1.n1 and is sending “prepare” to the acceptors.",
      question: "What does an acceptor promise?",
      answers: [
        "To reject every proposal that has a lower ballot",
        "To accept only n1's proposals from now on",
        "To stay up until a value is chosen",
      ],
      right: 0,
      because:
        "It remains free to promise a higher ballot later. It saves its promise to disk, and reports the values that it has accepted, of which there are none yet.",
    },
    {
      atMs: 303,
      text: "All three have promised, so phase 1 is over. A client writes the value k0=5, and n1 begins phase 2 by asking the acceptors to accept it for slot 1.",
      question: "When is the value chosen?",
      answers: [
        "When n1 has accepted it",
        "When all acceptors have accepted it, in any ballots",
        "When a majority has accepted it in one ballot",
      ],
      right: 2,
      because:
        "Any two majorities share an acceptor, so from then on, every new proposer will hear of this value. n1 counts the answers, and tells the others.",
    },
    {
      atMs: 431,
      text: "The value for slot 1 is chosen. n3 has crashed, and a client writes a second value, k0=6.",
      question: "Does n1 have to collect new promises for slot 2?",
      answers: [
        "Yes, each slot is a separate decision",
        "No, the promises that it has cover all slots",
        "Yes, because an acceptor has crashed",
      ],
      right: 1,
      because: "n1 can go straight to “accept”, and n1 and n2 are still a majority.",
    },
  ],
  endMs: 560,
  conclusion:
    "Multi-Paxos runs phase 1 once for each leader, and phase 2 once for each value. So a value normally takes a single round trip to a majority.",
};

const value: Lesson = {
  name: "paxos-value",
  title: "A value outlives its proposer",
  source: "Paxos Made Simple, §2.2",
  run: "paxos@1,seed=2,scenario=manual,do=301.sever.n1.n2~301.sever.n2.n1~306.ask.n1.5~323.crash.n1",
  steps: [
    {
      atMs: 321,
      text: "The proposer n1 cannot reach n2, and its proposal, k0=5, is about to reach n3. Now n1 crashes, so the others cannot tell whether that value was chosen.",
      question: "May the next proposer put a different value into slot 1?",
      answers: [
        "Only if none of its promises reports a value",
        "Yes, because a crashed proposer's value no longer counts",
      ],
      right: 0,
      because:
        "Every promise reports what the acceptor has accepted. If a majority reports nothing, then nothing can have been chosen.",
    },
    {
      atMs: 1_083,
      text: "n3 is now preparing ballot 2.n3. It has accepted k0=5 in ballot 1.n1, while n2 has accepted nothing.",
      question: "What does n3 propose for slot 1?",
      answers: ["An empty value", "The next value from a client", "k0=5"],
      right: 2,
      because:
        "A proposer must take over the reported value with the highest ballot, because that value may already be chosen. It proposes the same value under its own ballot.",
    },
  ],
  endMs: 1_240,
  conclusion:
    "Any server may become the proposer, however little it knows. Phase 1 tells it about every value that may have been chosen.",
};

const duel: Lesson = {
  name: "paxos-duel",
  title: "Duelling proposers",
  source: "Paxos Made Simple, §2.4",
  run: "paxos@1,seed=1,scenario=manual,do=1.sever.n1.n3~1.sever.n3.n1~1.jump.n1.200~77.clog.n1.200~95.ask.n1.3~186.clog.n3.200~198.ask.n3.4~300.jump.n1.1000~371.clog.n1.200~409.jump.n3.1000~610.heal",
  steps: [
    {
      atMs: 215,
      text: "n1 and n3 cannot reach each other, and both are proposing a value for slot 1. n2 first promised n1's ballot, 1.n1, and then n3's higher ballot, 2.n3.",
      question: "What does n2 do when n1's proposal, k1=3, arrives?",
      answers: ["It accepts it, because n1 asked first", "It rejects it, because of its later promise"],
      right: 1,
      because:
        "n2 has promised to reject everything below 2.n3. In this run, n1 reacts at once by preparing a still higher ballot.",
    },
    {
      atMs: 380,
      text: "n2 has now promised n1's new ballot, 3.n1. Meanwhile n3's proposal, k2=4 in ballot 2.n3, is still on its way.",
      question: "Will k2=4 be chosen when it arrives?",
      answers: ["Yes, n3 has completed phase 1", "No, n2 rejects it too"],
      right: 1,
      because: "Now it is n3 that has been overtaken, and it responds with ballot 4.n3.",
    },
    {
      atMs: 490,
      text: "Four ballots have collected their promises, and still no value is chosen.",
      question: "What ends such a duel?",
      answers: [
        "One proposer waits until the other is done",
        "They reach the highest possible ballot",
        "The acceptors pick one of the values by themselves",
      ],
      right: 0,
      because:
        "This time n1 waits for a random timeout, which gives n3 the time to get k2=4 chosen. When the link is repaired, n1 learns the result.",
    },
  ],
  endMs: 850,
  conclusion:
    "A duel can delay a decision for ever, but it can never get two values chosen. Random timeouts make it likely that one proposer is soon left alone.",
};

export const LESSONS: readonly Lesson[] = [phases, value, duel];
