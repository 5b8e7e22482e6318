import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { alice } from "../clients/node.fixture.ts";
import { addressOf } from "./identity.ts";
import { keyOf, type Running, startNetwork, transfer, CHAIN_MS } from "./network.fixture.ts";
import { networkChain } from "./network-node.ts";

const ETHER = 10n ** 18n;
/** The new validator stakes as much as each initial one, so that its turn to propose comes soon. */
const STAKE = 100_000n * ETHER;

test("an account becomes a validator, is jailed, returns, and is punished for two votes", async (t) => {
  const key = keyOf("n5");
  const address = addressOf(key);
  const balance = (STAKE + ETHER).toString();
  const alloc = { [address]: { balance }, [alice.address]: { balance } };
  const chain = networkChain(31_337, JSON.stringify({ alloc }));
  const network = await startNetwork(t, { kind: "proof-of-stake", chain, downtimeBlocks: 8 });
  const founder = network.running.get("n1")!;
  const summary = async (node: Running) => {
    const validators = await node.chain.inspection!.validators();
    return validators.find((each) => each.address === address);
  };
  const becomes = (status: string, node = founder) => {
    return until(
      `${address} is ${status}`,
      async () => (await summary(node))?.status === status,
      CHAIN_MS,
    );
  };

  const fifth = await network.start("n5", key);
  assert.ok(await fifth.chain.inspection!.stake("deposit", STAKE));
  await becomes("active");
  await until(
    "the newcomer has proposed a block",
    async () => {
      const blocks = await founder.chain.inspection!.blocks(20);
      return blocks.some(({ proposer }) => proposer === address);
    },
    CHAIN_MS,
  );

  await fifth.stop();
  await becomes("jailed");
  await network.start("n5", key);
  await becomes("active");

  // Provoke a double vote by starting a second node with the same key. The two have different transactions, so they
  // propose different blocks, and each votes for its own.
  const twin = await network.start("n6", key);
  let nonce = 0;
  await until(
    "there is evidence",
    async () => {
      for (let i = 0; i < 20; i++) await transfer(twin.url, nonce++);
      return (await summary(founder))?.status === "expelled";
    },
    CHAIN_MS,
  );
  for (const node of network.running.values()) await becomes("expelled", node);
  const expected = { address, power: 0, stake: "0", status: "expelled", releasedAt: 0 };
  assert.deepEqual(await summary(founder), expected);
  const { height } = (await founder.chain.inspection!.blocks(1))[0]!;
  await until(
    "the chain goes on",
    async () => {
      return (await founder.chain.inspection!.blocks(1))[0]!.height > height + 3;
    },
    CHAIN_MS,
  );
  assert.deepEqual(network.problems, []);
});
