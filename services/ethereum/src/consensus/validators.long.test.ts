import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { EngineVocabulary, Vote } from "@quorate/blockchain";
import { until } from "@quorate/testkit/wait";

import { readGenesisFile } from "../genesis/genesis-file.ts";
import { addressOf } from "./identity.ts";
import { keyOf, type Running, startNetwork, CHAIN_MS } from "./network.fixture.ts";
import { networkChain } from "./network-node.ts";

const ETHER = 10n ** 18n;
/** The new validator stakes as much as each initial one, so that its turn to propose comes soon. */
const STAKE = 100_000n * ETHER;

async function summaryAt({ chain }: Running, address: string) {
  const validators = await chain.inspection!.validators();
  return validators.find((each) => each.address === address);
}

async function becomes(node: Running, address: string, status: string): Promise<void> {
  const hasStatus = async () => (await summaryAt(node, address))?.status === status;
  await until(`${address} is ${status}`, hasStatus, CHAIN_MS);
}

/** The protected methods through which the consensus engine signs and sends its votes. */
interface Voting {
  broadcast(ctx: unknown, message: EngineVocabulary["Message"]): void;
  signedVote(vote: Omit<Vote, "voter" | "signature">): Vote;
}

/**
 * Makes a validator send a contradicting vote in the same message as each of its votes. A second node with the same key
 * would not do: it mostly votes for the same block, and a vote that arrives after the decision is ignored.
 */
function voteTwice(t: TestContext, { chain }: Running): void {
  // The cast is safe because this chain's engine is a `ProofOfStake`.
  const engine = chain.engine as unknown as Voting;
  const broadcast = engine.broadcast.bind(engine);
  t.mock.method(engine, "broadcast", (ctx: unknown, message: EngineVocabulary["Message"]) => {
    if (message.type !== "votes") return broadcast(ctx, message);
    const others = message.votes.map((vote) => engine.signedVote({ ...vote, hash: "other" }));
    broadcast(ctx, { ...message, votes: [...message.votes, ...others] });
  });
}

test("an account becomes a validator, and is punished for two votes", async (t) => {
  const key = keyOf("n5");
  const address = addressOf(key);
  const alloc = { [address]: { balance: (STAKE + ETHER).toString() } };
  const { genesis } = readGenesisFile(JSON.stringify({ alloc }));
  const chain = networkChain({ rules: { chainId: 31_337, hardfork: "osaka" }, genesis });
  const network = await startNetwork(t, { kind: "proof-of-stake", chain });
  const founder = network.running.get("n1")!;

  const fifth = await network.start("n5", key);
  assert.ok(await fifth.chain.inspection!.stake("deposit", STAKE));
  await becomes(founder, address, "active");
  await until(
    "the newcomer has proposed a block",
    async () => {
      const blocks = await founder.chain.inspection!.blocks(20);
      return blocks.some(({ proposer }) => proposer === address);
    },
    CHAIN_MS,
  );

  // With one of five validators down, no block is decided without the newcomer's votes. So they cannot come too late.
  await network.running.get("n4")!.stop();
  voteTwice(t, fifth);
  for (const node of network.running.values()) await becomes(node, address, "expelled");
  const expected = { address, power: 0, stake: "0", status: "expelled", releasedAt: 0 };
  assert.deepEqual(await summaryAt(founder, address), expected);
  const height = founder.chain.stats()["height"]!;
  const goesOn = () => Promise.resolve(founder.chain.stats()["height"]! > height + 3);
  await until("the chain goes on", goesOn, CHAIN_MS);
  assert.deepEqual(network.problems, []);
});

test("an absent validator is jailed, and returns when its node runs again", async (t) => {
  const network = await startNetwork(t, { kind: "proof-of-stake", downtimeBlocks: 8 });
  // Stop it at once. Every block then needs the three others, so none of them can be jailed for late votes.
  await network.running.get("n4")!.stop();
  const [founder, address] = [network.running.get("n1")!, addressOf(keyOf("n4"))];
  await becomes(founder, address, "jailed");
  await network.start("n4");
  await becomes(founder, address, "active");
  assert.deepEqual(network.problems, []);
});
