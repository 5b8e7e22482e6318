import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { Executor } from "../chain/executor.ts";
import { alice, call } from "../clients/node.fixture.ts";
import type { EngineKind } from "./engines.ts";
import { addressOf } from "./identity.ts";
import { keyOf, type Running, startNetwork, transfer, CHAIN_MS } from "./network.fixture.ts";

function isIn(url: string, hash: unknown): () => Promise<boolean> {
  return async () => (await call(url, "eth_getTransactionReceipt", hash)).result !== null;
}

/** Sends an endless loop that takes each node many slices to execute, but stays far below the time limit. */
async function sendSlow(url: string, nonce: number): Promise<unknown> {
  const fields = { data: "0x5b5f56", gas: 4_000_000n, gasPrice: 3_000_000_000n } as const;
  const raw = await alice.signTransaction({ ...fields, nonce, chainId: 31_337 });
  return (await call(url, "eth_sendRawTransaction", raw)).result;
}

async function run(t: TestContext, kind: EngineKind): Promise<void> {
  const network = await startNetwork(t, { kind, listed: ["n5"] });
  const [first, second, third, fourth] = [...network.running.values()] as Running[];
  const one = await transfer(first!.url, 0);
  for (const { url } of network.running.values()) await until("a block has it", isIn(url, one), CHAIN_MS);
  await fourth!.stop();
  const two = await transfer(second!.url, 1);
  await until("three validators go on", isIn(third!.url, two), CHAIN_MS);
  const slow = await sendSlow(first!.url, 2);
  await until("a block has a slow transaction", isIn(third!.url, slow), CHAIN_MS);
  const again = await network.start("n4");
  await until("the fourth catches up", isIn(again.url, two), CHAIN_MS);
  const follower = await network.start("n5");
  await until("a new node has executed all blocks", isIn(follower.url, two), CHAIN_MS);
  const three = await transfer(follower.url, 3);
  await until("its transactions reach the validators", isIn(first!.url, three), CHAIN_MS);
  const blocks = [first!, again, follower].map(async ({ url }) => {
    return (await call(url, "eth_getTransactionReceipt", two)).result;
  });
  const [receipt, ...others] = await Promise.all(blocks);
  for (const other of others) assert.deepEqual(other, receipt);
  assert.deepEqual(network.problems, []);
}

test("a node reports a block that it has executed with another result", async (t) => {
  const execute = t.mock.method(Executor.prototype, "execute");
  execute.mock.mockImplementationOnce(() => Promise.resolve({ type: "invalid", reason: "a bug" }));
  const { running } = await startNetwork(t, { kind: "proof-of-authority" });
  const counts = () => [...running.values()].flatMap((n) => n.chain.stats()["blocksRejected"] ?? []);
  await until("a node reports it", () => Promise.resolve(counts().length > 0), CHAIN_MS);
  assert.deepEqual(counts(), [1]);
});

test("clients of a node that restarts at once see none of its earlier blocks as new", async (t) => {
  // Use a single validator, so that there are no forks and no block is ever replaced.
  const validators = [addressOf(keyOf("n1"))];
  const network = await startNetwork(t, { kind: "proof-of-authority", validators });
  const first = network.running.get("n1")!;
  const heightOf = ({ chain }: Running): number => chain.stats()["height"]!;
  await until("the chain has some blocks", () => Promise.resolve(heightOf(first) >= 5), CHAIN_MS);
  const { result } = await call(first.url, "eth_getBlockByNumber", "latest", false);
  const last = result as { readonly number: string; readonly timestamp: string };
  await first.stop();
  const clock = t.mock.method(Date, "now", () => Number(last.timestamp) * 1000);
  const again = await network.start("n1");
  clock.mock.restore();
  const lowest = new Set<number>();
  await until(
    "the chain goes on",
    async () => {
      const height = Number((await call(again.url, "eth_blockNumber")).result);
      if (height < Number(last.number)) lowest.add(height);
      return height > Number(last.number);
    },
    CHAIN_MS,
  );
  assert.deepEqual([...lowest], []);
});

const KINDS = ["bft", "proof-of-stake", "proof-of-authority", "proof-of-work"] as const;
const isLong = process.env["QUORATE_SEEDS"] === undefined;

for (const kind of isLong ? KINDS : KINDS.slice(0, 1)) {
  test(`validators share a chain by ${kind}, and nodes catch up`, (t) => run(t, kind));
}
