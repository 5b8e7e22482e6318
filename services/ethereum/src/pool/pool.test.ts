import assert from "node:assert/strict";
import { test } from "node:test";

import { createTx } from "@ethereumjs/tx";
import { Account, eoaCode7702SignAuthorization } from "@ethereumjs/util";

import { addresses, extend, keys, open, rules, settings, transfer } from "../execution-client.fixture.ts";
import { hashOf } from "../execution/transactions.ts";
import { ExecutionClient } from "../execution-client.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { TransactionPool } from "./pool.ts";

async function poolOf(limit: number, freeGas: boolean = false): Promise<TransactionPool> {
  const client = await open();
  const { head } = client.chain;
  return new TransactionPool({
    limit,
    freeGas,
    head: () => head,
    gasLimit: () => client.gasLimit,
    accountOf: (address) => client.stateAfter(head).account(address),
  });
}

test("a full pool drops its cheapest transaction for a better one, and refuses others", async () => {
  const pool = await poolOf(3);
  const [cheap, ...others] = [1n, 5n, 9n].map((tip, i) => transfer(i, 0, addresses[9]!, tip));
  for (const tx of [cheap!, ...others]) await pool.add(tx);
  await assert.rejects(pool.add(transfer(3, 0, addresses[9]!, 1n)), /^Rejection: txpool is full$/);
  const better = transfer(4, 0, addresses[9]!, 7n);
  await pool.add(better);
  assert.deepEqual(pool.executable(0n), [others[1], better, others[0]]);
  assert.equal(pool.dropped(hashOf(cheap!))?.reason, "evicted");
});

function free(from: number, nonce: number, gasLimit: number, fees: object = {}) {
  const fields = { type: 2, nonce, to: addresses[9]!, gasLimit, maxFeePerGas: 0, maxPriorityFeePerGas: 0, ...fees };
  return createTx(fields, { common: rules }).sign(keys[from]!);
}

test("with free gas, transactions go in their order of arrival, whatever gas they ask for and whatever they offer", async () => {
  const pool = await poolOf(10, true);
  const arrived = [
    free(0, 0, 21_000),
    free(1, 0, 60_000),
    free(2, 0, 21_000, { maxFeePerGas: 1 }),
    free(0, 1, 21_000),
    free(3, 0, 21_000, { maxFeePerGas: 5, maxPriorityFeePerGas: 5 }),
  ];
  for (const tx of arrived) await pool.add(tx);
  assert.deepEqual(pool.executable(0n), arrived);
});

test("with free gas, only one block's gas of an account's transactions is in line, and the rest join at the end", async () => {
  const genesis = { ...settings.genesis, baseFeePerGas: 0n };
  const client = await ExecutionClient.open(new MemoryStore(), { ...settings, genesis, freeGas: true });
  const { chain, pool } = client;
  const [a, b, c] = [0, 1, 2].map((nonce) => free(0, nonce, 16e6, { maxFeePerGas: 1 }));
  const [early, late] = [free(1, 0, 21_000), free(2, 0, 21_000)];
  for (const tx of [a!, b!, c!, early]) await pool.add(tx);
  assert.deepEqual(client.candidates(), [a, early, b, c]);
  await chain.adopt((await extend(client, chain.genesis, a!)).hash);
  await pool.add(late);
  assert.deepEqual(client.candidates(), [early, b, late, c]);
});

test("with free gas, a transaction behind a nonce gap reserves no place", async () => {
  const pool = await poolOf(10, true);
  const [second, other, first] = [free(0, 1, 21_000), free(1, 0, 21_000), free(0, 0, 21_000)];
  for (const tx of [second, other, first]) await pool.add(tx);
  assert.deepEqual(pool.executable(0n), [other, first, second]);
});

test("with free gas, a full pool evicts only what exceeds an account's share", async () => {
  const pool = await poolOf(3, true);
  const loops = [0, 1, 2].map((nonce) => free(0, nonce, 16e6));
  const payments = [free(1, 0, 21_000), free(2, 0, 21_000)];
  for (const tx of [...loops, payments[0]!]) await pool.add(tx);
  await assert.rejects(pool.add(loops[2]!), /txpool is full/);
  await pool.add(payments[1]!);
  assert.deepEqual(pool.executable(0n), [loops[0], ...payments]);
  await assert.rejects(pool.add(free(3, 0, 21_000, { maxFeePerGas: 9, maxPriorityFeePerGas: 9 })), /txpool is full/);
});

test("only permitted senders get into the pool", async () => {
  const senders = new Set([addresses[0]!.toString()]);
  const { pool } = await ExecutionClient.open(new MemoryStore(), { ...settings, senders });
  await pool.add(transfer(0, 0, addresses[9]!));
  await assert.rejects(pool.add(transfer(1, 0, addresses[9]!)), /Sender account not authorized/);
});

test("a dropped transaction names its replacement, until it returns or a block has it", async () => {
  const client = await open();
  const { chain, pool } = client;
  const [cheap, better] = [2_000_000_000n, 3_000_000_000n].map((gasPrice) => {
    const fields = { to: addresses[9]!, gasLimit: 21_000n, gasPrice };
    return createTx(fields, { common: rules }).sign(keys[0]!);
  });
  const hashes = [await pool.add(cheap!), await pool.add(better!)];
  const replacements = () => hashes.map((hash) => pool.dropped(hash)?.replacedBy);
  assert.deepEqual(replacements(), [hashes[1], undefined]);
  await chain.adopt((await extend(client, chain.genesis, cheap!)).hash);
  assert.deepEqual(replacements(), [undefined, hashes[0]]);
  await chain.adopt(chain.genesis.hash);
  pool.clear();
  assert.equal(pool.dropped(hashes[0]!)?.reason, "removed");
  await pool.add(cheap!);
  assert.equal(pool.dropped(hashes[0]!), undefined);
});

test("transactions behind a missing nonce give way to cheaper ones that can be executed", async () => {
  const pool = await poolOf(3);
  for (const nonce of [5, 6, 7]) await pool.add(transfer(0, nonce, addresses[9]!, 100n));
  const cheap = transfer(1, 0, addresses[9]!, 1n);
  await pool.add(cheap);
  assert.deepEqual(pool.executable(0n), [cheap]);
  await pool.add(transfer(2, 0, addresses[9]!, 1n));
  await pool.add(transfer(3, 0, addresses[9]!, 1n));
  await assert.rejects(pool.add(transfer(0, 8, addresses[9]!, 100n)), /txpool is full/);
});

test("large transactions take the place of several others", async () => {
  const pool = await poolOf(3);
  const fees = { maxFeePerGas: 3_000_000_000n, maxPriorityFeePerGas: 1n };
  const fields = { type: 2, to: addresses[1]!, gasLimit: 400_000n, data: new Uint8Array(8192) };
  await pool.add(createTx({ ...fields, ...fees }, { common: rules }).sign(keys[0]!));
  await assert.rejects(pool.add(transfer(1, 0, addresses[9]!, 1n)), /txpool is full/);
  const better = transfer(1, 0, addresses[9]!, 2n);
  await pool.add(better);
  assert.deepEqual(pool.executable(0n), [better]);
});

test("transactions that their sender can no longer pay are dropped", async () => {
  const client = await open();
  const { chain, pool } = client;
  const ether = 10n ** 18n;
  const payment = (from: number, nonce: number, value: bigint) => {
    const fees = { maxFeePerGas: 3_000_000_000n, maxPriorityFeePerGas: 1n };
    const fields = { type: 2, nonce, to: addresses[9]!, value, gasLimit: 21_000n, ...fees };
    return createTx(fields, { common: rules }).sign(keys[from]!);
  };
  // Each account has 10,000 ether.
  const [small, large] = [payment(0, 1, ether), payment(0, 2, 5_000n * ether)];
  const other = payment(1, 0, ether);
  for (const tx of [small, large, other]) await pool.add(tx);
  const { hash } = await extend(client, chain.genesis, payment(0, 0, 6_000n * ether));
  await chain.adopt(hash);
  // The tips are equal, so the sender that the block has just served comes last.
  assert.deepEqual(client.candidates(), [other, small]);
  assert.equal(pool.dropped(hashOf(large))?.reason, "unpayable");
  // The pool must also notice when a balance drops without any transaction from that account.
  await client.edit((vm) => vm.stateManager.putAccount(addresses[1]!, new Account()));
  assert.deepEqual(client.candidates(), [small]);
});

test("an authorization raises the nonce of its account, unless its block is replaced", async () => {
  const client = await open();
  const { chain, pool } = client;
  const later = transfer(1, 1, addresses[2]!);
  await pool.add(later);
  const authorization = { chainId: "0x07", address: addresses[9]!.toString(), nonce: "0x" } as const;
  const fees = { maxFeePerGas: 3_000_000_000n, maxPriorityFeePerGas: 1n };
  const authorizationList = [eoaCode7702SignAuthorization(authorization, keys[1]!)];
  const fields = { type: 4, to: addresses[2]!, gasLimit: 100_000n, authorizationList };
  const delegation = createTx({ ...fields, ...fees }, { common: rules }).sign(keys[0]!);
  assert.deepEqual(client.candidates(), []);
  const { hash } = await extend(client, chain.genesis, delegation);
  await chain.adopt(hash);
  assert.deepEqual(client.candidates(), [later]);
  await chain.adopt((await extend(client, chain.genesis)).hash);
  assert.deepEqual(client.candidates(), [delegation]);
  await chain.adopt(hash);
  assert.deepEqual(client.candidates(), [later]);
});

test("a long access list takes as much of the pool as it takes memory", async () => {
  const accessList = Array.from({ length: 100 }, () => ({ address: addresses[9]!.toString(), storageKeys: [] }));
  const [listing, plain] = [free(0, 0, 300_000, { accessList }), free(0, 0, 300_000, { data: new Uint8Array(3000) })];
  const pool = await poolOf(13, true);
  await pool.add(free(1, 0, 21_000));
  await assert.rejects(pool.add(listing), /txpool is full/);
  await pool.add(plain);
});

test("a full pool is not sorted again for each transaction that outbids only the last one", async () => {
  const pool = await poolOf(40);
  for (let nonce = 0; nonce < 39; nonce++) await pool.add(transfer(0, nonce, addresses[9]!, 100n));
  await pool.add(transfer(1, 0, addresses[9]!, 1n));
  await pool.add(transfer(2, 0, addresses[9]!, 2n));
  await assert.rejects(pool.add(transfer(3, 0, addresses[9]!, 3n)), /txpool is full/);
  await pool.add(transfer(4, 0, addresses[9]!, 101n));
});

test("transactions behind one that cannot pay for its blobs are not offered for a block, and make room for others", async () => {
  const pool = await poolOf(2, true);
  const blobs = { type: 3, maxFeePerBlobGas: 0, blobVersionedHashes: [`0x01${"0".repeat(62)}`] };
  for (const tx of [free(0, 0, 21_000, blobs), free(0, 1, 21_000)]) await pool.add(tx);
  assert.deepEqual(pool.executable(0n), []);
  const honest = free(1, 0, 21_000);
  await pool.add(honest);
  assert.deepEqual(pool.executable(0n), [honest]);
});

test("with free gas, transactions that ask for exactly one block's gas all keep their places", async () => {
  const pool = await poolOf(10, true);
  const half = Number((await open()).gasLimit / 2n);
  const arrived = [free(0, 0, half), free(0, 1, half), free(1, 0, 21_000)];
  for (const tx of arrived) await pool.add(tx);
  assert.deepEqual(pool.executable(0n), arrived);
});

test("with free gas, an account gains no places by replacing small transactions with large ones", async () => {
  const { gasLimit } = await open();
  const pool = await poolOf(10, true);
  const large = [0, 1, 2, 3].map((nonce) => free(0, nonce, Number(gasLimit / 2n)));
  for (const nonce of large.keys()) await pool.add(free(0, nonce, 21_000));
  const other = free(1, 0, 21_000);
  for (const tx of [...large.toReversed(), other]) await pool.add(tx);
  assert.equal(pool.executable(0n).indexOf(other), 2);
});

test("a replacement that evicts the transaction which it replaces frees that room only once", async () => {
  const pool = await poolOf(3);
  const large = { maxFeePerGas: 10n ** 10n, maxPriorityFeePerGas: 5, data: new Uint8Array(5000) };
  const [first, replacement] = [transfer(0, 0, addresses[9]!, 9n), free(0, 1, 100_000, large)];
  for (const tx of [first, transfer(0, 1, addresses[9]!), transfer(1, 0, addresses[9]!, 2n), replacement]) {
    await pool.add(tx);
  }
  assert.deepEqual(pool.executable(0n), [first, replacement]);
  await assert.rejects(pool.add(transfer(2, 0, addresses[9]!)), /txpool is full/);
});
