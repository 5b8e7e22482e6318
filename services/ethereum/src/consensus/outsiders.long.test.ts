/**
 * Looks for transactions with which anybody could halt a chain. The pool may refuse a transaction. But once it has
 * accepted one, a proposer must be able to build a block, and a node that has never seen the transaction must accept
 * that block, follow it and read it back. Otherwise every proposer would fail on the same transaction.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Input, RLP } from "@ethereumjs/rlp";
import { createLegacyTx } from "@ethereumjs/tx";

import { encodePayload } from "../chain/executor.ts";
import { addresses, genesis, keys, attributes, rules, settings, transfer } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { hashOf } from "../execution/transactions.ts";
import { NETWORK_GAS } from "../genesis/parameters.ts";
import { readTransaction } from "../pool/validation.ts";
import { Rejection } from "../pool/rejection.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { networkChain } from "./network-node.ts";
import { SlowTransactions } from "./slow-transactions.ts";

const FREE = { ...settings, freeGas: true, genesis: { ...genesis, baseFeePerGas: 0n } };

const filled = (length: number, byte: number): Uint8Array => new Uint8Array(length).fill(byte);
const TO = filled(20, 7);
const { r = 0n, s = 0n } = transfer(0, 0, addresses[1]!);
const GAS = 400_000;
const ACCESS = [[TO, [filled(32, 1)]]];
const CALL = [settings.chainId, 0, 0, 0, GAS, TO, 0, filled(1, 1), ACCESS];

/** The RLP fields of a valid transaction of each type. */
const VALID: readonly (readonly Input[])[] = [
  [0, 0, GAS, TO, 0, filled(1, 1), 35 + 2 * settings.chainId, r, s],
  [...CALL.toSpliced(2, 1), 0, r, s],
  [...CALL, 0, r, s],
  [...CALL, 1, [filled(32, 1)], 0, r, s],
  [...CALL, [[settings.chainId, TO, 0, 0, r, s]], 0, r, s],
];

/** Values at the edges of what a field may hold, and values of the wrong shape. */
const ODD: readonly Input[] = [
  0,
  2,
  27,
  [],
  [[]],
  [1],
  filled(1, 0),
  Uint8Array.of(0, 1),
  filled(8, 255),
  filled(20, 0),
  filled(32, 255),
  filled(33, 1),
];

/** Yields the value with each of its parts in turn replaced by an odd value, and each of its lists made longer. */
function* altered(value: Input): Generator<Input> {
  yield* ODD;
  if (!Array.isArray(value)) return;
  yield [...value, 1];
  for (const [i, part] of value.entries()) {
    for (const other of altered(part)) yield value.with(i, other);
  }
}

function encoded(type: number, fields: Input): Uint8Array {
  return Buffer.concat([type === 0 ? new Uint8Array() : Uint8Array.of(type), RLP.encode(fields)]);
}

function senderOf(bytes: Uint8Array): readonly `0x${string}`[] {
  try {
    return [readTransaction(bytes, rules).getSenderAddress().toString()];
  } catch {
    return [];
  }
}

/** Offers each transaction to a proposer, and has a block made of those that its pool accepts. Returns their number. */
async function survive(transactions: readonly Uint8Array[]): Promise<number> {
  // An altered transaction keeps its signature, which then yields an unknown sender. Give each of them ether.
  const senders = transactions.flatMap(senderOf).map((sender) => [sender, { balance: 2n ** 200n }] as const);
  const accounts = new Map([...genesis.accounts, ...senders]);
  const funded = { ...FREE, genesis: { ...FREE.genesis, accounts } };
  const store = new MemoryStore();
  const proposer = await ExecutionClient.open(new MemoryStore(), funded);
  const other = await ExecutionClient.open(store, funded);
  // A pool reads the authorizations of a block only if it has transactions.
  await other.pool.add(transfer(0, 5, addresses[1]!));
  let included = 0;
  for (const bytes of transactions) {
    const text = Buffer.from(bytes).toString("hex");
    try {
      await proposer.pool.add(readTransaction(bytes, proposer.rules));
    } catch (error) {
      assert.ok(error instanceof Rejection, `${String(error)}: ${text}`);
      continue;
    }
    const { head } = proposer.chain;
    const block = await proposer.executor.build(head, attributes(head), proposer.candidates());
    const verdict = await other.executor.execute(encodePayload(block), other.chain.head, attributes(head));
    assert.ok(verdict.type === "valid", `${JSON.stringify(verdict.type === "invalid" && verdict.reason)}: ${text}`);
    for (const [{ chain }, own] of [
      [proposer, block],
      [other, verdict.block],
    ] as const) {
      await chain.add(own);
      await chain.adopt(own.hash);
    }
    included += block.receipts.length;
  }
  const { chain } = await ExecutionClient.open(store, funded);
  for (let height = 0; height <= chain.head.block.header.number; height++) {
    assert.equal((await chain.at(height))?.hash, (await proposer.chain.at(height))?.hash);
  }
  return included;
}

for (const [type, fields] of VALID.entries()) {
  test(`no unusual field in a transaction of type ${type} halts a chain`, async () => {
    const all = [[...fields], ...altered([...fields])].map((each) => encoded(type, each));
    assert.ok((await survive(all)) > 10);
  });
}

test("no unusual input to a precompiled contract halts a chain", async () => {
  const contracts = [...Array.from({ length: 17 }, (_, i) => i + 1), 0x100];
  const inputs = [1, 96, 128, 160, 192, 213, 256, 288, 384, 512].flatMap((length) => {
    return [0, 255].map((byte) => filled(length, byte));
  });
  const all = contracts.flatMap((contract) => {
    const to = Buffer.from(contract.toString(16).padStart(40, "0"), "hex");
    return inputs.map((data) => encoded(2, VALID[2]!.with(5, to).with(7, data)));
  });
  assert.equal(await survive(all), all.length);
});

test("with unlimited free gas, a proposer leaves out endless transactions and includes the others", async () => {
  const gasLimit = 2n ** 52n;
  const client = await ExecutionClient.open(new MemoryStore(), {
    ...FREE,
    hardfork: "prague",
    genesis: { ...FREE.genesis, gasLimit },
  });
  const { chain, pool } = client;
  const endless = { gasLimit: gasLimit / 4n };
  const fields = [
    // An endless loop, and 2^32 - 1 rounds of the precompiled contract BLAKE2F.
    { ...endless, data: Uint8Array.of(0x5b, 0x5f, 0x56) },
    { ...endless, to: Uint8Array.of(...filled(19, 0), 9), data: filled(213, 0).fill(255, 0, 4) },
    { gasLimit: 21_000, to: TO },
  ];
  const [loop, rounds, payment] = fields.map((each, i) => {
    return createLegacyTx(each, { common: client.rules }).sign(keys[i]!);
  });
  for (const tx of [loop!, rounds!, payment!]) await pool.add(tx);
  const proposer = new SlowTransactions(client, { limitMs: () => 500, validators: () => [] });
  for (const slow of [loop!, rounds!]) {
    const { block } = await proposer.build(chain.head, attributes(chain.head), new AbortController().signal);
    assert.deepEqual([block.transactions.map(hashOf), block.header.extraData], [[hashOf(payment!)], slow.hash()]);
    pool.drop(hashOf(slow));
  }
});

test("under Besu's usual gas limit, validators take neither a transaction nor a block with too much gas", async () => {
  const chain = networkChain({
    rules: { chainId: 7, hardfork: "prague", freeGas: true },
    genesis: { gasLimit: 2n ** 53n - 1n },
  });
  const honest = await ExecutionClient.open(new MemoryStore(), chain);
  const faulty = await ExecutionClient.open(new MemoryStore(), { ...chain, usableGas: undefined });
  const { head } = honest.chain;
  // An invalid instruction uses up all of a transaction's gas at once.
  const burning = (gasLimit: bigint, sender: number) => {
    const fields = { gasLimit, data: Uint8Array.of(0xfe) };
    return createLegacyTx(fields, { common: honest.rules }).sign(keys[sender]!);
  };
  await assert.rejects(honest.pool.add(burning(NETWORK_GAS + 1n, 0)), /exceeds block gas limit/);
  const both = [burning(NETWORK_GAS, 0), burning(NETWORK_GAS, 1)];
  const own = await honest.executor.build(head, attributes(head), both);
  assert.equal(own.receipts.length, 1);
  const payload = encodePayload(await faulty.executor.build(head, attributes(head), both));
  assert.deepEqual(await honest.executor.execute(payload, head, attributes(head)), {
    type: "invalid",
    reason: "the transactions exceed the gas limit",
  });
});
