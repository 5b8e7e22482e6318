/** Runs calls as clients describe them. */

import type { Block, HeaderData } from "@ethereumjs/block";
import type { RunTxResult, VM } from "@ethereumjs/vm";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { ExecutionTimeout } from "../execution/machine.ts";
import {
  blockFor,
  emptyBlock,
  type Message,
  MessageRefused,
  type MessageRun,
  runMessage,
} from "../execution/message.ts";
import { applyOverrides } from "../execution/overrides.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { stateBlock } from "./block-parameter.ts";
import { refused, reverted } from "./errors.ts";
import { readBlockOverrides, readOverrides } from "./override-parameters.ts";

/** Gas of a call at most. A higher limit is lowered: clients send that of a block. */
export const CALL_GAS = 50_000_000n;

export function gasOf({ gas = CALL_GAS }: Message): bigint {
  return lowest(gas, CALL_GAS);
}

/** The parameters after the message: the block, changes of the state, and changes of the block. */
export type Context = readonly unknown[];

/** Where a call runs: on the state after a block, and with its header but for these fields. */
export interface CallContext {
  readonly executed: ExecutedBlock;
  readonly header?: HeaderData;
}

/** Runs a call after the block, and with the changes, that the client names. @throws RpcError */
export async function onBlock<T>(
  client: ExecutionClient,
  message: Message,
  context: Context,
  work: (vm: VM, block: Block) => Promise<T>,
): Promise<T> {
  const executed = await stateBlock(client, context[0]);
  return inContext(client, message, { executed }, context, work);
}

/** The same, at another place than the block in `context`. */
export async function inContext<T>(
  client: ExecutionClient,
  message: Message,
  { executed, header }: CallContext,
  [, overrides, blockOverrides]: Context,
  work: (vm: VM, block: Block) => Promise<T>,
): Promise<T> {
  const accounts = readOverrides(overrides);
  const changes = { ...header, ...readBlockOverrides(blockOverrides) };
  const changed = emptyBlock(executed.block, changes, client.callRules);
  try {
    return await client.call(executed, async (vm) => {
      await applyOverrides(vm, accounts);
      return work(vm, blockFor(message, changed, client.callRules));
    });
  } catch (error) {
    throw asRpcError(error);
  }
}

/** The error for the client, or that of this program. */
export function asRpcError(error: unknown): unknown {
  if (error instanceof MessageRefused) return refused(error.message);
  if (error instanceof ExecutionTimeout) return refused("execution aborted (timeout = 5s)");
  return error;
}

export function runCall(
  client: ExecutionClient,
  message: Message,
  context: Context,
  options: Pick<MessageRun, "reportAccessList" | "onMessage"> = {},
): Promise<RunTxResult> {
  const { callRules: rules } = client;
  const gas = gasOf(message);
  return onBlock(client, message, context, (vm, block) => {
    return runMessage(vm, message, { block, gas, rules, ...options });
  });
}

/** @throws RpcError if the call has failed. */
export function outputOf({ execResult }: RunTxResult): Uint8Array {
  const { exceptionError, returnValue } = execResult;
  if (exceptionError === undefined) return returnValue;
  if (exceptionError.error === "revert") throw reverted(returnValue);
  throw refused(exceptionError.error);
}

export function lowest(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}
