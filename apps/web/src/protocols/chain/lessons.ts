/** Lessons about blockchains: for each engine how it works, and how it fails. */

import type { Lesson } from "../lesson.ts";

/**
 * Returns the actions of a double spend: cut off n1, n2 and n3, then pay the same coin to the shop at n5 and to the
 * attacker at n1.
 */
function attackAt(ms: number): string {
  return `${ms}.partition.both.n1.n2.n3~${ms}.ask.n5.1.1.shop~${ms}.ask.n1.2.1.attacker`;
}

const maxWork: Lesson = {
  name: "most-work",
  title: "The chain with the most work",
  source: "Nakamoto, Bitcoin, 2008, section 5",
  run: "proof-of-work@1,nodes=5,finalityDepth=12,seed=46,scenario=manual",
  steps: [
    {
      atMs: 3_300,
      text: "Five miners are guessing numbers to give block 3 a small enough hash. Each block in the picture shows the total work in its chain. In a moment, n3 and n4 will both succeed.",
      question: "Which of the two blocks does a miner build on?",
      answers: ["The one with the lower hash", "Both", "The one that it receives first"],
      right: 2,
      because:
        "Both chains contain the same work, so there is no reason to switch. The miner remembers the other block, in case that branch grows.",
    },
    {
      atMs: 5_200,
      text: "The chain has forked: three miners build on n3's block, and two on n4's. Now n2 finds a block 4 on top of n3's.",
      question: "What does n4 do with its own block 3?",
      answers: ["It gives it up, and builds on block 4", "It keeps building on it, because it had it first"],
      right: 0,
      because:
        "The other chain now contains more work. n4's block becomes stale, which means that it is on nobody's chain, and n4 loses its reward.",
    },
  ],
  endMs: 5_600,
  conclusion:
    "Only work decides between branches. A block is never completely certain, but each block on top of it makes a replacement less likely.",
};

const doubleSpend: Lesson = {
  name: "double-spend",
  title: "A double spend by a majority",
  source: "Nakamoto, Bitcoin, 2008, section 11",
  run: `proof-of-work@1,nodes=5,finalityDepth=12,seed=22,scenario=manual,do=${attackAt(3_000)}~12000.heal`,
  steps: [
    {
      atMs: 3_100,
      text: "An attacker runs n1, n2 and n3, which is 60% of the computing power. She pays a coin to a shop, which uses n5. In secret, her miners build a branch that pays the same coin back to her.",
      question: "What do n4 and n5 do with the payment to the shop?",
      answers: ["They reject it, because the coin is spent", "They put it into a block"],
      right: 1,
      because: "On their chain, the coin has not been spent, and they know nothing of the secret branch.",
    },
    {
      atMs: 11_900,
      text: "The payment has two confirmations, so the shop has delivered the goods. But the secret branch contains more work, and now the attacker publishes it.",
      question: "Which branch do n4 and n5 choose?",
      answers: ["Their own, which they had first", "The attacker's"],
      right: 1,
      because:
        "All of its blocks are valid, and it contains more work. To the honest miners, this looks just like a network that was split for a while.",
    },
    {
      atMs: 13_000,
      text: "The block with the shop's payment is no longer on the chain. Usually, the payments from such a block are simply included in a later one.",
      question: "When does the shop get its coin?",
      answers: ["Never", "In the next block"],
      right: 0,
      because: "On the new chain, the coin is already spent, so any block with the shop's payment would be invalid.",
    },
  ],
  endMs: 17_000,
  conclusion:
    "Given enough time, a majority can overtake any number of confirmations. Against a smaller attacker, each confirmation makes success much less likely.",
};

const selfishMining: Lesson = {
  name: "selfish-mining",
  title: "Selfish mining",
  source: "Eyal & Sirer, Majority is not enough, 2014",
  run: "proof-of-work@1,nodes=4,selfish=1,seed=6,scenario=manual",
  steps: [
    {
      atMs: 4_900,
      text: "These four miners are equally powerful, but n1 is selfish. It has found blocks 2 and 3 and kept them secret, so the others are still searching for block 2.",
      question: "What does n1 gain by this?",
      answers: [
        "The others waste work on a doomed block",
        "Nothing, because a secret block has no value",
        "It can change block 1",
      ],
      right: 0,
      because: "As long as n1 is ahead, any block that the others find will lose against its longer branch.",
    },
    {
      atMs: 7_205,
      text: "n2 has found its own block 2, and sends it to everyone. As soon as n1 sees it, n1 publishes both of its secret blocks.",
      question: "Which chain do n3 and n4 build on?",
      answers: ["n1's, which is longer", "n2's, which they received first"],
      right: 0,
      because: "The chain with more work wins, so n2 loses its block and its reward.",
    },
  ],
  endMs: 8_600,
  conclusion:
    "A selfish miner sometimes loses blocks too, but honest miners lose more. With over a third of the computing power, this always pays, so an honest majority alone is not enough.",
};

const twoSteps: Lesson = {
  name: "prevote-precommit",
  title: "Voting on blocks",
  source: "Buchman, Kwon & Milosevic, The latest gossip on BFT consensus, 2018",
  run: "proof-of-stake@1,nodes=4,seed=1,scenario=manual,do=1500.crash.n4~2500.crash.n3",
  steps: [
    {
      atMs: 1_033,
      text: "In proof of stake, validators put up a deposit, their stake, and vote on each block in two rounds: a prevote and a precommit. These four have equal stakes. n1 has proposed block 1, and the others are prevoting for it.",
      question: "What does a validator do once it has seen three prevotes?",
      answers: ["It adds the block to its chain for good", "It resolves to stick to the block, and precommits"],
      right: 1,
      because:
        "The others may not have seen those prevotes. Only three precommits prove that enough validators will stick to this block, so that no other can win later.",
    },
    {
      atMs: 2_010,
      text: "Block 1 is final. Now n4 has crashed, and n2 proposes block 2.",
      question: "When does block 2 become final?",
      answers: ["When the other three have precommitted", "When n4 is back, and has precommitted too"],
      right: 0,
      because: "A decision needs more than two thirds of the stake, and three of four is enough.",
    },
    {
      atMs: 2_600,
      text: "Now n3 has crashed as well.",
      question: "What do n1 and n2 do?",
      answers: [
        "They continue on a branch of their own",
        "They wait, and decide nothing until another validator is back",
      ],
      right: 1,
      because:
        "Two of four is too few. The other two might only be cut off, and if two were enough, each side could decide on a different block.",
    },
  ],
  endMs: 5_000,
  conclusion:
    "With these votes, a block is final as soon as it is decided. The price is that the chain halts unless more than two thirds of the stake takes part.",
};

const slashing: Lesson = {
  name: "slashing",
  title: "Punishing a cheat",
  source: "Buterin & Griffith, Casper the friendly finality gadget, 2017",
  run: "proof-of-stake@1,nodes=4,seed=1,scenario=manual,do=1500.upgrade.n3~1500.crash.n3~1500.start.n3",
  steps: [
    {
      atMs: 3_030,
      text: "The validator n3 is cheating. It has proposed one version of block 3 to n1 and n4, and another to n2, and it has voted for both.",
      question: "How many of the two versions can become final?",
      answers: ["Both", "At most one"],
      right: 1,
      because:
        "Each would need three of the four validators. Two such groups share at least one honest validator, and it votes only once.",
    },
    {
      atMs: 3_900,
      text: "One version of block 3 is final. The other validators have now seen both of n3's votes, each with its signature.",
      question: "What happens to n3?",
      answers: ["The next block takes away its right to vote", "Nothing, because it did no harm"],
      right: 0,
      because:
        "The next proposer puts both votes into its block, as evidence that anyone can check. This punishment is called slashing.",
    },
  ],
  endMs: 6_200,
  conclusion:
    "Voting takes no work, so a validator could support every branch for free. Slashing makes that costly: the cheat loses its vote, and in Quorate's Ethereum service also its stake.",
};

const oneThird: Lesson = {
  name: "one-third",
  title: "When too many validators cheat",
  source: "Buchman, Kwon & Milosevic, The latest gossip on BFT consensus, 2018",
  run: "proof-of-stake@1,nodes=4,faulty=2,seed=1,scenario=manual",
  steps: [
    {
      atMs: 1_030,
      text: "Two of the four validators, n1 and n2, are cheating together. They show one block to n3 and a different one to n4, and vote for both.",
      question: "What do n3 and n4 decide?",
      answers: ["Nothing", "The same block", "Different blocks"],
      right: 2,
      because:
        "n3 and n4 each count three votes for their block, including their own. The two groups overlap only in the cheats.",
    },
  ],
  endMs: 1_100,
  conclusion:
    "Cheats with a third of the stake or more can make two different blocks final. Their signatures prove who did it, but the protocol cannot repair the fork.",
};

const turns: Lesson = {
  name: "signers-in-turn",
  title: "Signers take turns",
  source: "Szilágyi, Clique, EIP-225, 2017; EIP-3436 for ties",
  run: "proof-of-authority@1,nodes=5,finalityDepth=6,seed=1,scenario=manual,do=2500.crash.n4",
  steps: [
    {
      atMs: 2_600,
      text: "In proof of authority, known servers, the signers, take turns to sign a block. A block signed in turn has weight 2, and the heaviest chain wins. Block 3 is n4's turn, but n4 has crashed.",
      question: "What do the others do?",
      answers: ["One of them signs it a little later", "They wait until n4 is back and signs it"],
      right: 0,
      because:
        "Each waits for a random time, and the first to finish signs. That block is out of turn, so its weight is only 1.",
    },
    {
      atMs: 9_242,
      text: "Block 8 is n4's turn again. This time n1 and n2 have both stepped in, so there are two chains of the same weight.",
      question: "How does the fork end?",
      answers: ["Each keeps the block that it received first", "All choose the block with the lower hash"],
      right: 1,
      because:
        "Everyone has to break the tie in the same way. Otherwise the signers could split into two groups, each too small to continue.",
    },
  ],
  endMs: 10_200,
  conclusion:
    "A block needs only one signature, so the chain grows as long as most signers are running. The price is that the latest blocks can still be replaced.",
};

const signerMajority: Lesson = {
  name: "signers-double-spend",
  title: "A majority of signers spends twice",
  source: "Szilágyi, Clique, EIP-225, 2017, attack vectors",
  run: `proof-of-authority@1,nodes=5,finalityDepth=6,seed=1,scenario=manual,do=${attackAt(2_500)}~11000.heal`,
  steps: [
    {
      atMs: 4_100,
      text: "Three of the five signers, n1, n2 and n3, are secretly building a branch that pays a coin to an attacker. The honest n4 and n5 have signed two blocks, in which the same coin goes to a shop.",
      question: "How many more blocks can n4 and n5 sign?",
      answers: ["One each second", "None"],
      right: 1,
      because:
        "With five signers, each may sign only one of any three blocks in a row. So a branch needs three signers to keep growing.",
    },
    {
      atMs: 10_900,
      text: "The secret branch is now the heavier one, and the attackers publish it.",
      question: "What happens to the shop's payment, which has two confirmations?",
      answers: ["It is lost", "It stays in the chain"],
      right: 0,
      because: "n4 and n5 switch to the heavier chain, on which the coin has gone to the attacker.",
    },
  ],
  endMs: 13_200,
  conclusion:
    "A minority of the signers cannot keep a branch growing. A majority can replace any block that is not final yet, however many confirmations it has.",
};

export const LESSONS: readonly Lesson[] = [
  maxWork,
  doubleSpend,
  selfishMining,
  twoSteps,
  slashing,
  oneThird,
  turns,
  signerMajority,
];
