import assert from "node:assert/strict";
import { test } from "node:test";

import { createBlock } from "@ethereumjs/block";
import { createEVM, type EVM } from "@ethereumjs/evm";
import { bytesToHex, hexToBytes } from "@ethereumjs/util";
import { Random } from "@quorate/kernel";

import { instructionRuns } from "./instruction-runs.ts";
import { Rules } from "./rules.ts";

const rules = new Rules({ chainId: 7, hardfork: "osaka" });
/** Without a block, the library throws at BLOBBASEFEE. */
const block = createBlock({}, { common: rules });
const PIECES = 30;
const PROGRAMS = Number(process.env["QUORATE_SEEDS"] ?? 2) * 75;

/**
 * Generates a random EVM program from 8-byte fragments. Each fragment accesses memory, jumps, computes, hides a
 * JUMPDEST byte in an operand, or has an arbitrary instruction. The last fragment is truncated.
 */
function programOf(random: Random): Uint8Array {
  const pieces = Array.from({ length: PIECES }, () => {
    const [small, target] = [random.below(70), 8 * random.below(PIECES)];
    const kinds = [
      [0x5b, 0x60, small, 0x60, target, 0x19, 0x81, 0x52],
      [0x5b, 0x60, small, 0x51, 0x5a, 0x58, 0x59, 0x90],
      [0x5b, 0x60, small % 2, 0x60, target + (small > 60 ? 4 : 0), 0x57, 0x5f, 0x5f],
      [0x5b, 0x60, small, 0x60, 0x5b, 0x80, 0x82, 0x01 + random.below(0x0b)],
      [0x5b, 0x60, small, 0x60, 0x5b, 0x80, 0x82, 0x10 + random.below(0x0f)],
      [0x5b, 0x65, small, target, 0x5b, small, target, small],
      [0x5b, 0x60, small, 0x5f, 0x60, target, 0x80, random.below(256)],
    ];
    return kinds[random.below(kinds.length)]!;
  });
  return Uint8Array.from(pieces.flat().slice(0, -1 - random.below(7)));
}

async function resultOf(evm: EVM, code: Uint8Array, gasLimit: bigint) {
  await evm.journal.checkpoint();
  const { executionGasUsed, exceptionError, runState } = await evm.runCode({ code, gasLimit, block });
  await evm.journal.revert();
  await evm.journal.cleanup();
  evm.transientStorage.clear();
  const { stack, memory, memoryWordCount, programCounter } = runState!;
  // Compare at most 1 KiB of memory. An instruction that ran out of gas may have left a huge memory size behind.
  const content = bytesToHex(memory.read(0, Math.min(Number(memoryWordCount) * 32, 1024)));
  return [executionGasUsed, exceptionError?.error, programCounter, stack.getStack(), content];
}

test("random programs give the same results as in unmodified EthereumJS, also when they run out of gas", async () => {
  const options = { rules, isTraced: () => false, onProgress: () => undefined };
  const own = await createEVM({ common: rules, customOpcodes: instructionRuns(options) });
  const plain = await createEVM({ common: rules });
  const random = new Random(1);
  for (let i = 0; i < PROGRAMS; i++) {
    const [code, gas] = [programOf(random), BigInt(random.below(1200))];
    const expected = await resultOf(plain, code, gas);
    assert.deepEqual(await resultOf(own, code, gas), expected, `${bytesToHex(code)} ${gas}`);
  }
});

// The results would be the same without the library's private members, so only this test notices if they change.
test("the library analyses a contract once, and leaves a run of simple instructions to our loop", async () => {
  const options = { rules, isTraced: () => false, onProgress: () => undefined };
  const evm = await createEVM({ common: rules, customOpcodes: instructionRuns(options) });
  const steps: string[] = [];
  evm.events.on("step", ({ opcode }) => void steps.push(opcode.name));
  // The code has an MCOPY, at which the library asks for the analysis, a jump, and two MLOADs, of which the first
  // makes the memory grow. The library marks MCOPY as asynchronous, so our loop resumes only at the PUSH1 after it.
  const code = hexToBytes("0x5f5f5f5e6007565b5f515f51");
  const [first, second] = [await evm.runCode({ code }), await evm.runCode({ code })];
  assert.equal(second.exceptionError, undefined);
  assert.deepEqual(steps, ["PUSH0", "MCOPY", "PUSH1", "MLOAD", "PUSH0", "MCOPY", "PUSH1", "MLOAD"]);
  assert.equal(second.runState!.validJumps, first.runState!.validJumps);
});

// EthereumJS 10.1 skipped such a creation, so nodes with the two versions disagreed on the block.
test("a creation whose code begins with 0xEF00 runs, fails, and uses up the gas that it was given", async () => {
  const evm = await createEVM({ common: rules });
  const code = hexToBytes("0x61ef0060f01b600052600260006000f0");
  const { executionGasUsed, runState } = await evm.runCode({ code, gasLimit: 500_000n, block });
  assert.deepEqual(runState!.stack.getStack(), [0n]);
  assert.ok(executionGasUsed > 490_000n, `${executionGasUsed}`);
});
