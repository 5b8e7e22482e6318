/** Checks that the shortcuts for calls and gas estimates give the results of a full execution. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { createBlock } from "@ethereumjs/block";
import { Account, createAddressFromBigInt, hexToBytes, KECCAK256_RLP } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import { MemoryStore } from "../storage/memory-store.ts";
import { TrieNodes } from "../storage/trie-nodes.ts";
import { estimateGas, measure } from "./estimate.ts";
import { Machine } from "./machine.ts";
import { type Message, runMessage, transactionOf } from "./message.ts";
import { runForOutput } from "./plain-call.ts";
import { Rules } from "./rules.ts";
import { slotKey } from "./system-contracts.ts";
import type { Hex } from "./transactions.ts";

const rules = new Rules({ chainId: 7, hardfork: "osaka" });
const [from, to] = [createAddressFromBigInt(0xaan), createAddressFromBigInt(0xbbn)];
const header = { number: 1n, baseFeePerGas: 0n, coinbase: createAddressFromBigInt(0xccn) };
const block = createBlock({ header }, { common: rules });
const machine = new Machine({ rules, nodes: new TrieNodes(new MemoryStore()), ancestorOf: async () => undefined });
const MAXIMUM = 1_000_000n;

/** Runs `work` on a state in which `to` has the given code, and 1 in its slot 0. */
function withContract<T>(code: Hex, work: (vm: VM) => Promise<T>): Promise<T> {
  return machine.run({ hash: "0x", stateRoot: KECCAK256_RLP }, async (vm) => {
    await vm.stateManager.putAccount(from, new Account(0n, 2n * MAXIMUM));
    await vm.stateManager.putCode(to, hexToBytes(code));
    await vm.stateManager.putStorage(to, slotKey(0n), Uint8Array.of(1));
    return work(vm);
  });
}

async function estimated(code: Hex, message: Message) {
  let executions = 0;
  const run = (vm: VM, gas: bigint) => (executions++, runMessage(vm, message, { block, gas, rules }));
  const succeeds = (gas: bigint) => {
    return withContract(code, (vm) => run(vm, gas)).then(
      ({ execResult }) => execResult.exceptionError === undefined,
      () => false,
    );
  };
  const measured = await withContract(code, (vm) => measure(vm, () => run(vm, MAXIMUM)));
  const gas = await estimateGas(transactionOf(message, MAXIMUM, rules), measured, succeeds);
  return { executions, isEnough: await succeeds(gas), canSpare: (spared: bigint) => succeeds(gas - spared), gas };
}

test("two executions give the exact gas limit of a transaction that calls no other contract", async () => {
  const cases: readonly (readonly [string, Hex, Partial<Message>?])[] = [
    ["a transfer", "0x"],
    ["calldata above its floor price", "0x5f", { data: new Uint8Array(500).fill(1) }],
    ["a new slot", "0x6001600155"],
    ["a refund", "0x5f5f55"],
    ["a deployment", "0x", { to: undefined, data: hexToBytes("0x60ff5ff3") }],
    ["a precompiled contract", "0x", { to: createAddressFromBigInt(2n) }],
  ];
  for (const [name, code, fields] of cases) {
    const { executions, isEnough, canSpare } = await estimated(code, { from, to, ...fields });
    assert.deepEqual([executions <= 2, isEnough, await canSpare(1n)], [true, true, false], name);
  }
});

test("a cheap SSTORE at the end needs no search", async () => {
  const { executions, isEnough, canSpare } = await estimated("0x60025f5560035f55", { from, to });
  assert.deepEqual([executions, isEnough, await canSpare(200n)], [3, true, false]);
});

test("two executions give a close estimate at any depth of calls, with or without ether", async () => {
  // The contract calls itself with one byte less of calldata, and fails if that call does. The last call writes slots.
  const code = "0x36156018575f5f600136035f34305af1601657fefefe5b005b600160015560016002556002600255";
  for (const depth of [1, 2, 3, 10, 60]) {
    for (const value of [0n, 1n]) {
      const message = { from, to, value, data: new Uint8Array(depth) };
      const { executions, isEnough, canSpare, gas } = await estimated(code, message);
      assert.deepEqual([executions, isEnough, await canSpare(gas / 50n)], [2, true, false], `${depth} ${value}`);
    }
  }
});

test("the estimate suffices for code that can tell its gas limit", async () => {
  const cases: readonly (readonly [string, Hex])[] = [
    ["it demands 65,535 gas left", "0x5a61ffff10600957fe5b"],
    ["it demands that the sender has prepaid 50,000 gas", "0x3231621dc13011600b57fe5b"],
    ["it calls itself to write a slot", "0x366016575f5f60015f5f3062fffffff1601c57fe00005b60016001555b"],
  ];
  for (const [name, code] of cases) {
    assert.ok((await estimated(code, { from, to, gasPrice: 1n })).isEnough, name);
  }
});

test("a plain call sees the same gas, prices and accounts as a transaction", async () => {
  // The code reads the balances of the sender, itself, the coinbase, a precompile and an unrelated account. It then
  // writes a slot, and returns the remaining gas and the gas price.
  const code = "0x33313031413160013160993160025f555a5f523a60205260405ff3";
  for (const data of [new Uint8Array(0), Uint8Array.of(0, 1, 0, 2)]) {
    const [message, run] = [
      { from, to, data },
      { block, gas: 100_000n, rules },
    ];
    const plain = await withContract(code, (vm) => runForOutput(vm, message, run));
    const { execResult: full } = await withContract(code, (vm) => runMessage(vm, message, run));
    assert.equal(plain.returnValue.length, 64);
    assert.deepEqual([plain.returnValue, plain.executionGasUsed], [full.returnValue, full.executionGasUsed]);
  }
  const short = withContract("0x", (vm) => runForOutput(vm, { from, to }, { block, gas: 20_999n, rules }));
  await assert.rejects(short, /intrinsic gas too low/);
});
