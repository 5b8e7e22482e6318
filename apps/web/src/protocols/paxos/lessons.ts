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
      text: "n1 has picked ballot 1.n1, and sends “prepare” to the acceptors. This is phase 1.",
      question: "What does an acceptor promise?",
      answers: [
        "To accept no proposal of a lower ballot",
        "To accept only proposals of n1 from now on",
        "To stay up until a value is chosen",
      ],
      right: 0,
      because:
        "It may still promise a higher ballot. It writes the promise to its disk, and answers with the values that it has accepted: none so far.",
    },
    {
      atMs: 303,
      text: "All three have promised. Now a client writes k0=5, and n1 asks the acceptors to accept it for slot 1. This is phase 2.",
      question: "When is the value chosen?",
      answers: [
        "When n1 has accepted it",
        "When all acceptors have accepted it, in whichever ballot",
        "When a majority has accepted it in the same ballot",
      ],
      right: 2,
      because:
        "Any two majorities have an acceptor in common, so every later phase 1 finds the value. n1 learns of the choice first, and tells the others.",
    },
    {
      atMs: 431,
      text: "Slot 1 is chosen. n3 has crashed, and a client writes k0=6.",
      question: "Does slot 2 need a phase 1 of its own?",
      answers: [
        "Yes, each slot is a separate decision",
        "No, the promises for 1.n1 cover all slots",
        "Yes, because an acceptor has crashed",
      ],
      right: 1,
      because: "n1 only sends “accept”, and n1 and n2 are a majority.",
    },
  ],
  endMs: 560,
  conclusion:
    "Multi-Paxos runs phase 1 once for each leader, and phase 2 once for each value. So a value takes one round trip to a majority.",
};

const value: Lesson = {
  name: "paxos-value",
  title: "A value outlives its proposer",
  source: "Paxos Made Simple, §2.2",
  run: "paxos@1,seed=2,scenario=manual,do=301.sever.n1.n2~301.sever.n2.n1~306.ask.n1.5~323.crash.n1",
  steps: [
    {
      atMs: 321,
      text: "n1 leads with ballot 1.n1, and cannot reach n2. Its proposal k0=5 is about to reach n3. Now n1 crashes, so no other node can tell whether the value was chosen.",
      question: "May the next proposer put another value into slot 1?",
      answers: [
        "Only if no acceptor of a majority reports a value for it",
        "Yes, since the value of a crashed proposer is void",
      ],
      right: 0,
      because:
        "Each promise contains the values that the acceptor has accepted, with their ballots.",
    },
    {
      atMs: 1_083,
      text: "n3 prepares ballot 2.n3. It has accepted k0=5 in ballot 1.n1, and n2 has accepted nothing.",
      question: "What does it propose for slot 1?",
      answers: ["A no-op", "The next value of a client", "k0=5"],
      right: 2,
      because:
        "It must propose the reported value of the highest ballot, since that may be chosen already. The value stays, and its ballot becomes 2.n3.",
    },
  ],
  endMs: 1_240,
  conclusion:
    "Any node may become the proposer, however little it has accepted. Phase 1 gives it every value that may have been chosen.",
};

const duel: Lesson = {
  name: "paxos-duel",
  title: "Duelling proposers",
  source: "Paxos Made Simple, §2.4",
  run: "paxos@1,seed=1,scenario=manual,do=1.sever.n1.n3~1.sever.n3.n1~1.jump.n1.200~77.clog.n1.200~95.ask.n1.3~186.clog.n3.200~198.ask.n3.4~300.jump.n1.1000~371.clog.n1.200~409.jump.n3.1000~610.heal",
  steps: [
    {
      atMs: 215,
      text: "n1 and n3 cannot reach each other, and their messages are slow. n2 has promised 1.n1 and then 2.n3, so both have a majority of promises. Each proposes its own value for slot 1.",
      question: "What does n2 do when k1=3 arrives in ballot 1.n1?",
      answers: ["It accepts it, since n1 was first", "It rejects it, since it has promised 2.n3"],
      right: 1,
      because: "n1 is preempted. In this run it times out at once, and prepares a higher ballot.",
    },
    {
      atMs: 380,
      text: "n2 has promised 3.n1. The proposal of n3, k2=4 in ballot 2.n3, is still on its way.",
      question: "Is k2=4 chosen now?",
      answers: ["Yes, n3 has completed phase 1", "No, n2 rejects it, too"],
      right: 1,
      because: "Now n3 is preempted, and prepares ballot 4.n3.",
    },
    {
      atMs: 490,
      text: "Four ballots have completed phase 1, and no value is chosen.",
      question: "What ends such a duel?",
      answers: [
        "One proposer waits until the other is done",
        "The highest ballot is reached",
        "The acceptors pick one of the values",
      ],
      right: 0,
      because:
        "This time n1 waits for its usual, random timeout, and k2=4 is chosen. When the link is repaired, it replaces k1=3 at n1.",
    },
  ],
  endMs: 850,
  conclusion:
    "A duel can delay a choice for ever, but it never lets two values be chosen. Progress needs a single proposer: here by random timeouts, and by a poll before each ballot.",
};

export const LESSONS: readonly Lesson[] = [phases, value, duel];
