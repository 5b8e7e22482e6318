import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as otherEvents } from "node:timers/promises";

import { StateView } from "../execution/state-view.ts";
import { addresses, extend, open, transfer } from "../execution-client.fixture.ts";
import { chainMethods } from "./chain-methods.ts";
import { rawMethods } from "./raw-methods.ts";
import { stateMethods } from "./state-methods.ts";

test("eth_syncing reports the progress of a node until it has caught up", async () => {
  const client = await open();
  const { chain } = client;
  const node = { client, version: "", send: () => assert.fail(), peers: () => 1 };
  const syncing = chainMethods({ ...node, catchUp: () => ({ from: 0, to: 2 }) })["eth_syncing"]!;
  await chain.adopt((await extend(client, chain.head)).hash);
  assert.deepEqual(syncing([]), { startingBlock: "0x0", currentBlock: "0x1", highestBlock: "0x2" });
  await chain.adopt((await extend(client, chain.head)).hash);
  assert.equal(syncing([]), false);
});

/** Returns a node with one transaction in its pool, and a block with that transaction, which `mine` makes the head. */
async function beforeMining() {
  const client = await open();
  const node = { client, version: "", send: () => assert.fail(), peers: () => 1 };
  const tx = transfer(0, 0, addresses[1]!);
  const [hash, block] = [await client.pool.add(tx), await extend(client, client.chain.head, tx)];
  const methods = { ...chainMethods(node), ...rawMethods(node), ...stateMethods(node) };
  return { client, methods, hash, mine: () => client.chain.adopt(block.hash) };
}

for (const name of ["eth_getTransactionByHash", "eth_getRawTransactionByHash"]) {
  test(`${name} finds a transaction that is mined during the call`, async (t) => {
    const { client, methods, hash, mine } = await beforeMining();
    const find = client.chain.find.bind(client.chain);
    t.mock.method(client.chain, "find", () => find(hash).then((found) => mine().then(() => found)));
    assert.notEqual(await methods[name]!([hash]), null);
  });

  test(`${name} finds a transaction that a reorganisation is returning to the pool`, async (t) => {
    const { client, methods, hash, mine } = await beforeMining();
    await mine();
    const write = client.nodes.write.bind(client.nodes);
    let answer: unknown = null;
    t.mock.method(client.nodes, "write", async (...changes: Parameters<typeof write>) => {
      await write(...changes);
      answer = methods[name]!([hash]);
      await otherEvents();
    });
    await client.chain.adopt(client.chain.genesis.hash);
    assert.notEqual(await answer, null);
  });
}

test("the pending nonce counts a transaction that is mined during the call", async (t) => {
  const { client, methods, mine } = await beforeMining();
  const account = await client.stateAfter(client.chain.head).account(addresses[0]!);
  await client.chain.adopt(client.chain.head.hash); // This empties the cache of accounts.
  t.mock.method(StateView.prototype, "account", () => mine().then(() => account), { times: 1 });
  assert.equal(await methods["eth_getTransactionCount"]!([String(addresses[0]), "pending"]), "0x1");
});
