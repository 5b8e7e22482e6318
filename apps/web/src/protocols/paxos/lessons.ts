/** Lessons about Multi-Paxos. */

import type { Lesson } from "../lesson.ts";

const paxosValue: Lesson = {
  name: "paxos-value",
  title: "Paxos: a value outlives its proposer",
  source: "Paxos Made Simple, §2.2",
  run: "paxos@1,seed=2,scenario=manual,do=301.sever.n1.n2~301.sever.n2.n1~306.ask.n1.5~323.crash.n1",
  steps: [
    {
      atMs: 321,
      text: "Multi-Paxos. n1 leads round 1, and cannot reach n2. It has proposed k0=5, and the message is about to reach n3. Now n1 crashes. No other node can tell whether the value was chosen.",
      question: "May the next leader propose another value for this slot?",
      answers: ["Yes, n1 is gone", "Only if no acceptor of a majority reports a value for it"],
      right: 1,
      because:
        "In phase 1, the new leader asks for promises, and each promise contains the values that the acceptor has accepted.",
    },
    {
      atMs: 1_083,
      text: "n3 prepares round 2, and asks for promises.",
      question: "What does it propose for the first slot?",
      answers: ["A no-op", "k0=5, which it has accepted in round 1", "Nothing"],
      right: 1,
      because:
        "It must propose the reported value of the highest round, since this may have been chosen already.",
    },
  ],
  endMs: 1_240,
  conclusion:
    "In Raft, a candidate must have all committed entries. In Paxos, any node may lead, but it must first learn the values that may be chosen.",
};

export const LESSONS: readonly Lesson[] = [paxosValue];
