/** Lessons about blockchains. */

import type { Lesson } from "../lesson.ts";

const selfishMining: Lesson = {
  name: "selfish-mining",
  title: "Selfish mining",
  source: "Eyal & Sirer, Majority is not enough, 2014",
  run: "proof-of-work@1,nodes=4,selfish=1,seed=6,scenario=manual",
  steps: [
    {
      atMs: 4_900,
      text: "Four miners with the same computing power. n1 is selfish: it has found blocks 2 and 3, but has sent them to no other node. The others still search for block 2.",
      question: "What does n1 gain by this?",
      answers: [
        "Nothing: a block that the others lack has no value",
        "The others work on a block that will be replaced",
        "It can change block 1",
      ],
      right: 1,
      because: "While n1 is ahead, each block of the others loses against its longer branch.",
    },
    {
      atMs: 7_205,
      text: "n2 has found its own block 2, and sends it to all. When n1 receives it, n1 publishes both of its blocks.",
      question: "Which chain do n3 and n4 continue?",
      answers: ["That of n2, which they received first", "That of n1, which is longer"],
      right: 1,
      because: "The chain with more work wins. The block of n2 is lost, and so is its reward.",
    },
  ],
  endMs: 8_600,
  conclusion:
    "All miners lose blocks, but the honest ones lose more. With more than a third of the computing power, withholding always pays, so an honest majority alone is not enough.",
};

export const LESSONS: readonly Lesson[] = [selfishMining];
