/** Runs calls and estimates their gas, as clients describe them. */

import type { Block } from "@ethereumjs/block";
import type { RunTxResult, VM } from "@ethereumjs/vm";

import { type Attempt, estimateGas } from "../execution/estimate.ts";
import { ExecutionTimeout } from "../execution/machine.ts";
import {
  blockFor,
  emptyBlock,
  type Message,
  MessageRefused,
  type MessageRun,
  runMessage,
  transactionOf,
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

/** Runs a call after the block, and with the changes, that the client names. @throws RpcError */
export async function onBlock<T>(
  client: ExecutionClient,
  message: Message,
  [reference, overrides, blockOverrides]: Context,
  work: (vm: VM, block: Block) => Promise<T>,
): Promise<T> {
  const executed = await stateBlock(client, reference);
  const accounts = readOverrides(overrides);
  const changes = readBlockOverrides(blockOverrides);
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

export async function estimate(
  client: ExecutionClient,
  message: Message,
  context: Context,
): Promise<bigint> {
  const { rules } = client;
  const { found, maximum } = await onBlock(client, message, context, async (vm, block) => {
    const { balance = 0n } = (await vm.stateManager.getAccount(message.from)) ?? {};
    const cap = lowest(block.header.gasLimit, maximumGas(client));
    const wanted = lowest(message.gas ?? cap, cap);
    const price = message.gasPrice ?? message.maxFeePerGas ?? 0n;
    const left = balance - (message.value ?? 0n);
    if (price > 0n && left < 0n) throw new MessageRefused("insufficient funds for transfer");
    const maximum = price === 0n ? wanted : lowest(wanted, left / price);
    const minimum = transactionOf(message, cap, rules).getMinimumGasLimit();
    if (maximum < minimum) {
      throw new MessageRefused(`gas required exceeds allowance (${maximum})`);
    }
    const attempt: Attempt = async (gas) => {
      await vm.stateManager.checkpoint();
      const result = await runMessage(vm, message, { block, gas, rules });
      await vm.stateManager.revert();
      return result;
    };
    const found = await estimateGas(attempt, minimum, maximum);
    const { onMessage } = client;
    // No transaction will follow that prints its `console.log`.
    if (found.type !== "gas" && onMessage !== undefined) {
      await runMessage(vm, message, { block, gas: maximum, rules, onMessage });
    }
    return { found, maximum };
  });
  if (found.type === "gas") return found.gas;
  if (found.result.execResult.exceptionError?.error === "out of gas") {
    throw refused(`gas required exceeds allowance (${maximum})`);
  }
  outputOf(found.result);
  return maximum;
}

/** EIP-7825, from the hardfork Osaka on. */
function maximumGas({ rules }: ExecutionClient): bigint {
  return rules.isActivatedEIP(7825) ? rules.param("maxTransactionGasLimit") : CALL_GAS;
}

export function lowest(a: bigint, b: bigint): bigint {
  return a < b ? a : b;
}
