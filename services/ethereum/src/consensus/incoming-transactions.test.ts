import assert from "node:assert/strict";
import { test } from "node:test";

import { type Input, RLP } from "@ethereumjs/rlp";
import { createTx } from "@ethereumjs/tx";
import { until } from "@quorate/testkit/wait";

import { addresses, keys, open, rules, settings, transfer } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { readTransaction } from "../pool/validation.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { IncomingTransactions } from "./incoming-transactions.ts";

test("a node that sends malformed transactions is ignored, and others are not", async () => {
  const client = await open();
  const relayed: Uint8Array[] = [];
  const incoming = new IncomingTransactions((transaction) => relayed.push(transaction));
  const [first, second] = [transfer(0, 0, addresses[1]!), transfer(1, 0, addresses[1]!)];
  const malformed = Array.from({ length: 5 }, () => Uint8Array.of(0xc0));
  await incoming.receive(client, "a", [...malformed, first.serialize()]);
  await incoming.receive(client, "a", [first.serialize()]);
  assert.equal(client.pool.size, 0);
  // A well-formed transaction that the pool refuses, such as a duplicate, does not count against the peer.
  const repeated = Array.from({ length: 6 }, () => second.serialize());
  await incoming.receive(client, "b", [...repeated, first.serialize()]);
  assert.equal(client.pool.size, 2);
  assert.deepEqual(relayed, [second.serialize(), first.serialize()]);
});

test("the queue of transactions that wait for verification is bounded", async () => {
  const client = await open();
  const incoming = new IncomingTransactions(() => {});
  const bytes = transfer(0, 0, addresses[1]!).serialize();
  await incoming.receive(client, "a", [bytes, new Uint8Array(4 << 20)]);
  assert.equal(client.pool.size, 0);
});

function withoutFee(gasLimit: number): Uint8Array {
  const fields = { type: 2, to: addresses[1]!, gasLimit, maxFeePerGas: 0, maxPriorityFeePerGas: 0 };
  return createTx(fields, { common: rules }).sign(keys[0]!).serialize();
}

test("unless gas is free, another node's transaction needs a fee as a client's does", async () => {
  const client = await open();
  await new IncomingTransactions(() => {}).receive(client, "a", [withoutFee(21_000)]);
  assert.equal(client.pool.size, 0);
});

test("a node whose transactions have taken too much time waits, even if the pool took them, and others do not", async (t) => {
  const client = await ExecutionClient.open(new MemoryStore(), { ...settings, freeGas: true });
  // The clock advances only while a transaction is read, which seems to take a second.
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  t.mock.method(client.pool, "get", () => void (nowMs += 1000), { times: 1 });
  const senders: string[] = [];
  const incoming = new IncomingTransactions((_transaction, from) => senders.push(from));
  const flood = incoming.receive(client, "a", [withoutFee(21_000), withoutFee(21_001)]);
  await until("the first is taken", () => senders.length > 0);
  await incoming.receive(client, "b", [withoutFee(21_002)]);
  incoming.close();
  await flood;
  assert.deepEqual(senders, ["a", "b"]);
});

test("a transaction that has a list in place of a string, or the reverse, is malformed", () => {
  const address = addresses[1]!.bytes;
  const list = Array.from({ length: 32 }, () => 1);
  const signature = [0, 1, 1];
  const cases: readonly (readonly [type: number, ...lists: Input[]])[] = [
    [2, [[list.slice(0, 20), []]]],
    [2, [[address, [list]]]],
    [2, [[address, ""]]],
    [2, ""],
    [4, [], [[7, list.slice(0, 20), 0, ...signature]]],
  ];
  for (const [type, ...lists] of cases) {
    const bytes = Uint8Array.of(type, ...RLP.encode([7, 0, 1, 3e9, 90_000, address, 0, "", ...lists, ...signature]));
    assert.throws(() => readTransaction(bytes, rules), /^Rejection: rlp: Invalid EIP-(2930|7702) transaction/);
  }
});

test("a message that has been handled frees its space in the verification queue", async () => {
  const client = await open();
  const incoming = new IncomingTransactions(() => {});
  for (let i = 0; i < 32; i++) await incoming.receive(client, `peer${i}`, [new Uint8Array((1 << 20) - 512)]);
  await incoming.receive(client, "a", [transfer(0, 0, addresses[1]!).serialize()]);
  assert.equal(client.pool.size, 1);
});

test("a peer's transactions are taken although unknown nodes have filled the verification queue", async () => {
  const client = await open();
  const senders: string[] = [];
  const incoming = new IncomingTransactions((_transaction, from) => senders.push(from));
  const large = new Uint8Array((4 << 20) - 512);
  await Promise.all([
    ...Array.from({ length: 8 }, (_, i) => incoming.receive(client, `unknown${i}`, [large])),
    incoming.receive(client, "unknown8", [transfer(0, 0, addresses[1]!).serialize()]),
    incoming.receive(client, "peer", [transfer(1, 0, addresses[1]!).serialize()], true),
  ]);
  assert.deepEqual(senders, ["peer"]);
});
