/**
 * Implements the `callTracer`, which records a transaction's tree of calls.
 *
 * The EVM's message events are not enough for this. They do not distinguish a STATICCALL from a CALL inside one, and
 * there is no event for SELFDESTRUCT or for a call that fails before it starts. So the tracer identifies call frames
 * from the instructions.
 */

import type { EVMResult, InterpreterStep, Message } from "@ethereumjs/evm";
import { bytesToHex, setLengthRight } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import { revertReason } from "../execution/revert-reason.ts";
import type { Hex } from "../execution/transactions.ts";
import { hex, word } from "../rpc/format.ts";
import { forwardedGas, SENDING, type Tracer } from "./tracer.ts";

export interface CallOptions {
  readonly onlyTopCall?: boolean | undefined;
  readonly withLog?: boolean | undefined;
}

export interface Call {
  readonly type: string;
  readonly from: Hex;
  to?: Hex;
  readonly value?: Hex;
  readonly gas: Hex;
  gasUsed: Hex;
  readonly input: Hex;
  output?: Hex;
  error?: string;
  revertReason?: string;
  calls?: Call[];
  logs?: Log[];
}

interface Log {
  readonly address: Hex;
  readonly topics: readonly Hex[];
  readonly data: Hex;
  /** How many calls the frame had made before it emitted this log. */
  readonly position: Hex;
}

interface Frame {
  readonly call: Call;
  /**
   * The frame's latest instruction, which may still fail. It is undefined if that instruction started a nested call.
   */
  last: InterpreterStep | undefined;
}

const LOG0 = 0xa0;
const LOG4 = 0xa4;
const MAXIMUM_DEPTH = 1024;
const STIPEND = 2300n;

/** Maps EthereumJS's error texts to go-ethereum's, where they differ. */
const ERRORS: Readonly<Record<string, string>> = {
  revert: "execution reverted",
  "static state change": "write protection",
  "create collision": "contract address collision",
};

export function traceCalls({ evm }: VM, { onlyTopCall, withLog }: CallOptions): Tracer {
  const open: Frame[] = [];
  let root: Call | undefined;
  const onSuccess = ({ call, last }: Frame): void => {
    if (last === undefined) return;
    const { code } = last.opcode;
    if (withLog === true && code >= LOG0 && code <= LOG4) addLog(call, last);
    const inner = withoutMessage(last);
    if (inner !== undefined && onlyTopCall !== true) (call.calls ??= []).push(inner);
  };
  const onStep = (step: InterpreterStep): void => {
    const frame = open.at(-1)!;
    onSuccess(frame);
    frame.last = step;
  };
  const onMessage = (message: Message): void => {
    const parent = open.at(-1);
    const call = callOf(message, parent?.last);
    open.push({ call, last: undefined });
    root ??= call;
    if (parent === undefined) return;
    parent.last = undefined;
    if (onlyTopCall !== true) (parent.call.calls ??= []).push(call);
  };
  const onEnd = (result: EVMResult): void => {
    const frame = open.pop()!;
    if (result.execResult.exceptionError === undefined) onSuccess(frame);
    finish(frame.call, result);
  };
  evm.events?.on("step", onStep).on("beforeMessage", onMessage).on("afterMessage", onEnd);
  return {
    stop: () => {
      evm.events?.off("step", onStep).off("beforeMessage", onMessage).off("afterMessage", onEnd);
    },
    result: ({ totalGasSpent }, gas) => ({ ...root, gas: hex(gas), gasUsed: hex(totalGasSpent) }),
  };
}

/**
 * Creates the trace frame for a call.
 * @param step - The instruction that made the call, or undefined for the transaction's top-level call.
 */
function callOf(message: Message, step: InterpreterStep | undefined): Call {
  const { caller, to, value, data, gasLimit } = message;
  const type = step?.opcode.name ?? (to === undefined ? "CREATE" : "CALL");
  return {
    type,
    // Take `from` from the contract that is executing. `caller` would be wrong for a DELEGATECALL, which passes on the
    // contract's own caller.
    from: (step?.address ?? caller).toString(),
    ...(to && { to: message.codeAddress.toString() }),
    ...(type !== "STATICCALL" && { value: hex(value) }),
    gas: hex(gasLimit),
    gasUsed: "0x0",
    input: bytesToHex(data),
  };
}

/**
 * Returns a trace frame for an instruction that needs one although the EVM sent no message: a SELFDESTRUCT, or a call
 * that failed before it started.
 */
function withoutMessage(step: InterpreterStep): Call | undefined {
  const { opcode, stack, address, account } = step;
  const type = opcode.name;
  if (type !== "SELFDESTRUCT") return SENDING.test(type) ? unsent(step) : undefined;
  const transfer = { from: address.toString(), to: addressOf(stack.at(-1)!) };
  return { type, ...transfer, value: hex(account.balance), gas: "0x0", gasUsed: "0x0", input: "0x" };
}

/**
 * Builds the frame for a call or a creation that never started, because the contract lacks the ether or the call stack
 * is too deep.
 */
function unsent(step: InterpreterStep): Call {
  const { opcode, stack, address, depth } = step;
  const type = opcode.name;
  const operands = stack.toReversed();
  const [, to] = type.startsWith("CREATE") ? [] : operands.splice(0, 2);
  const value = type === "STATICCALL" || type === "DELEGATECALL" ? undefined : operands.shift()!;
  const stipend = to !== undefined && (value ?? 0n) > 0n ? STIPEND : 0n;
  return {
    type,
    from: address.toString(),
    ...(to !== undefined && { to: addressOf(to) }),
    ...(value !== undefined && { value: hex(value) }),
    gas: hex(forwardedGas(step) + stipend),
    gasUsed: "0x0",
    input: read(step, operands[0]!, operands[1]!),
    error: depth >= MAXIMUM_DEPTH ? "max call depth exceeded" : "insufficient balance for transfer",
  };
}

function addLog(call: Call, step: InterpreterStep): void {
  const [offset, length, ...rest] = step.stack.toReversed();
  (call.logs ??= []).push({
    address: step.address.toString(),
    topics: rest.slice(0, step.opcode.code - LOG0).map(word),
    data: read(step, offset!, length!),
    position: hex(call.calls?.length ?? 0),
  });
}

function finish(call: Call, { execResult, createdAddress }: EVMResult): void {
  const { executionGasUsed, returnValue, exceptionError } = execResult;
  call.gasUsed = hex(executionGasUsed);
  if (returnValue.length > 0) call.output = bytesToHex(returnValue);
  if (exceptionError === undefined) {
    if (createdAddress !== undefined) call.to = createdAddress.toString();
    return;
  }
  const { error } = exceptionError;
  call.error = error.startsWith("invalid JUMP") ? "invalid jump destination" : (ERRORS[error] ?? error);
  const reason = error === "revert" ? revertReason(returnValue) : undefined;
  if (reason !== undefined) call.revertReason = reason;
  dropLogs(call);
}

/** Removes the logs of a failed call and its nested calls, because no receipt contains them. */
function dropLogs(call: Call): void {
  delete call.logs;
  for (const inner of call.calls ?? []) if (inner.error === undefined) dropLogs(inner);
}

/**
 * Reads a range of memory, padded with zeros. Call it only for an instruction that has succeeded, because only then has
 * gas been paid for `length`.
 */
function read({ memory }: InterpreterStep, offset: bigint, length: bigint): Hex {
  const present = memory.subarray(Number(offset), Number(offset + length));
  return bytesToHex(setLengthRight(present, Number(length)));
}

function addressOf(operand: bigint): Hex {
  return `0x${word(operand).slice(-40)}`;
}
