import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import type { EngineVocabulary, Vote } from "@quorate/blockchain";
import { until } from "@quorate/testkit/wait";

import { alice, call } from "../clients/node.fixture.ts";
import type { Hex } from "../execution/transactions.ts";
import { readGenesisFile } from "../genesis/genesis-file.ts";
import { addressOf } from "./identity.ts";
import { CHAIN_MS, keyOf, type Network, type Running, startNetwork, transfer } from "./network.fixture.ts";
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

/** Makes these validators vote on an account. */
async function vote(network: Network, voters: readonly string[], address: string, authorize: boolean) {
  for (const name of voters) {
    assert.ok(await network.running.get(name)!.chain.inspection!.vote(address, authorize));
  }
}

/** Sends a transfer, and waits until a final block has it. Returns that block's height. */
async function pay({ url }: Running, nonce: number): Promise<number> {
  const hash = await transfer(url, nonce);
  const isMined = async () => (await call(url, "eth_getTransactionReceipt", hash)).result ?? false;
  // The casts are safe because other tests check the formats of receipts and blocks.
  const { blockNumber } = (await until("a block has it", isMined, CHAIN_MS)) as { blockNumber: string };
  const { result } = await call(url, "eth_getBlockByNumber", "finalized", false);
  assert.ok(Number((result as { number: string }).number) >= Number(blockNumber));
  return Number(blockNumber);
}

/** Keeps a chain without transactions growing, for tests that wait for blocks. */
const timing = { emptyBlockPeriodSeconds: 1 };

/** A new validator is a follower until it is admitted. */
const consortium = { listed: ["n5"] };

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
    const others = message.votes.map((vote) => engine.signedVote({ ...vote, hash: `0x${"1".repeat(64)}` }));
    broadcast(ctx, { ...message, votes: [...message.votes, ...others] });
  });
}

test("a consortium expels a running validator and admits another one, on a chain that is idle", async (t) => {
  // The test never lasts an hour, so only its votes and transfers can cause blocks.
  const network = await startNetwork(t, { kind: "bft", ...consortium, timing: { emptyBlockPeriodSeconds: 3_600 } });
  const founder = network.running.get("n1")!;
  const validatorsAre = (...names: readonly string[]) => {
    const expected = names
      .map((name) => addressOf(keyOf(name)))
      .toSorted()
      .join();
    const areThese = () => founder.chain.engine.validators.map(({ address }) => address).join() === expected;
    return until(`the validators are ${names.join()}`, () => Promise.resolve(areThese()), CHAIN_MS);
  };
  await pay(founder, 0);
  await vote(network, ["n1", "n2", "n3"], addressOf(keyOf("n4")), false);
  await validatorsAre("n1", "n2", "n3");
  const fifth = await network.start("n5", keyOf("n5"));
  await vote(network, ["n1", "n2"], addressOf(keyOf("n5")), true);
  await validatorsAre("n1", "n2", "n3", "n5");
  // Without n2, every block needs the new validator. Among four blocks in a row, one is the dead validator's turn.
  for (const name of ["n2", "n4"]) await network.running.get(name)!.stop();
  for (let nonce = 1; nonce <= 4; nonce++) await pay(fifth, nonce);
  // The two validators that are left notice that they lack a quorum, although no transaction waits.
  await network.running.get("n3")!.stop();
  const isOverdue = () => Promise.resolve(founder.chain.stats()["secondsOverdue"]! > 1);
  await until("a block is overdue", isOverdue, CHAIN_MS);
  assert.deepEqual(network.problems, []);
});

test("a deposit gives no power until the validators admit the account, which is punished for two votes", async (t) => {
  const key = keyOf("n5");
  const address = addressOf(key);
  const balance = (STAKE + ETHER).toString();
  const alloc = { [address]: { balance }, [alice.address]: { balance } };
  const { genesis } = readGenesisFile(JSON.stringify({ alloc }));
  const chain = networkChain({ rules: { chainId: 31_337, hardfork: "osaka" }, genesis });
  const network = await startNetwork(t, { kind: "proof-of-stake", ...consortium, chain, timing });
  const founder = network.running.get("n1")!;

  const fifth = await network.start("n5", key);
  assert.ok(await fifth.chain.inspection!.stake("deposit", STAKE));
  await becomes(founder, address, "candidate");
  // A change of power would take effect two blocks after the deposit.
  for (const nonce of [0, 1]) await pay(founder, nonce);
  assert.equal(founder.chain.engine.validators.length, 4);
  await vote(network, ["n1", "n2", "n3"], address, true);
  await becomes(founder, address, "active");
  await until(
    "the new validator has proposed a block",
    async () => {
      const blocks = await founder.chain.inspection!.blocks(20);
      return blocks.some(({ proposer }) => proposer === address);
    },
    CHAIN_MS,
  );

  // With one of five validators down, no block is decided without the new validator's votes. So they cannot come too
  // late.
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
  // The jailed validator must still be recognised by its key.
  const network = await startNetwork(t, { kind: "proof-of-stake", downtimeBlocks: 8, timing });
  // Stop it at once. Every block then needs the three others, so none of them can be jailed for late votes.
  await network.running.get("n4")!.stop();
  const [founder, address] = [network.running.get("n1")!, addressOf(keyOf("n4"))];
  await becomes(founder, address, "jailed");
  await network.start("n4");
  await becomes(founder, address, "active");
  assert.deepEqual(network.problems, []);
});

test("a consortium sees votes, double votes and missed rounds, and replaces lost keys by a transition", async (t) => {
  const network = await startNetwork(t, {
    kind: "bft",
    ...consortium,
    timing: { ...timing, requestTimeoutSeconds: 1 },
  });
  const [n1, n2, n3, n4] = ["n1", "n2", "n3", "n4"].map((name) => addressOf(keyOf(name))) as [Hex, Hex, Hex, Hex];
  const node = () => network.running.get("n1")!;
  const report = () => node().chain.inspection!.report!()!;
  const ask = async (method: string, ...params: unknown[]) => (await call(node().url, method, ...params)).result;
  const stop = (...names: string[]) => Promise.all(names.map((name) => network.running.get(name)!.stop()));
  voteTwice(t, network.running.get("n4")!);
  await vote(network, ["n2", "n3"], n4, false);
  await vote(network, ["n4"], "\u001b[2J", true);
  await until("both votes are open", () => report().openVotes.some(({ voters }) => voters.length === 2), CHAIN_MS);
  await until("n4 has had its turn", () => report().turns[n4]!.proposed > 1, CHAIN_MS);
  assert.deepEqual(await ask("qbft_getPendingVotes"), { [n4]: false });
  await stop("n4");
  const since = node().chain.engine.head.height;
  await until("n4 misses a round", () => report().turns[n4]!.lastMissed > since, CHAIN_MS);
  assert.match(JSON.stringify(await ask("qbft_getSignerMetrics")), new RegExp(`"${n4}","proposedBlockCount":"0x[1-9]`));

  await stop("n3");
  const running = [...network.running.values()];
  await stop("n1", "n2");
  const block = 1 + Math.max(...running.map(({ chain }) => chain.engine.head.height));
  const validators = [n1, n2].toSorted();
  const original = network.settings;
  network.settings = { ...original, transitions: [{ block, validators, ...timing }] };
  await Promise.all([network.start("n1"), network.start("n2")]);
  assert.ok((await pay(node(), 0)) >= block);
  assert.deepEqual(await ask("qbft_getValidatorsByBlockNumber", String(block - 1)), [n1, n2, n3, n4].toSorted());
  assert.deepEqual(await ask("qbft_getValidatorsByBlockNumber", "latest"), validators);
  assert.deepEqual(await ask("qbft_getPendingVotes"), {});
  assert.deepEqual(
    report().doubleVotes.map(({ second }) => second.voter),
    [n4],
  );

  // The keys were not lost after all. Nodes that disagree are named, but their word alone turns no client away.
  network.settings = original;
  const returning = [network.start("n3"), network.start("n4")];
  await until("both are named", () => [n3, n4].every((key) => report().differing.includes(key)), CHAIN_MS);
  await pay(node(), 1);
  await Promise.all(returning);
  assert.deepEqual(network.problems, []);
});
