/**
 * Speeds up the EthereumJS interpreter by executing consecutive simple instructions in a single step.
 *
 * The library's interpreter is slow because it awaits every instruction, and analyses a contract's code anew for every
 * call. But most instructions are simple: they have a fixed gas price and read no state. We replace their handlers with
 * one that also executes all simple instructions that follow, in a plain loop and with a cached analysis of the code.
 * The library takes over again at the first other instruction. While a tracer is watching, the loop is turned off.
 */

import type { Common } from "@ethereumjs/common";
import { type EVMOpts, getOpcodesForHF } from "@ethereumjs/evm";

type Opcode = Extract<NonNullable<EVMOpts["customOpcodes"]>[number], { logicFunction: unknown }>;
type Handler = Opcode["logicFunction"];
type Frame = Parameters<Handler>[0];

export interface RunOptions {
  readonly rules: Common;
  /** Whether a tracer is watching, in which case each instruction must be a separate step. */
  readonly isTraced: () => boolean;
  /**
   * Called at each jump destination, and before each run of simple instructions. If it returns a promise, execution
   * waits for it.
   */
  readonly onProgress: (gasLeft: bigint) => Promise<void> | undefined;
}

/** The library's analysis of a contract's code. */
interface Analysis {
  /** For each position in the code, 1 if it is a valid jump destination. */
  readonly jumps: Uint8Array;
  /** The operand of each PUSH, by the operand's position in the code. */
  readonly pushes: Readonly<Record<number, bigint>>;
}

const MLOAD = 0x51;
const MSTORE = 0x52;
const JUMPDEST = 0x5b;
const PUSH0 = 0x5f;
const PUSH32 = 0x7f;
const WORD_BYTES = 32;
const LIBRARY_ANALYSIS = "_getValidJumpDestinations";

/**
 * Returns replacements for the library's instructions. They have the same names, gas prices and effects.
 */
export function instructionRuns({ rules, isTraced, onProgress }: RunOptions): Opcode[] {
  const { opcodeMap } = getOpcodesForHF(rules);
  const report: Handler = ({ interpreter }) => onProgress(interpreter.getGasLeft());
  const own: Readonly<Record<number, Handler>> = { [MLOAD]: loadWord, [MSTORE]: storeWord, [JUMPDEST]: report };
  const instructions = opcodeMap.map(({ opcodeInfo, opHandler, gasHandler }, opcode) => {
    const { name, fee, dynamicGas, isAsync, isInvalid } = opcodeInfo;
    if (isAsync || isInvalid) return undefined;
    const gasFunction = dynamicGas ? gasHandler : undefined;
    return { opcode, name, fee: BigInt(fee), gasFunction, execute: own[opcode] ?? opHandler };
  });

  // The code array can serve as the key because the state manager returns the same array for every call to a contract.
  const analyses = new WeakMap<Uint8Array, Analysis>();

  function run(frame: Frame): Promise<void> | undefined {
    const { code, stack, interpreter } = frame;
    const pushes = analysed(frame, analyses)?.pushes;
    if (pushes === undefined) return undefined;
    while (frame.programCounter < code.length) {
      const at = frame.programCounter;
      const opcode = code[at]!;
      const instruction = instructions[opcode];
      if (instruction === undefined) return undefined;
      if (instruction.gasFunction !== undefined && !usesPaidWord(frame, opcode)) return undefined;
      interpreter.useGas(instruction.fee);
      frame.opCode = opcode;
      frame.programCounter++;
      if (opcode > PUSH0 && opcode <= PUSH32) {
        stack.push(pushes[at + 1]!);
        frame.programCounter += opcode - PUSH0;
        continue;
      }
      const pause = instruction.execute(frame, rules);
      if (pause !== undefined) return pause;
    }
    return undefined;
  }

  return opcodeMap.flatMap(({ opcodeInfo, opHandler, gasHandler }, opcode): Opcode[] => {
    const { name, fee, dynamicGas, isInvalid } = opcodeInfo;
    if (isInvalid) return [];
    const execute = instructions[opcode]?.execute;
    const logicFunction: Handler =
      execute === undefined
        ? opHandler
        : (frame) => execute(frame, rules) ?? report(frame, rules) ?? (isTraced() ? undefined : run(frame));
    const gas = dynamicGas && { gasFunction: gasHandler };
    return [{ opcode, opcodeName: name, baseFee: fee, logicFunction, ...gas }];
  });
}

/**
 * Returns the cached analysis of a call frame's code, and makes the library use it too. The library otherwise reads the
 * whole code again in every frame in which it meets a jump or MCOPY itself, which costs more than most calls do. Its
 * method is private, so with a version that lacks it, the result is undefined and the library executes each instruction
 * itself.
 */
function analysed(frame: Frame, cache: WeakMap<Uint8Array, Analysis>): Analysis | undefined {
  const { code } = frame;
  const interpreter: { [LIBRARY_ANALYSIS]?: (code: Uint8Array) => Analysis } = frame.interpreter;
  const analysis = cache.get(code) ?? interpreter[LIBRARY_ANALYSIS]?.(code);
  if (analysis === undefined || frame.validJumps === analysis.jumps) return analysis;
  cache.set(code, analysis);
  frame.validJumps = analysis.jumps;
  interpreter[LIBRARY_ANALYSIS] = () => analysis;
  return analysis;
}

/** Whether an MLOAD or MSTORE touches only memory that has already been paid for. Its gas price is then fixed. */
function usesPaidWord({ stack, memoryWordCount }: Frame, opcode: number): boolean {
  if (opcode !== MLOAD && opcode !== MSTORE) return false;
  return Number(stack.peek()[0]) + WORD_BYTES <= Number(memoryWordCount) * WORD_BYTES;
}

/** A scratch buffer for converting memory words directly. The library converts them by way of strings. */
const word = new Uint8Array(WORD_BYTES);
const parts = new DataView(word.buffer);

function loadWord({ stack, memory }: Frame): void {
  word.set(memory.read(Number(stack.pop()), WORD_BYTES, true));
  let value = 0n;
  for (let at = 0; at < WORD_BYTES; at += 8) value = (value << 64n) | parts.getBigUint64(at);
  stack.push(value);
}

function storeWord({ stack, memory }: Frame): void {
  const offset = Number(stack.pop());
  let value = stack.pop();
  for (let at = WORD_BYTES - 8; at >= 0; at -= 8, value >>= 64n) parts.setBigUint64(at, value);
  memory.write(offset, WORD_BYTES, word);
}
