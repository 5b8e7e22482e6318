/** Runs a client's call on the block, and with the overrides, that its parameters name. */

import type { Block } from "@ethereumjs/block";
import type { ExecResult } from "@ethereumjs/evm";
import { bigIntMin } from "@ethereumjs/util";
import type { RunTxResult, VM } from "@ethereumjs/vm";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import {
  blockFor,
  emptyBlock,
  type Message,
  MessageRefused,
  type MessageRun,
  runMessage,
} from "../execution/message.ts";
import { applyOverrides } from "../execution/overrides.ts";
import type { Rules } from "../execution/rules.ts";
import { ExecutionTimeout } from "../execution/stopwatch.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { stateBlock } from "./block-parameter.ts";
import { refused, reverted } from "./errors.ts";
import { readBlockOverrides, readOverrides } from "./override-parameters.ts";

/**
 * The most gas that a call gets. A higher limit is capped instead of refused, because clients often send the block's
 * gas limit.
 */
export const CALL_GAS = 50_000_000n;

export function gasOf({ gas = CALL_GAS }: Message): bigint {
  return bigIntMin(gas, CALL_GAS);
}

/** The RPC parameters that follow a call's message: the block, the state overrides, and the block overrides. */
export type CallParams = readonly unknown[];

/**
 * The environment of a call. It sees the state after the block `executed`, and the header of `block`, which defaults to
 * that same block.
 */
export interface CallContext {
  readonly executed: ExecutedBlock;
  readonly block?: Block;
}

/**
 * Runs `work` on the state after the block that the client names, with the client's overrides applied.
 * @throws RpcError if the block or the call is refused.
 */
export async function onBlock<T>(
  client: ExecutionClient,
  message: Message,
  context: CallParams,
  work: (vm: VM, block: Block, rules: Rules) => Promise<T>,
): Promise<T> {
  const executed = await stateBlock(client, context[0]);
  return inContext(client, message, { executed }, context, work);
}

/** Like {@link onBlock}, but runs in the given `CallContext` and ignores the block that the client names. */
export async function inContext<T>(
  client: ExecutionClient,
  message: Message,
  { executed, block = executed.block }: CallContext,
  [, overrides, blockOverrides]: CallParams,
  work: (vm: VM, block: Block, rules: Rules) => Promise<T>,
): Promise<T> {
  const accounts = readOverrides(overrides);
  const changes = readBlockOverrides(blockOverrides);
  // The call follows the hardfork of the block whose state it reads, whatever time it pretends to run at.
  const rules = client.callRulesIn(executed.block);
  const isChanged = Object.keys(changes).length > 0 || block.common.hardfork() !== rules.hardfork();
  const changed = isChanged ? emptyBlock(block, changes, rules) : block;
  try {
    return await client.call(executed, async (vm) => {
      await applyOverrides(vm, accounts);
      return work(vm, blockFor(message, changed, rules), rules);
    });
  } catch (error) {
    throw asRpcError(error);
  }
}

/**
 * Converts an expected execution error into an RPC error for the client. Any other error is a bug, and is returned
 * unchanged.
 */
export function asRpcError(error: unknown): unknown {
  if (error instanceof MessageRefused) return refused(error.message);
  if (error instanceof ExecutionTimeout) return refused("execution aborted (timeout = 5s)");
  return error;
}

export function runCall(
  client: ExecutionClient,
  message: Message,
  context: CallParams,
  options: Pick<MessageRun, "reportAccessList"> = {},
): Promise<RunTxResult> {
  const gas = gasOf(message);
  return onBlock(client, message, context, (vm, block, rules) => {
    return runMessage(vm, message, { block, gas, rules, ...options });
  });
}

/**
 * Returns a call's output.
 * @throws RpcError if the call reverted or failed.
 */
export function outputOf({ exceptionError, returnValue }: ExecResult): Uint8Array {
  if (exceptionError === undefined) return returnValue;
  if (exceptionError.error === "revert") throw reverted(returnValue);
  throw refused(exceptionError.error);
}
