/** Lessons about blockchains: for each engine how it works, and how it fails. */

import type { Lesson } from "../lesson.ts";

/**
 * Returns the actions of a double spend: cut off n1, n2 and n3, then pay the same coin to the shop at n5 and to the
 * attacker at n1.
 */
function attackAt(ms: number): string {
  return `${ms}.partition.both.n1.n2.n3~${ms}.ask.n5.1.1.shop~${ms}.ask.n1.2.1.attacker`;
}

const mostWork: Lesson = {
  name: "most-work",
  title: "The chain with the most work",
  source: "Nakamoto, Bitcoin, 2008, section 5",
  run: "proof-of-work@1,nodes=5,finalityDepth=12,seed=46,scenario=manual",
  steps: [
    {
      atMs: 3_300,
      text: "Five miners search for a nonce that gives block 3 a small enough hash. Each block shows the work of its whole chain. In a moment, n3 and n4 both find a nonce.",
      question: "Which of the two blocks does a miner extend?",
      answers: ["The one with the lower hash", "Both", "The one that it receives first"],
      right: 2,
      because:
        "Both chains have the same work. A miner keeps the second block, in case that branch grows.",
    },
    {
      atMs: 5_200,
      text: "The chain has forked: three miners extend the block of n3, and two that of n4. Now n2 finds a block 4 after that of n3.",
      question: "What does n4 do with its own block 3?",
      answers: ["It gives it up, and extends block 4", "It keeps extending it, since it was first"],
      right: 0,
      because:
        "The other chain has more work now. The block of n4 is stale, and its reward is lost.",
    },
  ],
  endMs: 5_600,
  conclusion:
    "Work alone decides between branches. A block is never certain, but each block after it makes its replacement less likely.",
};

const doubleSpend: Lesson = {
  name: "double-spend",
  title: "A double spend by a majority",
  source: "Nakamoto, Bitcoin, 2008, section 11",
  run: `proof-of-work@1,nodes=5,finalityDepth=12,seed=22,scenario=manual,do=${attackAt(3_000)}~12000.heal`,
  steps: [
    {
      atMs: 3_100,
      text: "An attacker runs n1, n2 and n3, which have 60 % of the computing power. It pays a coin to the shop at n5. In secret, its miners extend a branch that pays the same coin to the attacker.",
      question: "What do n4 and n5 do with the payment to the shop?",
      answers: ["They reject it: the coin is spent", "They put it into a block"],
      right: 1,
      because: "On their chain the coin is not spent. They have no sign of the other branch.",
    },
    {
      atMs: 11_900,
      text: "The payment has two confirmations, and the shop has delivered. The secret branch has more work. Now the attacker publishes it.",
      question: "Which branch do n4 and n5 choose?",
      answers: ["Their own, which they had first", "That of the attacker"],
      right: 1,
      because:
        "All of its blocks are valid, and it has more work. No rule tells an attack from a network fault.",
    },
    {
      atMs: 13_000,
      text: "The block with the payment is stale. The transactions of a stale block usually return in a later one.",
      question: "When does the shop get its coin?",
      answers: ["Never", "In the next block"],
      right: 0,
      because: "The new chain has spent the coin, so a block with the payment would be invalid.",
    },
  ],
  endMs: 17_000,
  conclusion:
    "A majority overtakes any number of confirmations, given the time. Against a minority, each confirmation lowers the chance of the attack by a factor.",
};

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
        "The others work on a block that will be replaced",
        "Nothing: a block that the others lack has no value",
        "It can change block 1",
      ],
      right: 0,
      because: "While n1 is ahead, each block of the others loses against its longer branch.",
    },
    {
      atMs: 7_205,
      text: "n2 has found its own block 2, and sends it to all. When n1 receives it, n1 publishes both of its blocks.",
      question: "Which chain do n3 and n4 continue?",
      answers: ["That of n1, which is longer", "That of n2, which they received first"],
      right: 0,
      because: "The chain with more work wins. The block of n2 is lost, and so is its reward.",
    },
  ],
  endMs: 8_600,
  conclusion:
    "All miners lose blocks, but the honest ones lose more. With more than a third of the computing power, withholding always pays, so an honest majority alone is not enough.",
};

const twoSteps: Lesson = {
  name: "prevote-precommit",
  title: "Prevote and precommit",
  source: "Buchman, Kwon & Milosevic, The latest gossip on BFT consensus, 2018",
  run: "proof-of-stake@1,nodes=4,seed=1,scenario=manual,do=1500.crash.n4~2500.crash.n3",
  steps: [
    {
      atMs: 1_033,
      text: "Four validators with the same stake. n1 has proposed block 1, and the others check it and prevote for it.",
      question: "What does a validator do once it has three prevotes?",
      answers: ["It adds the block to its chain for good", "It locks the block, and precommits"],
      right: 1,
      because:
        "The others may lack these prevotes. Three precommits show that enough validators have locked the block, so no later round can decide on another.",
    },
    {
      atMs: 2_010,
      text: "Block 1 is final. n4 has crashed, and n2 proposes block 2.",
      question: "When does block 2 become final?",
      answers: [
        "After the precommits of the other three",
        "When n4 is back, and has precommitted too",
      ],
      right: 0,
      because: "Three of four are more than two thirds.",
    },
    {
      atMs: 2_600,
      text: "n3 has crashed too.",
      question: "What do n1 and n2 do?",
      answers: ["They continue on a branch of their own", "They decide nothing"],
      right: 1,
      because: "The other two might be cut off instead of down, and could decide on another block.",
    },
  ],
  endMs: 5_000,
  conclusion:
    "A block is final as soon as it is decided. The price: without more than two thirds of the stake, the chain halts.",
};

const slashing: Lesson = {
  name: "slashing",
  title: "Slashing",
  source: "Buterin & Griffith, Casper the friendly finality gadget, 2017",
  run: "proof-of-stake@1,nodes=4,seed=1,scenario=manual,do=1500.upgrade.n3~1500.crash.n3~1500.start.n3",
  steps: [
    {
      atMs: 3_030,
      text: "n3 is faulty. It has proposed one block 3 to n1 and n4, and another to n2. It has prevoted for both.",
      question: "How many of the two blocks can become final?",
      answers: ["Both", "At most one"],
      right: 1,
      because:
        "Each needs three of the four validators. Two such groups have a correct validator in common, which votes once.",
    },
    {
      atMs: 3_900,
      text: "One block 3 is final. The other validators have both prevotes of n3, with its signatures.",
      question: "What happens to n3?",
      answers: ["The next block takes its voting power", "Nothing, since it did no harm"],
      right: 0,
      because: "The proposer puts both votes into its block. Every node can check this evidence.",
    },
  ],
  endMs: 6_200,
  conclusion:
    "A vote costs no work, so a validator could vote on every branch. Slashing gives that a price: its voting power, and in the Ethereum service its stake.",
};

const oneThird: Lesson = {
  name: "one-third",
  title: "More than a third is faulty",
  source: "Buchman, Kwon & Milosevic, The latest gossip on BFT consensus, 2018",
  run: "proof-of-stake@1,nodes=4,faulty=2,seed=1,scenario=manual",
  steps: [
    {
      atMs: 1_030,
      text: "n1 and n2 are faulty, and work together. n1 has proposed one block to n3, and another to n4. Each of these two receives the votes of n1 and n2 for its own block.",
      question: "What do n3 and n4 decide?",
      answers: ["Nothing", "The same block", "Different blocks"],
      right: 2,
      because:
        "With its own vote, each has three of four. The two groups have only faulty validators in common.",
    },
  ],
  endMs: 1_100,
  conclusion:
    "A third of the stake or more can fork a final chain. The signed votes then prove which validators did it, but the protocol cannot choose a branch.",
};

const turns: Lesson = {
  name: "signers-in-turn",
  title: "Signers take turns",
  source: "Szilágyi, Clique, EIP-225, 2017; EIP-3436 for ties",
  run: "proof-of-authority@1,nodes=5,finalityDepth=6,seed=1,scenario=manual,do=2500.crash.n4",
  steps: [
    {
      atMs: 2_600,
      text: "Five signers take turns, and a block in turn weighs 2. Block 3 is the turn of n4, which has crashed.",
      question: "What do the others do?",
      answers: ["One of them signs it a little later", "They wait until n4 is back, and signs it"],
      right: 0,
      because:
        "Each waits for a random time, and the first one signs. Its block is out of turn, and weighs 1.",
    },
    {
      atMs: 9_242,
      text: "Block 8 is the turn of n4 again. n1 and n2 have both signed it, and their chains have the same weight.",
      question: "How does the fork end?",
      answers: [
        "Each keeps the block that it received first",
        "All choose the block with the lower hash",
      ],
      right: 1,
      because:
        "If each signer kept the block that it received first, both sides could run out of signers.",
    },
  ],
  endMs: 10_200,
  conclusion:
    "A block needs one signature only, so the chain continues while a majority of the signers runs. In exchange, its latest blocks can still be replaced.",
};

const signerMajority: Lesson = {
  name: "signers-double-spend",
  title: "A majority of signers spends twice",
  source: "Szilágyi, Clique, EIP-225, 2017, attack vectors",
  run: `proof-of-authority@1,nodes=5,finalityDepth=6,seed=1,scenario=manual,do=${attackAt(2_500)}~11000.heal`,
  steps: [
    {
      atMs: 4_100,
      text: "n1, n2 and n3 sign a secret branch, on which a coin goes to the attacker. n4 and n5 have signed a block that pays it to the shop, and one more.",
      question: "How many further blocks do n4 and n5 sign?",
      answers: ["One each second", "None"],
      right: 1,
      because:
        "A signer may sign only one of any three consecutive blocks. So a branch needs three signers to grow.",
    },
    {
      atMs: 10_900,
      text: "The attackers' branch is the heavier one now, and they publish it.",
      question: "What happens to the payment, which has two confirmations?",
      answers: ["It is lost", "It stays in the chain"],
      right: 0,
      because: "n4 and n5 choose the heavier chain, on which the coin is spent.",
    },
  ],
  endMs: 13_200,
  conclusion:
    "A minority of the signers cannot extend a branch for long. A majority can replace any block that is not final, however many confirmations it has.",
};

export const LESSONS: readonly Lesson[] = [
  mostWork,
  doubleSpend,
  selfishMining,
  twoSteps,
  slashing,
  oneThird,
  turns,
  signerMajority,
];
