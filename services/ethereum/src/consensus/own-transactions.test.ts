import assert from "node:assert/strict";
import { test } from "node:test";

import { addresses, extend, open, transfer } from "../execution-client.fixture.ts";
import { OwnTransactions } from "./own-transactions.ts";

test("transactions are sent again until a block contains them", async () => {
  const client = await open();
  const sent: Uint8Array[] = [];
  const own = new OwnTransactions(client, (transaction) => sent.push(transaction));
  const [first, second] = [transfer(0, 0, addresses[1]!), transfer(1, 0, addresses[1]!)];
  for (const tx of [first, second]) await own.add(tx);
  own.sendAgain();
  const both = [first.serialize(), second.serialize()];
  assert.deepEqual(sent, [...both, ...both]);
  await client.chain.adopt((await extend(client, client.chain.head, first)).hash);
  own.sendAgain();
  assert.deepEqual(sent.slice(4), [second.serialize()]);
});

test("a transaction from another node is sent again if it stays in the pool", async () => {
  const client = await open();
  const sent: Uint8Array[] = [];
  const own = new OwnTransactions(client, (transaction) => sent.push(transaction));
  const tx = transfer(0, 0, addresses[1]!);
  await client.pool.add(tx);
  own.sendAgain();
  assert.deepEqual(sent, []);
  own.sendAgain();
  assert.deepEqual(sent, [tx.serialize()]);
});
