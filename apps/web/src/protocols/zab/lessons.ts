/** Lessons about Zab. */

import type { Lesson } from "../lesson.ts";

const zabHistory: Lesson = {
  name: "zab-history",
  title: "Zab: the newest history wins",
  source: "Zab, §IV",
  run: "zab@1,seed=2,scenario=manual,do=411.crash.n1~432.ask.n3.5~533.crash.n3~533.start.n1",
  steps: [
    {
      atMs: 60,
      text: "Zab, the protocol of ZooKeeper. Three nodes look for a leader. Each sends its vote to all others, at first for itself.",
      question: "All logs are empty. For which node do they vote in the end?",
      answers: ["n1", "n3", "It is random"],
      right: 1,
      because:
        "A node changes its vote if it receives a better one: first the epoch counts, then the last transaction, then the name of the node.",
    },
    {
      atMs: 520,
      text: "n3 leads epoch 1. While n1 was down, a client has written k0=5 at n3. Now n3 crashes, and n1 returns with an empty log.",
      question: "Which node do n1 and n2 elect?",
      answers: ["n1, which has just started", "n2, which has the newer history"],
      right: 1,
      because: "The vote for n2 contains a later transaction, so n1 adopts it.",
    },
    {
      atMs: 1_405,
      text: "n1 and n2 vote for n2. Before it may accept writes, two phases follow: discovery and synchronisation.",
      question: "What is the second one for?",
      answers: [
        "Followers get the history of the leader before the epoch begins",
        "The clocks of the nodes are set",
      ],
      right: 0,
      because: "n1 receives the missing transaction. Only then is n2 the established leader.",
    },
  ],
  endMs: 1_600,
  conclusion:
    "Raft repairs the logs of followers while it already accepts writes. Zab first brings a majority to the same history.",
};

export const LESSONS: readonly Lesson[] = [zabHistory];
