/**
 * Implements the opcode tracer, which records every instruction. It is the default tracer of `debug_traceTransaction`.
 */

import type { EVMResult, InterpreterStep } from "@ethereumjs/evm";
import { bytesToHex, hexToBytes, setLengthLeft } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import { refused } from "../rpc/errors.ts";
import { word } from "../rpc/format.ts";
import { forwardedGas, SENDING, type Tracer } from "./tracer.ts";

export interface StepOptions {
  readonly disableStack?: boolean | undefined;
  readonly disableStorage?: boolean | undefined;
  readonly enableMemory?: boolean | undefined;
  readonly enableReturnData?: boolean | undefined;
  readonly limit?: number | undefined;
}

/**
 * A trace's limits: the number of steps, and the number of words in all steps together. A larger trace could exhaust
 * memory.
 */
const STEPS = 200_000;
const WORDS = 2_000_000;
const SLOAD = 0x54;
const SSTORE = 0x55;

interface Step {
  readonly pc: number;
  readonly op: string;
  readonly gas: number;
  readonly gasCost: number;
  readonly depth: number;
  readonly stack?: readonly string[];
  readonly memory?: readonly string[];
  readonly returnData?: string;
  readonly storage?: Readonly<Record<string, string>>;
}

export function traceSteps({ evm }: VM, options: StepOptions): Tracer {
  const steps: Step[] = [];
  const storages = new Map<string, Record<string, string>>();
  let words = 0;
  let isTooLarge = false;
  /** For each call depth, the output of the last call that was made from that depth. */
  const returned: (string | undefined)[] = [];
  let calls = 0;
  const record = async (event: InterpreterStep): Promise<void> => {
    if (steps.length === options.limit) return;
    isTooLarge = steps.length >= STEPS || words >= WORDS;
    if (isTooLarge) return;
    const { pc, opcode, gasLeft, depth, stack, memory } = event;
    const storage = options.disableStorage === true ? undefined : await touched(event, storages);
    if (options.disableStack !== true) words += stack.length;
    if (options.enableMemory === true) words += memory.length / 32;
    const returnData = returned[depth];
    // Clear the return data at each call instruction, because a call that fails before it starts has no output.
    if (SENDING.test(opcode.name)) returned[depth] = undefined;
    if (returnData !== undefined) words += returnData.length / 64;
    if (storage !== undefined) words += 2 * Object.keys(storage).length;
    steps.push({
      pc,
      op: opcode.name,
      gas: Number(gasLeft),
      gasCost: costOf(event),
      depth: depth + 1,
      ...(options.disableStack !== true && { stack: stack.map((item) => `0x${item.toString(16)}`) }),
      ...(options.enableMemory === true && { memory: wordsOf(memory) }),
      ...(returnData !== undefined && { returnData }),
      ...(storage && { storage }),
    });
  };
  const onStep = (event: InterpreterStep, resolve?: () => void): void => {
    void record(event).finally(resolve);
  };
  const onCall = (): void => void (returned[calls++] = undefined);
  const onEnd = ({ execResult: { returnValue, exceptionError }, createdAddress }: EVMResult): void => {
    // A successful creation's output is the contract's code, which its caller does not receive as return data.
    const isCode = createdAddress !== undefined && exceptionError === undefined;
    if (--calls > 0 && !isCode && returnValue.length > 0) returned[calls - 1] = bytesToHex(returnValue);
  };
  evm.events?.on("step", onStep);
  if (options.enableReturnData === true) {
    evm.events?.on("beforeMessage", onCall).on("afterMessage", onEnd);
  }
  return {
    stop: () => {
      evm.events?.off("step", onStep).off("beforeMessage", onCall).off("afterMessage", onEnd);
    },
    result: ({ totalGasSpent, execResult }) => {
      if (isTooLarge) {
        throw refused(
          `the trace is too large after ${steps.length} instructions: set limit to that, or use the callTracer`,
        );
      }
      return {
        gas: Number(totalGasSpent),
        failed: execResult.exceptionError !== undefined,
        returnValue: bytesToHex(execResult.returnValue),
        structLogs: steps,
      };
    },
  };
}

/** Returns an instruction's gas cost. For a call, this includes the gas that it forwards. */
function costOf(step: InterpreterStep): number {
  const { name, fee, dynamicFee = fee } = step.opcode;
  const isCall = SENDING.test(name) && !name.startsWith("CREATE");
  return Number(dynamicFee) + (isCall ? Number(forwardedGas(step)) : 0);
}

/**
 * At an SLOAD or SSTORE, returns all of the contract's slots that have been read or written so far. At other
 * instructions it returns undefined.
 */
async function touched(
  { opcode, stack, address, stateManager }: InterpreterStep,
  storages: Map<string, Record<string, string>>,
): Promise<Readonly<Record<string, string>> | undefined> {
  if (opcode.code !== SLOAD && opcode.code !== SSTORE) return undefined;
  const [key, value] = [stack.at(-1) ?? 0n, stack.at(-2) ?? 0n];
  const slot = word(key);
  const name = address.toString();
  const stored =
    opcode.code === SSTORE
      ? word(value)
      : bytesToHex(setLengthLeft(await stateManager.getStorage(address, hexToBytes(slot)), 32));
  const storage = { ...storages.get(name), [slot]: stored };
  storages.set(name, storage);
  return storage;
}

function wordsOf(memory: Uint8Array): readonly string[] {
  const text = Buffer.from(memory).toString("hex");
  return (text.match(/.{64}/g) ?? []).map((each) => `0x${each}`);
}
