import assert from "node:assert/strict";
import { test } from "node:test";

import { RLP } from "@ethereumjs/rlp";
import { createAddressFromString, hexToBytes } from "@ethereumjs/util";
import { createVM, runBlock } from "@ethereumjs/vm";

import { encodePayload, type BlockAttributes } from "./chain/executor.ts";
import { createGenesis } from "./execution/genesis.ts";
import { hashOf } from "./execution/transactions.ts";
import { addresses, extend, genesis, open, attributes, rules, settings, transfer } from "./execution-client.fixture.ts";
import { ExecutionClient } from "./execution-client.ts";
import { TransactionPool } from "./pool/pool.ts";
import { MemoryStore } from "./storage/memory-store.ts";

/** Executes a block's payload on top of the genesis block. */
function execute({ chain, executor }: ExecutionClient, payload: Uint8Array, expected?: BlockAttributes) {
  return executor.execute(payload, chain.genesis, expected ?? attributes(chain.genesis));
}

test("another node executes a block to the same header", async () => {
  const [proposer, validator] = [await open(), await open()];
  const block = await extend(
    proposer,
    proposer.chain.genesis,
    transfer(0, 0, addresses[1]!),
    transfer(0, 1, addresses[2]!),
  );
  assert.equal(block.block.transactions.length, 2);
  const verdict = await execute(validator, encodePayload(block));
  assert.equal(verdict.type === "valid" && verdict.block.hash, block.hash);
});

test("the library's own replay of a block gives the same roots", async () => {
  const client = await open();
  const first = await extend(client, client.chain.genesis, transfer(0, 0, addresses[1]!));
  const second = await extend(client, first, transfer(1, 0, addresses[2]!));
  const vm = await createVM({ common: rules });
  await createGenesis(vm, rules, genesis);
  for (const { block } of [first, second]) {
    // The library's `runBlock` throws if a root, the bloom filter or the gas used differs from the header.
    await runBlock(vm, { block, skipHeaderValidation: true });
  }
});

test("a block with another state root, gas or timestamp is invalid", async () => {
  const [proposer, validator] = [await open(), await open()];
  const block = await extend(proposer, proposer.chain.genesis, transfer(0, 0, addresses[1]!));
  const payload = encodePayload(block);
  const at = Buffer.from(payload).indexOf(block.stateRoot);
  payload[at]! ^= 1;
  const verdict = await execute(validator, payload);
  assert.equal(verdict.type, "invalid");
  const early = { ...attributes(proposer.chain.genesis), timestamp: genesis.timestamp };
  const stale = await proposer.executor.build(proposer.chain.genesis, early, []);
  const refusal = await execute(validator, encodePayload(stale), early);
  assert.match(refusal.type === "invalid" ? refusal.reason : "", /timestamp/);
  for (const bytes of [Buffer.of(), Buffer.of(0xc0), Buffer.of(0xc2, 0xc0, 0xc0), payload.slice(9)]) {
    assert.equal((await execute(validator, bytes)).type, "invalid");
  }
});

test("a known header with other transactions is invalid", async () => {
  const client = await open();
  const { genesis: parent } = client.chain;
  const own = await extend(client, parent, transfer(0, 0, addresses[1]!));
  const other = await extend(client, parent, transfer(1, 0, addresses[2]!));
  const [header] = own.block.raw();
  const [, transactions] = other.block.raw();
  assert.equal((await execute(client, encodePayload(own))).type, "valid");
  assert.equal((await execute(client, RLP.encode([header, transactions]))).type, "invalid");
});

test("a failed read of the disk does not make a block invalid", async () => {
  const store = new MemoryStore();
  const before = await ExecutionClient.open(store, settings);
  const first = await extend(before, before.chain.genesis, transfer(0, 0, addresses[1]!));
  await before.chain.adopt(first.hash);
  const second = await before.executor.build(first, attributes(first), [transfer(0, 1, addresses[1]!)]);
  const { chain, executor } = await ExecutionClient.open(store, settings);
  const get = store.get.bind(store);
  // Make reads of the state trie fail. Its nodes' keys begin with "s".
  store.get = async (key) => {
    if (key.startsWith("s")) throw new Error("input/output error");
    return get(key);
  };
  const verdict = executor.execute(encodePayload(second), chain.head, attributes(chain.head));
  await assert.rejects(verdict, /cannot be read/);
});

test("a reorganisation returns transactions to the pool, and the other branch's are canonical", async () => {
  const client = await open();
  const { chain, pool } = client;
  const [left, right] = [transfer(0, 0, addresses[1]!), transfer(1, 0, addresses[2]!)];
  const a1 = await extend(client, chain.genesis, left);
  await chain.adopt(a1.hash);
  assert.equal((await chain.find(hashOf(left)))?.block.hash, a1.hash);
  const b1 = await extend(client, chain.genesis, right);
  const b2 = await extend(client, b1);
  const change = await chain.adopt(b2.hash);
  assert.deepEqual(
    change.removed.map(({ hash }) => hash),
    [a1.hash],
  );
  assert.deepEqual(
    change.added.map(({ hash }) => hash),
    [b1.hash, b2.hash],
  );
  assert.equal(await chain.find(hashOf(left)), undefined);
  assert.ok(pool.get(hashOf(left)));
  const next = await client.executor.build(b2, attributes(b2), client.candidates());
  assert.equal(hashOf(next.block.transactions[0]!), hashOf(left));
  const { balance } = await client.stateAfter(chain.head).account(addresses[2]!);
  assert.equal(balance, 10_000n * 10n ** 18n + 1n);
});

test("a transaction that no block can contain leaves the pool", async () => {
  const client = await open();
  const { chain, pool } = client;
  const [bad, good] = [transfer(0, 0, addresses[2]!, 9n), transfer(1, 0, addresses[2]!)];
  for (const tx of [bad, good]) await pool.add(tx);
  // Give the sender code, which invalidates its transaction because contracts may not send any (EIP-3607).
  await client.edit((vm) => vm.stateManager.putCode(addresses[0]!, Uint8Array.of(0)));
  const { head } = chain;
  const { block } = await client.executor.build(head, attributes(head), client.candidates());
  assert.deepEqual(block.transactions.map(hashOf), [hashOf(good)]);
  assert.deepEqual(client.candidates(), [good]);
  const message = "invalid sender address, address is not EOA";
  assert.deepEqual(pool.dropped(hashOf(bad)), { reason: "invalid", message });
});

test("a transaction that is checked while a block arrives can be executed", async () => {
  const client = await open();
  const { chain } = client;
  const [first, second] = [transfer(0, 0, addresses[1]!), transfer(0, 1, addresses[1]!)];
  const block = await extend(client, chain.genesis, first);
  const pool = new TransactionPool({
    head: () => chain.head,
    gasLimit: () => client.gasLimit,
    accountOf: async (address) => {
      const account = await client.stateAfter(chain.head).account(address);
      if (chain.head === chain.genesis) await pool.onHead(await chain.adopt(block.hash));
      return account;
    },
  });
  await pool.add(second);
  assert.deepEqual(pool.executable(0n), [second]);
});

test("the most profitable transactions are first, and those of one sender in their order", async () => {
  const client = await open();
  const txs = [
    transfer(0, 1, addresses[5]!, 9n),
    transfer(0, 0, addresses[5]!, 2n),
    transfer(1, 0, addresses[5]!, 5n),
    transfer(2, 0, addresses[5]!, 1n),
    transfer(3, 1, addresses[5]!, 99n),
  ];
  for (const tx of txs) await client.pool.add(tx);
  const order = client.candidates().map((tx) => `${tx.getSenderAddress().toString()} ${tx.nonce}`);
  assert.deepEqual(order, [
    `${addresses[1]!.toString()} 0`,
    `${addresses[0]!.toString()} 0`,
    `${addresses[0]!.toString()} 1`,
    `${addresses[2]!.toString()} 0`,
  ]);
});

test("the contract of EIP-2935 returns the hashes of earlier blocks", async () => {
  const client = await open();
  const first = await extend(client, client.chain.genesis);
  const second = await extend(client, first);
  const to = createAddressFromString("0x0000f90827f1c53a10cb7a02335b175320002935");
  const data = hexToBytes(`0x${"1".padStart(64, "0")}`);
  const { execResult } = await client.call(second, (vm) => vm.evm.runCall({ to, data, block: second.block }));
  assert.deepEqual(execResult.returnValue, hexToBytes(first.hash));
});

test("the pending block has its own state, of which nothing is stored", async () => {
  const keys = new Set<string>();
  const store = new MemoryStore();
  const write = store.write.bind(store);
  store.write = (changes) => {
    for (const [key] of changes) keys.add(key);
    return write(changes);
  };
  const client = await ExecutionClient.open(store, settings);
  const { chain, pool } = client;
  await pool.add(transfer(0, 0, addresses[1]!));
  for (let timestamp = 2_000_000; timestamp < 2_000_100; timestamp++) {
    client.nextAttributes = () => ({ ...attributes(chain.genesis), timestamp });
    const pending = await client.pending();
    const { nonce } = await client.stateAfter(pending).account(addresses[0]!);
    const called = await client.call(pending, (vm) => vm.stateManager.getAccount(addresses[0]!));
    assert.deepEqual([nonce, called?.nonce], [1n, 1n]);
  }
  const before = keys.size;
  await extend(client, chain.genesis);
  assert.ok(keys.size < before + 20, `${keys.size - before} new keys`);
});
