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
  test(`by ${kind}, nodes that are no validators follow through each other, and outlive their contact`, async (t) => {
    const isConsortium = kind === "bft";
    const network = await startNetwork(t, { kind, acceptsFollowers: !isConsortium, listed: ["n5", "n6"] });
    const { running } = network;
    // In a consortium, the public reaches only the followers that the validators list.
    const [one, other] = isConsortium ? [await network.start("n5"), await network.start("n6")] : running.values();
    const first = await network.follow("f1", one!);
    const second = await network.follow("f2", first);
    const third = await network.follow("f3", second, other!);
    await isIncluded(await transfer(second.url, 0), running.values());
    await first.stop();
    await one!.stop();
    await isIncluded(await transfer(second.url, 1), [second, third, running.get("n4")!]);
    if (!isConsortium) assert.equal(running.get("n4")!.chain.stats()["neighbours"], 0);
    assert.deepEqual(network.problems, []);
  });
}

test("a follower that no peer accepts has no state, and so answers nothing", async (t) => {
  const network = await startNetwork(t, { kind: "bft" });
  const follower = await network.follow("f1", network.running.get("n1")!);
  assert.match(
    Object.values(follower.chain.linkProblems).join(),
    /accepts only validators and the keys in its --peers/,
  );
  const response = await fetch(follower.url, {
    method: "POST",
    body: '{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}',
  });
  assert.deepEqual([response.status, await response.text()], [503, `${follower.chain.fault}\n`]);
  assert.equal(
    await follower.chain.openBackup({ flags: "", genesisFile: "", isByzantine: true }, true),
    follower.chain.fault,
  );
  assert.equal(follower.chain.inspection, undefined);
});
