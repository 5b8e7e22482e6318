import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { createTx, type TypedTransaction } from "@ethereumjs/tx";
import { until } from "@quorate/testkit/wait";

import { encodePayload, Executor } from "../chain/executor.ts";
import { addresses, keys, proposal, rules, settings, transfer } from "../execution-client.fixture.ts";
import { hashOf } from "../execution/transactions.ts";
import { Stopwatch } from "../execution/stopwatch.ts";
import { WorldState } from "../execution/world-state.ts";
import { ExecutionClient } from "../execution-client.ts";
import { MemoryStore } from "../storage/store.ts";
import { CHAIN_MS, startNetwork } from "./network.fixture.ts";
import { SlowTransactions } from "./slow-transactions.ts";

const VALIDATORS = addresses.slice(0, 4).map((address) => ({ address: address.toString(), power: 1 }));
const PAYEE = addresses[9]!;

/** Returns a transaction that reads a slot, which takes 4 s in these tests, and then makes a call. */
function slowFrom(sender: number, nonce: number = 0): TypedTransaction {
  const fields = { nonce, data: "0x5f545f5f5f5f335afa", gasLimit: 1_000_000, gasPrice: 3_000_000_000n } as const;
  return createTx(fields, { common: rules }).sign(keys[sender]!);
}

/** Starts three of four validators and a follower, on clocks that only slow transactions advance. */
async function start(t: TestContext, { validators = VALIDATORS, freeGas = false } = {}) {
  const time = { nowMs: 0, limitsMs: [3000, 3000, 3000, 3000], meanwhile: async (): Promise<unknown> => undefined };
  t.mock.method(performance, "now", () => time.nowMs);
  t.mock.method(Stopwatch, "cpuMs", () => time.nowMs);
  t.mock.method(WorldState.prototype, "getStorage", async () => {
    await time.meanwhile();
    time.nowMs += 4000;
    return new Uint8Array();
  });
  const open = () => ExecutionClient.open(new MemoryStore(), { ...settings, freeGas });
  const clients = await Promise.all(time.limitsMs.map(open));
  const logged: unknown[] = [];
  const onSlow = (details: unknown) => logged.push(details);
  const builders = clients.map((client, i) => {
    return new SlowTransactions(client, { limitMs: () => time.limitsMs[i]!, validators: () => validators, onSlow });
  });
  const send = async (...all: TypedTransaction[]) => {
    for (const tx of all) for (const { pool } of clients) await pool.add(tx);
  };
  /** Has a validator build a block, and all nodes adopt it. Returns its transactions, and the time that the build took. */
  const propose = async (validator: number) => {
    const [{ head }, startMs] = [clients[validator]!.chain, time.nowMs];
    const chosen = proposal(head, addresses[validator]);
    const built = await builders[validator]!.build(head, chosen, t.signal);
    const tookMs = time.nowMs - startMs;
    for (const { executor, chain } of clients) {
      const verdict = await executor.execute(encodePayload(built), chain.head, chosen);
      assert.ok(verdict.type === "valid");
      await chain.add(verdict.block);
      await chain.adopt(built.hash);
    }
    return [built.block.transactions.map(hashOf), tookMs];
  };
  const reasons = (tx: TypedTransaction) => [...new Set(clients.map(({ pool }) => pool.dropped(hashOf(tx))?.reason))];
  return { time, send, propose, reasons, logged };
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

test("many slow transactions cost a block the limit once, and a transfer that arrives meanwhile gets in", async (t) => {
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

test("after half of the limit, a proposer adds only what fits into 500,000 gas, also with a lower tip", async (t) => {
  const { time, send, propose } = await start(t);
  time.limitsMs.fill(7000);
  const payments = Array.from({ length: 25 }, (_, nonce) => transfer(5, nonce, PAYEE));
  await send(slowFrom(0), slowFrom(1), transfer(1, 1, PAYEE), ...payments);
  assert.deepEqual(await propose(0), [[slowFrom(0), ...payments.slice(0, 23)].map(hashOf), 4000]);
});

for (const freeGas of [false, true]) {
  test(`senders whose work takes a block's whole time take turns, with ${freeGas ? "free gas" : "equal tips"}`, async (t) => {
    const { time, send, propose } = await start(t, { freeGas });
    time.limitsMs.fill(7000);
    await send(...[0, 1, 2].flatMap((sender) => [0, 1, 2].map((nonce) => slowFrom(sender, nonce))));
    for (let block = 0; block < 9; block++) {
      const expected = slowFrom(block % 3, Math.floor(block / 3));
      assert.deepEqual(await propose(block % 4), [[hashOf(expected)], 4000]);
    }
  });
}

test("a running chain takes the limit from its timeout, and from a transition that changes the timeout", async (t) => {
  const { mock } = t.mock.method(Executor.prototype, "build");
  const timing = { emptyBlockPeriodSeconds: 1, requestTimeoutSeconds: 4 };
  await startNetwork(t, { kind: "bft", timing, transitions: [{ ...timing, block: 2, requestTimeoutSeconds: 5 }] });
  const limitAfter = (height: bigint) =>
    mock.calls.find(({ arguments: [parent] }) => parent.block.header.number === height)?.arguments[3]?.transactionMs;
  await until("the second block is being built", () => limitAfter(1n), CHAIN_MS);
  assert.deepEqual([limitAfter(0n), limitAfter(1n)], [4000, 5000]);
});
