/** Records what the virtual machine executes, in the two formats of go-ethereum that tools read. */

import type { EVMResult, InterpreterStep, Message } from "@ethereumjs/evm";
import {
  bytesToHex,
  hexToBytes,
  type PrefixedHexString as Hex,
  setLengthLeft,
} from "@ethereumjs/util";
import type { RunTxResult, VM } from "@ethereumjs/vm";

import { revertReason } from "./revert-reason.ts";

export interface Tracer {
  /** The trace, after the transaction. */
  readonly result: (run: RunTxResult, gas: bigint) => unknown;
  /** Ends the recording. */
  readonly stop: () => void;
}

export interface StepOptions {
  readonly disableStack?: boolean | undefined;
  readonly disableStorage?: boolean | undefined;
  readonly enableMemory?: boolean | undefined;
  readonly limit?: number | undefined;
}

/** Steps that a trace has at most, and words in all of them: more would fill the memory. */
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
  readonly storage?: Readonly<Record<string, string>>;
}

/** Every instruction: the default of debug_traceTransaction. */
export function traceSteps({ evm }: VM, options: StepOptions): Tracer {
  const steps: Step[] = [];
  const storages = new Map<string, Record<string, string>>();
  const limit = Math.min(options.limit ?? STEPS, STEPS);
  let words = 0;
  const record = async (event: InterpreterStep): Promise<void> => {
    if (steps.length >= limit || words >= WORDS) return;
    const { pc, opcode, gasLeft, depth, stack, memory } = event;
    const storage = options.disableStorage === true ? undefined : await touched(event, storages);
    if (options.disableStack !== true) words += stack.length;
    if (options.enableMemory === true) words += memory.length / 32;
    if (storage !== undefined) words += 2 * Object.keys(storage).length;
    steps.push({
      pc,
      op: opcode.name,
      gas: Number(gasLeft),
      gasCost: Number(opcode.dynamicFee ?? opcode.fee),
      depth: depth + 1,
      ...(options.disableStack !== true && {
        stack: stack.map((item) => `0x${item.toString(16)}`),
      }),
      ...(options.enableMemory === true && { memory: wordsOf(memory) }),
      ...(storage && { storage }),
    });
  };
  const onStep = (event: InterpreterStep, resolve?: () => void): void => {
    void record(event).finally(resolve);
  };
  evm.events?.on("step", onStep);
  return {
    stop: () => evm.events?.off("step", onStep),
    result: ({ totalGasSpent, execResult }) => ({
      gas: Number(totalGasSpent),
      failed: execResult.exceptionError !== undefined,
      returnValue: bytesToHex(execResult.returnValue),
      structLogs: steps,
    }),
  };
}

/** The slots of the contract that were read or written so far, at an instruction that does so. */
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

function word(value: bigint): Hex {
  return `0x${value.toString(16).padStart(64, "0")}`;
}

interface Call {
  readonly type: string;
  readonly from: string;
  to?: string;
  readonly value?: string;
  gas: string;
  gasUsed: string;
  readonly input: Hex;
  output?: Hex;
  error?: string;
  revertReason?: string;
  calls?: Call[];
}

/** The tree of calls: the `callTracer`. */
export function traceCalls({ evm }: VM): Tracer {
  const open: Call[] = [];
  let root: Call | undefined;
  const onCall = (message: Message): void => {
    const call = callOf(message);
    const parent = open.at(-1);
    if (parent === undefined) root = call;
    else (parent.calls ??= []).push(call);
    open.push(call);
  };
  const onEnd = (result: EVMResult): void => {
    const call = open.pop();
    if (call !== undefined) finish(call, result);
  };
  evm.events?.on("beforeMessage", onCall);
  evm.events?.on("afterMessage", onEnd);
  return {
    stop: () => {
      evm.events?.off("beforeMessage", onCall);
      evm.events?.off("afterMessage", onEnd);
    },
    result: ({ totalGasSpent }, gas) => {
      return { ...root, gas: hex(gas), gasUsed: hex(totalGasSpent) };
    },
  };
}

function callOf(message: Message): Call {
  const { caller, to, value, data, gasLimit, isStatic, delegatecall, salt } = message;
  const creation = salt === undefined ? "CREATE" : "CREATE2";
  const call = delegatecall ? "DELEGATECALL" : isStatic ? "STATICCALL" : "CALL";
  return {
    type: to === undefined ? creation : call,
    // In a delegated call, `caller` is that of the calling contract.
    from: String(delegatecall ? to : caller),
    ...(to && { to: delegatecall ? message.codeAddress.toString() : to.toString() }),
    ...(!isStatic && { value: hex(value) }),
    gas: hex(gasLimit),
    gasUsed: "0x0",
    input: bytesToHex(data),
  };
}

function finish(call: Call, { execResult, createdAddress }: EVMResult): void {
  const { executionGasUsed, returnValue, exceptionError } = execResult;
  call.gasUsed = hex(executionGasUsed);
  if (returnValue.length > 0) call.output = bytesToHex(returnValue);
  if (createdAddress !== undefined && exceptionError === undefined) {
    call.to = createdAddress.toString();
  }
  if (exceptionError === undefined) return;
  const isRevert = exceptionError.error === "revert";
  call.error = isRevert ? "execution reverted" : exceptionError.error;
  const reason = isRevert ? revertReason(returnValue) : undefined;
  if (reason !== undefined) call.revertReason = reason;
}

function hex(value: bigint): string {
  return `0x${value.toString(16)}`;
}
