/**
 * The story of blockchains. With proof of work, Ada pays with a coin and then spends one twice. With validators that
 * vote, her payment is final at once.
 */

import { paymentOf } from "@quorate/subjects/blockchain";

import type { Frame } from "../../play/frame.ts";
import { VISITOR } from "../../stories/line-up.tsx";
import { type Card, type Request, row, type Scene, type Story } from "../../stories/story.ts";
import { chainOf } from "./history.ts";
import { draw } from "./story-picture.tsx";
import { type ChainView, shortOf } from "./view.ts";

/** A card names this many of a chain's latest blocks. */
const SHOWN = 3;

function card(frame: Frame<ChainView>, id: string): Card {
  if (id === "Ada") return {};
  const chain = chainOf(frame, frame.node(id).view!.head)
    .filter(({ height }) => height > 0)
    .toReversed();
  const payments = chain.flatMap(({ transactions }) => transactions.flatMap((each) => paymentOf(each) ?? []));
  const latest = chain.slice(-SHOWN);
  return {
    role: "miner",
    rows: [
      row("coin's owner", payments.at(-1)?.payee ?? "Ada"),
      row("blocks", chain.length),
      row("latest hashes", ...latest.map(({ hash }) => shortOf(hash))),
    ],
  };
}

/** Leaves out the hashes, because validators never hold different blocks at the same height. */
function validatorCard(frame: Frame<ChainView>, id: string): Card {
  return { role: "validator", rows: card(frame, id).rows!.slice(0, 2) };
}

function pay(node: string, payee: string): Request {
  return { client: "Ada", node, what: ["1", payee] };
}

const wording: NonNullable<Scene["wording"]> = [
  [/^pay coin 1 to /, "pay "],
  [/^transaction/, "payment"],
];

const MINERS = { cast: { Ada: VISITOR, n1: {}, n2: {}, n3: {} }, card, draw, wording } as const;

const alone: Scene<ChainView> = {
  title: "One server",
  run: "proof-of-work@1,nodes=1,seed=1,scenario=steady",
  cast: { Ada: VISITOR, n1: {} },
  card,
  draw,
  wording,
  steps: [
    {
      text: "This server, n1, records who owns a digital coin, and at the moment it is Ada.",
      about: "coin",
      state: { n1: /owner: Ada/ },
    },
    {
      text: "Ada pays Bob, and the server records the payment in a batch, called a *block*.",
      about: "block",
      do: [pay("n1", "Bob")],
      messages: ["Ada>n1 pay Bob"],
      state: { n1: /owner: Bob; blocks: 1;/ },
      reveals: ["Ada", "blocks"],
    },
    {
      text: "Each block has a fingerprint, its *hash*, shown here as three characters, and includes the previous block's hash, so they form a *chain*.",
      about: "block",
      state: { n1: /blocks: 2;/ },
      reveals: ["latest hashes"],
    },
    {
      text: "Changing an old block would change all later hashes, but whoever runs the only server could still do that, or just switch it off.",
      about: "block",
      do: ["crash.n1"],
      state: { n1: /crashed/ },
    },
  ],
};

const mining: Scene<ChainView> = {
  ...MINERS,
  title: "Nobody in charge",
  run: "proof-of-work@1,nodes=3,seed=4,scenario=steady",
  steps: [
    {
      text: "So we start again with servers that anyone may run, called *miners*, and each keeps its own copy of the chain.",
      about: "n1 n2 n3",
      state: { "*": /owner: Ada; blocks: 0/ },
      reveals: ["role"],
    },
    {
      text: "Ada sends her payment to any miner, which passes it on to the others.",
      about: "message",
      do: [pay("n1", "Bob")],
      messages: ["Ada>n1 pay Bob", "n1>n2,n3 payment"],
      state: { "*": /owner: Ada/ },
    },
    {
      text: "Anyone could run a thousand miners and win any vote, so the right to add a block has to cost something: computing time.",
      about: "work",
      state: { "*": /blocks: 0/ },
    },
    {
      text: "A block only counts if its hash is unusually small, so miners keep changing a spare number in it, and n2 is the first to get lucky.",
      about: "block",
      state: { n2: /owner: Bob; blocks: 1;/, n1: /blocks: 0/, n3: /blocks: 0/ },
    },
    {
      text: "This *proof of work* is hard to produce but easy to check, so the others verify the block and add it to their chains.",
      about: "block",
      messages: ["n2>n1,n3 block 1"],
      state: { "*": /owner: Bob; blocks: 1;/ },
    },
    {
      title: "Two versions of history",
      text: "Now the network cuts off n3, and each side finds a different second block, which is called a *fork*.",
      about: "block",
      do: ["partition.both.n3"],
      state: { "*": /blocks: 2;/ },
    },
    {
      text: "The side with more computing power tends to find blocks faster, and pulls ahead.",
      about: "block",
      messages: ["*>* block 3"],
      state: { n1: /blocks: 3;/, n2: /blocks: 3;/, n3: /blocks: 2;/ },
    },
    {
      text: "Every miner follows the chain with the most work in it, so when the network recovers, n3 throws its own block away.",
      about: "block",
      do: ["heal"],
      messages: ["*>n3 missing blocks"],
      state: { "*": /owner: Bob; blocks: 3;/ },
    },
    {
      text: "A recent block can thus be replaced, so Bob waits for more blocks on top of his payment, its *confirmations*, which make that less likely.",
      about: "block confirmations",
      state: { "*": /owner: Bob; blocks: 3;/ },
    },
  ],
};

const cheating: Scene<ChainView> = {
  ...MINERS,
  title: "Cheating with a majority",
  run: "proof-of-work@1,nodes=3,seed=16,scenario=steady",
  cast: { Ada: VISITOR, n1: { name: "n1 (Ada's)" }, n2: { name: "n2 (Ada's)" }, n3: { name: "n3 (honest)" } },
  steps: [
    {
      text: "Following the most work can be abused, so start once more, and suppose that Ada secretly runs n1 and n2, and disconnects them.",
      about: "n1 n2",
      do: ["partition.both.n3"],
      state: { "*": /owner: Ada; blocks: 0/ },
    },
    {
      text: "She pays Bob through the honest miner n3, and Bob sees the payment in a block and hands over the goods.",
      about: "block",
      do: [pay("n3", "Bob"), { node: "n1", what: ["1", "Ada's sister"] }],
      messages: ["Ada>n3 pay Bob"],
      state: { n3: /owner: Bob; blocks: 1;/, n1: /blocks: 0/ },
    },
    {
      text: "Meanwhile her own miners give the same coin to her sister, and with most of the computing power, they build the longer chain.",
      about: "block",
      messages: ["*>* block 2"],
      state: { n1: /sister; blocks: 2;/, n2: /sister; blocks: 2;/, n3: /Bob; blocks: 1;/ },
    },
    {
      text: "When she reconnects them, n3 switches to their chain and Bob's payment vanishes, which is called a *double spend*.",
      about: "block",
      do: ["heal"],
      messages: ["*>n3 missing blocks"],
      state: { "*": /sister/ },
    },
  ],
};

const voting: Scene<ChainView> = {
  title: "Voting instead of mining",
  run: "proof-of-stake@1,nodes=4,seed=1,scenario=steady",
  startMs: 800,
  cast: { n1: {}, n2: {}, n3: {}, n4: {} },
  draw,
  card: validatorCard,
  wording,
  steps: [
    {
      text: "Four companies that know each other need no mining, because their servers, the *validators*, can simply vote on each block.",
      about: "n1 n2 n3 n4",
      state: { "*": /validator; coin's owner: Ada; blocks: 0/ },
    },
    {
      text: "The validators take turns to propose a block, and n1 proposes one in which Ada pays Bob.",
      about: "block",
      do: [{ node: "n1", what: ["1", "Bob"] }],
      messages: ["n1>n2,n3,n4 propose block 1"],
    },
    {
      text: "Each checks the block and sends all the others a signed vote, its *prevote*, although we draw only those that reach n1.",
      about: "votes",
      messages: ["n2,n3,n4>n1 prevote"],
      state: { "*": /blocks: 0/ },
    },
    {
      text: "A validator that sees prevotes from more than two thirds, here three of four, promises to stick to the block with a *precommit*.",
      about: "votes",
      messages: ["n2,n3,n4>n1 precommit"],
      reveals: ["precommit"],
    },
    {
      text: "Three precommits make the block *final*: it will never be replaced, so Bob need not wait for confirmations.",
      about: "block",
      state: { "*": /owner: Bob; blocks: 1$/ },
      reveals: ["final"],
    },
    {
      text: "Any two groups of three share two validators, so even if one of them lies, the honest one prevents a second, conflicting block.",
      about: "votes overlap",
      state: { "*": /owner: Bob; blocks: 1$/ },
    },
    {
      text: "When the network cuts off n4, the other three carry on, and n4 alone cannot make a fork.",
      about: "block quorum",
      do: ["partition.both.n4"],
      state: { n1: /blocks: 2$/, n2: /blocks: 2$/, n3: /blocks: 2$/, n4: /blocks: 1$/ },
    },
    {
      text: "If n3 crashes as well, no block can get three votes, so the chain stops rather than risk two histories.",
      about: "block quorum",
      do: ["crash.n3"],
      state: { n1: /blocks: 2$/, n2: /blocks: 2$/, n4: /blocks: 1$/ },
      lastsMs: 3_000,
    },
    {
      text: "Once both are back, the chain continues where it stopped, and no block has been thrown away.",
      about: "block",
      do: ["heal", "start.n3"],
      state: { "*": /owner: Bob; blocks: 3$/ },
    },
  ],
};

export const story: Story = {
  scenes: [alone, mining, cheating, voting],
  summary: [
    "A blockchain is a list of blocks that strangers keep together. Each block contains the hash of the one before it.",
    "With proof of work, adding a block takes computing power. After a fork, everyone follows the branch with the most work, so a recent block can still be replaced.",
    "Confirmations protect against a cheat with less than half of the computing power, but not against one with more.",
    "With voting validators, a block is final at once, provided that fewer than a third of them lie. The chain stops unless more than two thirds take part.",
    "Voting suits organisations that know each other. Proof of stake opens it to strangers, by weighing each vote by a deposit that a cheat can lose.",
  ],
  omitted:
    "Real payments are signed by the coin's owner, and those in a discarded block go into a later one if they are still valid. Miners earn a reward, and the simulator draws at random when one succeeds. Free play also has proof of authority, in which known signers take turns.",
};
