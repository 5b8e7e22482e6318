import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { call } from "../clients/node.fixture.ts";
import { CHAIN_MS, type Running, startNetwork, transfer } from "./network.fixture.ts";

const KINDS = ["bft", "proof-of-stake", "proof-of-authority", "proof-of-work"] as const;
const isLong = process.env["QUORATE_SEEDS"] === undefined;

async function isIncluded(hash: unknown, nodes: Iterable<Running>): Promise<void> {
  for (const { url } of nodes) {
    const isIn = async () => (await call(url, "eth_getTransactionReceipt", hash)).result !== null;
    await until(`a block of ${url} has the transaction`, isIn, CHAIN_MS);
  }
}

for (const kind of isLong ? KINDS : KINDS.slice(0, 1)) {
  test(`by ${kind}, nodes that are no members follow through each other, and outlive their contact`, async (t) => {
    const isConsortium = kind === "bft";
    const network = await startNetwork(t, { kind, isConsortium, acceptsFollowers: true });
    const { running } = network;
    const first = await network.follow("f1", running.get("n1")!);
    const second = await network.follow("f2", first);
    const third = await network.follow("f3", second, running.get("n2")!);
    await isIncluded(await transfer(second.url, 0), running.values());
    await first.stop();
    await running.get("n1")!.stop();
    await isIncluded(await transfer(second.url, 1), [second, third, running.get("n4")!]);
    if (!isConsortium) assert.equal(running.get("n4")!.chain.stats()["neighbours"], 0);
    assert.deepEqual(network.problems, []);
  });
}
