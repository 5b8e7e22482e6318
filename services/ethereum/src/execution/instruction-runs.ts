/**
 * Executes runs of simple instructions in one step of the library's interpreter.
 *
 * That interpreter awaits each instruction, and analyses the whole code of a contract again for each call. Most instructions have a
 * fixed price and read no state. Here each of them continues with the following ones of its kind, by the library's own handlers, on
 * code that was analysed once. The interpreter takes over at any other instruction, and at all of them while a tracer watches.
 */

import type { Common } from "@ethereumjs/common";
import { type EVMOpts, getOpcodesForHF } from "@ethereumjs/evm";

type Opcode = Extract<NonNullable<EVMOpts["customOpcodes"]>[number], { logicFunction: unknown }>;
type Handler = Opcode["logicFunction"];
type Frame = Parameters<Handler>[0];

export interface RunOptions {
  readonly rules: Common;
  /** Whether each instruction must be a step of its own. */
  readonly isTraced: () => boolean;
  /** Called at each jump destination. The execution waits for its promise. */
  readonly onDestination: () => Promise<void> | undefined;
}

interface Analysis {
  /** 1 at each valid jump destination. */
  readonly destinations: Uint8Array;
  /** The operand of the PUSH at a position, once it has been executed. */
  readonly operands: (bigint | undefined)[];
}

const MLOAD = 0x51;
const MSTORE = 0x52;
const JUMPDEST = 0x5b;
const PUSH0 = 0x5f;
const PUSH32 = 0x7f;
const WORD_BYTES = 32;

/** The state manager returns the same bytes for each call of a contract. */
const analyses = new WeakMap<Uint8Array, Analysis>();

/** Replacements for the synchronous instructions of the library, with the same names, prices and effects. */
export function instructionRuns({ rules, isTraced, onDestination }: RunOptions): Opcode[] {
  const { opcodeMap } = getOpcodesForHF(rules);
  const own: Readonly<Record<number, Handler>> = {
    [MLOAD]: loadWord,
    [MSTORE]: storeWord,
    [JUMPDEST]: onDestination,
  };
  const instructions = opcodeMap.map(({ opcodeInfo, opHandler, gasHandler }, opcode) => {
    const { name, fee, dynamicGas, isAsync, isInvalid } = opcodeInfo;
    if (isAsync || isInvalid) return undefined;
    const gasFunction = dynamicGas ? gasHandler : undefined;
    return { opcode, name, fee: BigInt(fee), gasFunction, execute: own[opcode] ?? opHandler };
  });

  function run(frame: Frame): Promise<void> | undefined {
    const { code, stack, interpreter } = frame;
    const { destinations, operands } = analysisOf(code);
    frame.validJumps = destinations;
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
        stack.push((operands[at] ??= operandAt(code, at)));
        frame.programCounter += opcode - PUSH0;
        continue;
      }
      const pause = instruction.execute(frame, rules);
      if (pause !== undefined) return pause;
    }
    return undefined;
  }

  return instructions
    .filter((each) => each !== undefined)
    .map(({ opcode, name, fee, gasFunction, execute }) => {
      const logicFunction = (frame: Frame) => {
        return execute(frame, rules) ?? (isTraced() ? undefined : run(frame));
      };
      const replacement: Opcode = { opcode, opcodeName: name, baseFee: Number(fee), logicFunction };
      if (gasFunction !== undefined) replacement.gasFunction = gasFunction;
      return replacement;
    });
}

function analysisOf(code: Uint8Array): Analysis {
  let analysis = analyses.get(code);
  if (analysis !== undefined) return analysis;
  const destinations = new Uint8Array(code.length);
  for (let at = 0; at < code.length; at++) {
    const opcode = code[at]!;
    if (opcode === JUMPDEST) destinations[at] = 1;
    else if (opcode > PUSH0 && opcode <= PUSH32) at += opcode - PUSH0;
  }
  analysis = { destinations, operands: Array.from({ length: code.length }) };
  analyses.set(code, analysis);
  return analysis;
}

/** Bytes after the end of the code are 0. */
function operandAt(code: Uint8Array, at: number): bigint {
  const length = code[at]! - PUSH0;
  let value = 0n;
  for (let i = 1; i <= length; i++) value = (value << 8n) | BigInt(code[at + i] ?? 0);
  return value;
}

/** Whether an instruction reads or writes a word of memory that is paid for already. Then its price is fixed. */
function usesPaidWord({ stack, memoryWordCount }: Frame, opcode: number): boolean {
  if (opcode !== MLOAD && opcode !== MSTORE) return false;
  return Number(stack.peek()[0]) + WORD_BYTES <= Number(memoryWordCount) * WORD_BYTES;
}

/** The library converts words by way of text. */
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
