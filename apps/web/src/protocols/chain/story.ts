/** The story of blockchains, told about proof of work: Ada pays with a coin, and then tries to spend one twice. */

import { paymentOf } from "@quorate/specs/blockchain";

import type { Frame } from "../../play/frame.ts";
import { type Card, type Request, row, type Scene, type Story } from "../../stories/story.ts";
import { chainOf } from "./history.ts";
import { type ChainView, shortOf } from "./view.ts";

/** A card has room for this many of a chain's latest blocks. */
const SHOWN = 3;

function card(frame: Frame<ChainView>, id: string): Card {
  if (id === "Ada") return {};
  const chain = chainOf(frame, frame.node(id).view!.head)
    .filter(({ height }) => height > 0)
    .toReversed();
  const payments = chain.flatMap(({ transactions }) =>
    transactions.flatMap((each) => paymentOf(each) ?? []),
  );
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

function pay(node: string, payee: string): Request {
  return { client: "Ada", node, what: ["1", payee] };
}

const wording: NonNullable<Scene["wording"]> = [
  [/^pay coin 1 to /, "pay "],
  [/^transaction/, "payment"],
];

const MINERS = {
  cast: {
    Ada: { at: [0, 0.5] },
    n1: { at: [0.42, 0] },
    n2: { at: [0.42, 1] },
    n3: { at: [1, 0.5] },
  },
  card,
  wording,
} as const;

const alone: Scene<ChainView> = {
  title: "One server",
  run: "proof-of-work@1,nodes=1,seed=1,scenario=steady",
  cast: { Ada: { at: [0.15, 0.5] }, n1: { at: [0.75, 0.5] } },
  card,
  wording,
  steps: [
    {
      text: "This server, n1, records who owns a digital coin, and at the moment it is Ada.",
      state: { n1: /owner: Ada/ },
    },
    {
      text: "Ada pays Bob, and the server records the payment in a batch, called a *block*.",
      do: [pay("n1", "Bob")],
      messages: ["Ada>n1 pay Bob"],
      state: { n1: /owner: Bob; blocks: 1;/ },
      reveals: ["Ada", "blocks"],
    },
    {
      text: "Each block has a fingerprint, its *hash*, and contains the hash of the block before it, so the blocks form a *chain*.",
      state: { n1: /blocks: 2;/ },
      reveals: ["latest hashes"],
    },
    {
      text: "Changing an old block would change all later hashes, but whoever runs the only server could still do that, or just switch it off.",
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
      state: { "*": /owner: Ada; blocks: 0/ },
      reveals: ["role"],
    },
    {
      text: "Ada sends her payment to any miner, which passes it on to the others.",
      do: [pay("n1", "Bob")],
      messages: ["Ada>n1 pay Bob", "n1>n2,n3 payment"],
      state: { "*": /owner: Ada/ },
    },
    {
      text: "A block only counts if its hash is unusually small, which takes a huge number of guesses, and n2 is the first to get lucky.",
      state: { n2: /owner: Bob; blocks: 1;/, n1: /blocks: 0/, n3: /blocks: 0/ },
    },
    {
      text: "This *proof of work* is hard to produce but easy to check, so the others verify the block and add it to their chains.",
      messages: ["n2>n1,n3 block 1"],
      state: { "*": /owner: Bob; blocks: 1;/ },
    },
    {
      title: "Two versions of history",
      text: "Now the network cuts off n3, and each side finds a different second block, which is called a *fork*.",
      do: ["partition.both.n3"],
      state: { "*": /blocks: 2;/ },
    },
    {
      text: "The side with more computing power tends to find blocks faster, and pulls ahead.",
      messages: ["*>* block 3"],
      state: { n1: /blocks: 3;/, n2: /blocks: 3;/, n3: /blocks: 2;/ },
    },
    {
      text: "Every miner follows the chain with the most work in it, so when the network recovers, n3 throws its own block away.",
      do: ["heal"],
      messages: ["*>n3 missing blocks"],
      state: { "*": /owner: Bob; blocks: 3;/ },
    },
  ],
};

const cheating: Scene<ChainView> = {
  ...MINERS,
  title: "Cheating with a majority",
  run: "proof-of-work@1,nodes=3,seed=16,scenario=steady",
  steps: [
    {
      text: "That rule can be abused, so start once more, and suppose that Ada secretly runs n1 and n2, and disconnects them.",
      do: ["partition.both.n3"],
      state: { "*": /owner: Ada; blocks: 0/ },
    },
    {
      text: "She pays Bob through the honest miner n3, and Bob sees the payment in a block and hands over the goods.",
      do: [pay("n3", "Bob"), { node: "n1", what: ["1", "Ada's sister"] }],
      messages: ["Ada>n3 pay Bob"],
      state: { n3: /owner: Bob; blocks: 1;/, n1: /blocks: 0/ },
    },
    {
      text: "Meanwhile her own miners give the same coin to her sister, and with most of the computing power, they build the longer chain.",
      messages: ["*>* block 2"],
      state: { n1: /sister; blocks: 2;/, n2: /sister; blocks: 2;/, n3: /Bob; blocks: 1;/ },
    },
    {
      text: "When she reconnects them, n3 switches to their chain and Bob's payment vanishes, which is called a *double spend*.",
      do: ["heal"],
      messages: ["*>n3 missing blocks"],
      state: { "*": /sister/ },
    },
    {
      text: "A cheat with less than half of the power tends to fall behind instead, so each further block on top of a payment, a *confirmation*, makes it safer.",
      state: { "*": /sister; blocks: 4;/ },
    },
  ],
};

export const story: Story = {
  scenes: [alone, mining, cheating],
  summary: [
    "A blockchain is a list of blocks that strangers keep together. Each block contains the hash of the one before it.",
    "With proof of work, adding a block takes computing power, so running many fake servers gains nothing.",
    "When the chain forks, everyone follows the branch with the most work. A recent block can therefore still be replaced, and recipients wait for confirmations.",
    "Crashes and network faults do not stop the chain, but someone with most of the computing power can undo payments.",
    "There are other ways to decide who adds a block. In proof of stake, validators who have put up a deposit vote on each one. In proof of authority, known signers take turns.",
  ],
  omitted:
    "Real payments are signed by the coin's owner, and miners earn a reward for each block. The simulator draws at random when a miner succeeds, instead of trying all the guesses.",
};
