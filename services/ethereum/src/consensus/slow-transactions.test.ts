import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { createTx, type TypedTransaction } from "@ethereumjs/tx";
import { createAddressFromPrivateKey } from "@ethereumjs/util";
import { until } from "@quorate/testkit/wait";

import { encodePayload, Executor } from "../chain/executor.ts";
import { fundedAccounts } from "../development/accounts.ts";
import { addresses, keys, attributes, rules, settings, transfer } from "../execution-client.fixture.ts";
import { hashOf } from "../execution/transactions.ts";
import { Stopwatch } from "../execution/stopwatch.ts";
import { WorldState } from "../execution/world-state.ts";
import { ExecutionClient } from "../execution-client.ts";
import { TransactionPool } from "../pool/pool.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { CHAIN_MS, keyOf, startNetwork } from "./network.fixture.ts";
import { SlowTransactions } from "./slow-transactions.ts";

const VALIDATORS = addresses.slice(0, 4).map((address) => ({ address: address.toString(), power: 1 }));
const PAYEE = addresses[9]!;
/** The keys of the usual accounts, followed by the keys of fifty further ones. */
const KEYS = [...keys, ...Array.from({ length: 50 }, (_, i) => keyOf(`worker ${i}`))];
const accounts = fundedAccounts(KEYS.map((key) => createAddressFromPrivateKey(key).toString()));

/** Returns a transaction that reads a slot, which takes 4 s in these tests, and then makes a call. */
function slowFrom(sender: number, nonce: number = 0): TypedTransaction {
  const fields = { nonce, data: "0x5f545f5f5f5f335afa", gasLimit: 1_000_000, gasPrice: 3_000_000_000n } as const;
  return createTx(fields, { common: rules }).sign(KEYS[sender]!);
}

/** Starts three of four validators and a follower, on clocks that only slow transactions advance. */
async function start(t: TestContext, { validators = VALIDATORS, freeGas = false, cpuShare = 1 } = {}) {
  const time = { nowMs: 0, limitsMs: [3000, 3000, 3000, 3000], meanwhile: async (): Promise<unknown> => undefined };
  t.mock.method(performance, "now", () => time.nowMs);
  t.mock.method(Stopwatch, "cpuMs", () => cpuShare * time.nowMs);
  t.mock.method(WorldState.prototype, "getStorage", async () => {
    await time.meanwhile();
    time.nowMs += 4000;
    return new Uint8Array();
  });
  const open = () =>
    ExecutionClient.open(new MemoryStore(), { ...settings, genesis: { ...settings.genesis, accounts }, freeGas });
  const clients = await Promise.all(time.limitsMs.map(open));
  const logged: unknown[] = [];
  const onSlow = (details: unknown) => logged.push(details);
  const builders = clients.map((client, i) => {
    return new SlowTransactions(client, { limitMs: () => time.limitsMs[i]!, validators: () => validators, onSlow });
  });
  const send = async (...all: TypedTransaction[]) => {
    for (const tx of all) for (const { pool } of clients) await pool.add(tx);
  };
  /**
   * Has a validator build a block, and all nodes adopt it. Returns its transactions, and the time that the build took.
   */
  const propose = async (validator: number) => {
    const [{ head }, startMs] = [clients[validator]!.chain, time.nowMs];
    const chosen = attributes(head, addresses[validator]);
    const built = await builders[validator]!.build(head, chosen, t.signal);
    const tookMs = time.nowMs - startMs;
    for (const { executor, chain } of clients) {
      const verdict = await executor.execute(encodePayload(built), chain.head, chosen);
      assert.ok(verdict.type === "valid");
      await chain.add(verdict.block);
      await chain.adopt(built.hash);
    }
    return [built.block.transactions.map(hashOf), tookMs] as const;
  };
  const reasons = (tx: TypedTransaction) => [...new Set(clients.map(({ pool }) => pool.dropped(hashOf(tx))?.reason))];
  return { time, send, propose, reasons, logged, clients };
}

test("all nodes drop a slow transaction once two of four validators have tried it, and its account goes on", async (t) => {
  const { send, propose, reasons, logged } = await start(t);
  const [slow, next, replacement] = [slowFrom(0), transfer(0, 1, PAYEE), transfer(0, 0, PAYEE)];
  await send(slow, next);
  assert.deepEqual(await propose(0), [[], 4000]);
  assert.deepEqual(await propose(0), [[], 0]);
  assert.deepEqual(logged, [{ hash: hashOf(slow), limitMs: 3000 }]);
  assert.deepEqual(reasons(slow), [undefined]);
  await propose(1);
  assert.deepEqual(reasons(slow), ["slow"]);
  await assert.rejects(send(slow), /takes the validators more than 3000 ms/);
  await send(replacement);
  assert.deepEqual(await propose(2), [[replacement, next].map(hashOf), 0]);
});

test("a slow transaction that returns later is dropped without being executed, unless the chain has more time", async (t) => {
  const { time, send, propose, reasons } = await start(t);
  const slow = slowFrom(0);
  for (const tookMs of [4000, 0]) {
    await send(slow);
    for (const validator of [0, 1]) assert.deepEqual(await propose(validator), [[], tookMs]);
    assert.deepEqual(reasons(slow), ["slow"]);
    time.nowMs += 60_000;
  }
  time.limitsMs.fill(5000);
  await send(slow);
  assert.deepEqual(await propose(0), [[hashOf(slow)], 4000]);
});

test("a validator that has reported a transaction accepts it in the block of a faster one", async (t) => {
  const { time, send, propose } = await start(t);
  time.limitsMs[1] = 5000;
  await send(slowFrom(0));
  await propose(0);
  assert.deepEqual(await propose(1), [[hashOf(slowFrom(0))], 4000]);
});

test("many slow transactions delay a block by only one time limit, and a transfer that arrives meanwhile is included", async (t) => {
  const { time, send, propose, reasons } = await start(t);
  const [slow, payment] = [[0, 1, 2].map((sender) => slowFrom(sender)), transfer(5, 0, PAYEE)];
  await send(...slow);
  time.meanwhile = () => send(payment);
  assert.deepEqual(await propose(0), [[hashOf(payment)], 4000]);
  time.meanwhile = () => Promise.resolve();
  for (const validator of [0, 0, 1, 1, 1]) await propose(validator);
  assert.deepEqual(slow.flatMap(reasons), ["slow", "slow", "slow"]);
});

test("one of three validators cannot have a transaction dropped", async (t) => {
  const { send, propose, reasons } = await start(t, { validators: VALIDATORS.slice(0, 3) });
  await send(slowFrom(0));
  await propose(0);
  assert.deepEqual(reasons(slowFrom(0)), [undefined]);
  await propose(1);
  assert.deepEqual(reasons(slowFrom(0)), ["slow"]);
});

test("reports count by voting power", async (t) => {
  const validators = VALIDATORS.with(2, { ...VALIDATORS[2]!, power: 10 });
  const { send, propose, reasons } = await start(t, { validators });
  await send(slowFrom(0));
  for (const validator of [0, 1]) await propose(validator);
  assert.deepEqual(reasons(slowFrom(0)), [undefined]);
  await propose(2);
  assert.deepEqual(reasons(slowFrom(0)), ["slow"]);
});

test("under proof of work, which has no validators, one report drops a transaction", async (t) => {
  const { send, propose, reasons } = await start(t, { validators: [] });
  await send(slowFrom(0));
  await propose(0);
  assert.deepEqual(reasons(slowFrom(0)), ["slow"]);
});

/** Returns a quick deployment with a lower tip than `slowFrom` pays. */
function deployment(sender: number, gasLimit: number, gasPrice: bigint = 2_000_000_000n): TypedTransaction {
  return createTx({ data: "0x00", gasLimit, gasPrice }, { common: rules }).sign(keys[sender]!);
}

const BATCH = Array.from({ length: 300 }, (_, nonce) => transfer(5, nonce, PAYEE));

for (const freeGas of [false, true]) {
  const fees = freeGas ? "free gas" : "lower tips";
  for (const count of [1, 3, 50]) {
    test(`300 transfers and a deployment pass ${count} heavy senders in the second block, with ${fees}`, async (t) => {
      const { time, send, propose } = await start(t, { freeGas });
      time.limitsMs.fill(7000);
      for (let i = 0; i < count; i++) await send(slowFrom(keys.length + i, 0), slowFrom(keys.length + i, 1));
      const light = [...BATCH, transfer(6, 0, PAYEE), deployment(7, 900_000)];
      await send(...light);
      assert.deepEqual(await propose(0), [[hashOf(slowFrom(keys.length))], 4000]);
      const heavy = count === 1 ? slowFrom(keys.length, 1) : slowFrom(keys.length + 1);
      assert.deepEqual(await propose(1), [[...light, heavy].map(hashOf), 4000]);
    });
  }

  test(`a deployment with ${fees} and five times the gas passes a heavy sender in the sixth block`, async (t) => {
    const { time, send, propose } = await start(t, { freeGas });
    time.limitsMs.fill(7000);
    const waiting = Array.from({ length: 8 }, (_, nonce) => slowFrom(0, nonce));
    await send(...waiting, deployment(7, 5_000_000));
    for (const tx of waiting.slice(0, 5)) assert.deepEqual(await propose(0), [[hashOf(tx)], 4000]);
    assert.deepEqual(await propose(0), [[deployment(7, 5_000_000), waiting[5]!].map(hashOf), 4000]);
  });

  test(`a transfer with ${fees} passes new heavy senders, although its account has been busy`, async (t) => {
    const { time, send, propose } = await start(t, { freeGas });
    time.limitsMs.fill(30_000);
    await send(slowFrom(5, 0), slowFrom(5, 1), slowFrom(5, 2));
    await propose(0);
    time.limitsMs.fill(7000);
    await send(slowFrom(0), slowFrom(1), slowFrom(2), transfer(5, 3, PAYEE));
    await propose(1);
    assert.deepEqual(await propose(2), [[transfer(5, 3, PAYEE), slowFrom(1)].map(hashOf), 4000]);
  });

  test(`heavy senders take turns in ${freeGas ? "every second block if gas is free" : "all blocks if their tips are equal"}`, async (t) => {
    const { time, send, propose } = await start(t, { freeGas });
    time.limitsMs.fill(7000);
    const waiting = [0, 1, 2].map((sender) => [0, 1, 2, 3, 4].map((nonce) => slowFrom(sender, nonce)));
    await send(...waiting.flat());
    for (const [block, sender] of (freeGas ? [0, 1, 0, 2, 0, 1, 0, 2] : [0, 1, 2, 0, 1, 2, 0, 1]).entries()) {
      assert.deepEqual(await propose(block % 4), [[hashOf(waiting[sender]!.shift()!)], 4000]);
    }
  });
}

test("a lone sender gets each block's whole time", async (t) => {
  const { time, send, propose } = await start(t);
  time.limitsMs.fill(20_000);
  const waiting = Array.from({ length: 9 }, (_, nonce) => slowFrom(0, nonce));
  await send(...waiting);
  for (const i of [0, 1, 2]) assert.deepEqual(await propose(i), [waiting.splice(0, 3).map(hashOf), 12_000]);
});

test("while blocks have time for everybody, a heavy sender's higher tip comes first", async (t) => {
  const { time, send, propose } = await start(t);
  time.limitsMs.fill(9000);
  for (const nonce of [0, 1, 2]) {
    const byTip = [slowFrom(0, nonce), transfer(5, nonce, PAYEE)];
    await send(...byTip.toReversed());
    assert.deepEqual(await propose(nonce), [byTip.map(hashOf), 4000]);
  }
});

test("in a fair block, a transfer neither passes its sender's heavy transaction nor pulls the next one forward", async (t) => {
  const { send, clients } = await start(t);
  const [first, ...later] = [transfer(0, 0, PAYEE), slowFrom(0, 1), transfer(0, 2, PAYEE)];
  const other = deployment(7, 500_000);
  await send(first, ...later, other);
  assert.deepEqual(clients[0]!.pool.inFairOrder([first, ...later, other]), [first, other, ...later]);
});

test("a block keeps the large transactions that came before a slow one", async (t) => {
  const { send, propose } = await start(t, { freeGas: true });
  await send(deployment(7, 900_000), slowFrom(0));
  assert.deepEqual(await propose(0), [[hashOf(deployment(7, 900_000))], 4000]);
});

test("a block that runs out of time still reports a slow transaction", async (t) => {
  const { time, send, propose, reasons } = await start(t, { validators: [], freeGas: true });
  time.limitsMs.fill(7000);
  const twiceAsSlow = createTx({ data: "0x5f545f545f5f5f5f335afa", gasLimit: 10_000_000 }, { common: rules }).sign(
    KEYS[0]!,
  );
  await send(twiceAsSlow, slowFrom(1), slowFrom(2));
  assert.deepEqual(await propose(0), [[hashOf(slowFrom(1))], 12_000]);
  assert.deepEqual(reasons(twiceAsSlow), ["slow"]);
});

test("raising its tip does not reset the number of blocks for which a sender has waited", async (t) => {
  const { time, send, propose } = await start(t);
  time.limitsMs.fill(7000);
  await send(...Array.from({ length: 8 }, (_, nonce) => slowFrom(0, nonce)), deployment(7, 5_000_000));
  for (let block = 0; block < 5; block++) await propose(0);
  const raised = deployment(7, 5_000_000, 2_500_000_000n);
  await send(raised);
  assert.deepEqual(await propose(0), [[raised, slowFrom(0, 5)].map(hashOf), 4000]);
});

test("an estimate sees all of its sender's waiting transactions, also if a busy machine takes long for them", async (t) => {
  const { send, clients } = await start(t, { cpuShare: 0.1 });
  await send(slowFrom(0, 0), slowFrom(0, 1), slowFrom(0, 2));
  assert.equal((await clients[0]!.afterWaiting(addresses[0]!))?.block.transactions.length, 3);
});

test("a running chain does not drop a transaction that only one of its four validators reports", async (t) => {
  const ban = t.mock.method(TransactionPool.prototype, "ban");
  const [byOne, byAll] = [slowFrom(0), slowFrom(1)];
  // The first block reports one transaction, and all later blocks report the other.
  const build = Reflect.get(Executor.prototype, "build");
  t.mock.method(Executor.prototype, "build", function (this: Executor, ...[parent, chosen]: Parameters<typeof build>) {
    const reported = parent.block.header.number === 0n ? byOne : byAll;
    return build.call(this, parent, chosen, [], { extraData: () => reported.hash() });
  });
  await startNetwork(t, { kind: "bft", timing: { emptyBlockPeriodSeconds: 1 } });
  await until("a transaction is dropped", () => ban.mock.callCount() > 0, CHAIN_MS);
  assert.equal(ban.mock.calls[0]!.arguments[0], hashOf(byAll));
});

test("a running chain takes the limit from its timeout, and from a transition that changes the timeout", async (t) => {
  const { mock } = t.mock.method(Executor.prototype, "build");
  const timing = { emptyBlockPeriodSeconds: 1, requestTimeoutSeconds: 4 };
  await startNetwork(t, { kind: "bft", timing, transitions: [{ ...timing, block: 2, requestTimeoutSeconds: 5 }] });
  const limitAfter = (height: bigint) =>
    mock.calls.find(({ arguments: [parent] }) => parent.block.header.number === height)?.arguments[3]?.transactionMs;
  await until("the second block is being built", () => limitAfter(1n), CHAIN_MS);
  assert.deepEqual([limitAfter(0n), limitAfter(1n)], [4000, 5000]);
});
