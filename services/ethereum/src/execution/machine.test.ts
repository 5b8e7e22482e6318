import assert from "node:assert/strict";
import { test } from "node:test";
import { Script } from "node:vm";

import { createAddressFromString, hexToBytes, KECCAK256_RLP } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";
import { blake2b } from "@noble/hashes/blake2.js";
import { PAIRING_CONTRACT, pairingInput } from "@quorate/testkit/pairings";

import { MemoryStore } from "../storage/memory-store.ts";
import { TrieNodes } from "../storage/trie-nodes.ts";
import { Machine, type MachineOptions } from "./machine.ts";
import { Rules } from "./rules.ts";
import { ExecutionTimeout, Stopwatch } from "./stopwatch.ts";

const rules = new Rules({ chainId: 7, hardfork: "osaka" });
const to = createAddressFromString(`0x${"11".repeat(20)}`);
const base = { hash: "0x", stateRoot: KECCAK256_RLP } as const;

function create(options: Partial<MachineOptions>): Machine {
  const nodes = new TrieNodes(new MemoryStore());
  return new Machine({ rules, nodes, ancestorOf: async () => undefined, ...options });
}

test("calls without a loop are aborted at the time limit, too", async () => {
  const run = create({ limitMs: 50 }).run(base, async (vm) => {
    // The contract calls itself twice, with all the gas that is left.
    await vm.stateManager.putCode(to, hexToBytes("0x5f5f5f5f305afa505f5f5f5f305afa"));
    return vm.evm.runCall({ to, gasLimit: 50_000_000n });
  });
  await assert.rejects(run, ExecutionTimeout);
});

test("expensive instructions are aborted at the time limit, although they make few jumps or none", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => (nowMs += 20));
  t.mock.method(Stopwatch, "cpuMs", () => nowMs);
  const hashing = "6110005f2050"; // Hashes 4 KiB of memory.
  for (const code of [`5b${hashing}5f56`, hashing.repeat(100)]) {
    const work = (vm: VM) => vm.evm.runCode({ code: hexToBytes(`0x${code}`), gasLimit: 100_000n });
    await assert.rejects(create({ limitMs: 10 }).run(base, work), ExecutionTimeout);
  }
});

test("time in which the process is paused counts neither in a loop nor inside a precompiled contract", async (t) => {
  // The wall clock runs on, but the process gets no processor time.
  t.mock.method(Stopwatch, "cpuMs", () => 0);
  const rounds = Buffer.alloc(213);
  rounds.writeUInt32BE(50_000);
  const calls = [
    { data: hexToBytes("0x5b5f56") },
    { to: createAddressFromString(`0x${"9".padStart(40, "0")}`), data: rounds },
  ];
  const machine = create({});
  const used = [];
  for (const call of calls) {
    const work = (vm: VM) => machine.within(1, () => vm.evm.runCall({ ...call, gasLimit: 1_000_000n }));
    used.push((await machine.run(base, work)).execResult.executionGasUsed);
  }
  assert.deepEqual(used, [1_000_000n, 50_000n]);
});

test("the attempts of a precompiled contract that a pause has interrupted do not add up to the time limit", async (t) => {
  let cpuMs = 0;
  t.mock.method(Stopwatch, "cpuMs", () => cpuMs);
  const interrupted = (): never => {
    cpuMs += 40_000;
    throw Object.assign(new Error("timed out"), { code: "ERR_SCRIPT_EXECUTION_TIMEOUT" });
  };
  t.mock.method(Script.prototype, "runInContext", interrupted, { times: 2 });
  const data = Buffer.alloc(213);
  data.writeUInt32BE(50_000);
  const call = { to: createAddressFromString(`0x${"9".padStart(40, "0")}`), data, gasLimit: 1_000_000n };
  const { execResult } = await create({ limitMs: 60_000 }).run(base, (vm) => vm.evm.runCall(call));
  assert.deepEqual([execResult.executionGasUsed, cpuMs], [50_000n, 80_000]);
});

test("other work that the thread does while an execution waits for the disk or has yielded does not count", async (t) => {
  const nodes = new TrieNodes(new MemoryStore());
  const stateRoot = await create({ nodes }).run(base, async ({ stateManager }) => {
    await stateManager.putCode(to, hexToBytes("0x5f545b600256"));
    await stateManager.putStorage(to, new Uint8Array(32), Uint8Array.of(1));
    return stateManager.getStateRoot();
  });
  let nowMs = 0;
  t.mock.method(performance, "now", () => (nowMs += 20));
  t.mock.method(Stopwatch, "cpuMs", () => nowMs);
  const pause = () => Promise.resolve().then(() => (nowMs += 60_000));
  const get = nodes.get.bind(nodes);
  t.mock.method(nodes, "get", (key: string) => pause().then(() => get(key)));
  const work = (vm: VM) => vm.evm.runCall({ to, gasLimit: 100_000n });
  const { execResult } = await create({ nodes, pause, limitMs: 10_000 }).run({ ...base, stateRoot }, work);
  assert.equal(execResult.executionGasUsed, 100_000n);
});

test("a signal ends a loop, and the machine runs further work", async () => {
  const controller = new AbortController();
  const machine = create({ pause: () => Promise.resolve(controller.abort(new Error("enough"))) });
  const run = (code: `0x${string}`, signal?: AbortSignal) => {
    const work = (vm: VM) => vm.evm.runCode({ code: hexToBytes(code), gasLimit: 50_000_000n });
    return machine.run(base, work, signal);
  };
  await assert.rejects(run("0x5b5f56", controller.signal), /enough/);
  assert.equal((await run("0x5b")).executionGasUsed, 1n);
});

test("a call is aborted at the time limit inside a precompiled contract", async () => {
  const pairings = createAddressFromString(PAIRING_CONTRACT);
  const call = (machine: Machine, count: number) =>
    machine.run(base, (vm) => {
      const data = hexToBytes(pairingInput(count));
      return vm.evm.runCall({ to: pairings, data, gasLimit: 50_000_000n });
    });
  await assert.rejects(call(create({ limitMs: 50 }), 1200), ExecutionTimeout);
  const { execResult } = await call(create({ limitMs: 600_000 }), 6);
  assert.deepEqual([execResult.exceptionError, execResult.returnValue.length], [undefined, 32]);
});

test("other events run between calls of slow precompiled contracts", async (t) => {
  // On this clock each call takes longer than a slice, however fast the machine is.
  let [pauses, nowMs] = [0, 0];
  t.mock.method(performance, "now", () => (nowMs += 20));
  const machine = create({ pause: () => Promise.resolve(pauses++) });
  // This code calls the MODEXP precompile twenty times, passing on its own input.
  const code = `0x365f5f37${"5f5f365f60055afa50".repeat(20)}` as const;
  const [length, number] = ["100".padStart(64, "0"), "f7".repeat(256)];
  const data = hexToBytes(`0x${length.repeat(3)}${number.repeat(3)}`);
  await machine.run(base, async (vm) => {
    await vm.stateManager.putCode(to, hexToBytes(code));
    const { execResult } = await vm.evm.runCall({ to, data, gasLimit: 1_000_000_000n });
    assert.equal(execResult.exceptionError, undefined);
  });
  assert.ok(pauses >= 20, `${pauses} pauses`);
});

test("BLAKE2F computes the twelve rounds of BLAKE2b, and as many as its gas and the time limit allow", async () => {
  const address = createAddressFromString(`0x${"9".padStart(40, "0")}`);
  /** Builds the BLAKE2F input of EIP-152's test vector 5, a message's final block, with the given number of rounds. */
  const input = (rounds: string): Uint8Array => {
    const state =
      "48c9bdf267e6096a3ba7ca8485ae67bb2bf894fe72f36e3cf1361d5f3af54fa5d182e6ad7f520e511f6c3e2b8c68059b6bbd41fbabd9831f79217e1319cde05b";
    const offset = "03".padEnd(32, "0");
    return hexToBytes(`0x${rounds}${state}${"616263".padEnd(256, "0")}${offset}01`);
  };
  const results = await create({}).run(base, async (vm) => {
    const run = (rounds: string) => {
      return vm.evm.runCall({ to: address, data: input(rounds), gasLimit: 1_000_000n });
    };
    return [await run("0000000c"), await run("0000000d")];
  });
  const [twelve, thirteen] = results.map(({ execResult }) => execResult);
  assert.deepEqual(twelve!.returnValue, blake2b(Buffer.from("abc")));
  assert.deepEqual([thirteen!.executionGasUsed, thirteen!.exceptionError], [13n, undefined]);
  const long = create({ limitMs: 50 }).run(base, (vm) => {
    return vm.evm.runCall({ to: address, data: input("02000000"), gasLimit: 50_000_000n });
  });
  await assert.rejects(long, ExecutionTimeout);
});
