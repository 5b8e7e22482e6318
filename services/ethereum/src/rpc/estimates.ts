/**
 * Estimates gas in the block that the transaction will land in, rather than in the latest block. The difference matters
 * for contracts that store values by block number or time. In the latest block, a write may just overwrite an existing
 * slot. In the next block it fills a new slot, which costs much more.
 */

import type { Block } from "@ethereumjs/block";
import type { TypedTransaction } from "@ethereumjs/tx";
import { bigIntMin } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { startOf } from "../chain/executor.ts";
import { estimateGas, measure } from "../execution/estimate.ts";
import { emptyBlock, type Message, MessageRefused, runMessage, transactionOf } from "../execution/message.ts";
import type { Rules } from "../execution/rules.ts";
import { beginBlock } from "../execution/system-contracts.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { stateBlock } from "./block-parameter.ts";
import { inContext, CALL_GAS, type CallParams, outputOf, type CallContext } from "./calls.ts";
import { refused } from "./errors.ts";

/**
 * Returns the gas limit that a transaction needs.
 * @throws RpcError if it fails with any gas limit.
 */
export async function estimate(client: ExecutionClient, message: Message, context: CallParams): Promise<bigint> {
  const [first, later] = await contextsOf(client, message, context[0]);
  const { gas, execResult } = await estimateAt(client, message, first, context);
  if (execResult.exceptionError?.error === "out of gas") throw refused(`gas required exceeds allowance (${gas})`);
  outputOf(execResult);
  const other = later && (await estimateAt(client, message, later, context));
  return other !== undefined && other.execResult.exceptionError === undefined && other.gas > gas ? other.gas : gas;
}

/**
 * Returns the blocks in which to estimate a transaction's gas. That is normally the next block, unless the client names
 * an earlier one. If the sender has other pending transactions, this one may land a block later, so both blocks are
 * returned.
 */
async function contextsOf(
  client: ExecutionClient,
  { from, nonce }: Message,
  reference: unknown,
): Promise<readonly [CallContext, CallContext?]> {
  const isDefault = reference === undefined || reference === null;
  if (!isDefault && reference !== "latest" && reference !== "pending") {
    return [{ executed: await stateBlock(client, reference) }];
  }
  const { head } = client.chain;
  const block = nextBlock(client);
  let executed;
  if (isDefault) executed = await client.afterWaiting(from, nonce);
  else if (reference === "pending" && client.pool.size > 0) executed = await client.pending();
  if (executed === undefined) return [{ executed: { ...head, block }, block }];
  const { number, timestamp } = block.header;
  const later = emptyBlock(block, { number: number + 1n, timestamp: timestamp + 1n }, client.rules);
  return [
    { executed, block },
    { executed, block: later },
  ];
}

/** Caches the block that is expected to follow a head. It stays the same as long as the expected attributes do. */
const nextBlocks = new WeakMap<ExecutedBlock, { readonly key: string; readonly block: Block }>();

function nextBlock(client: ExecutionClient): Block {
  const { head } = client.chain;
  const attributes = client.nextAttributes();
  const rules = client.rules.at(attributes.timestamp);
  const key = Object.values(attributes).join(" ");
  const known = nextBlocks.get(head);
  if (known?.key === key) return known.block;
  const start = startOf(head, attributes, rules);
  // Use the head block's base fee if it is lower than the next block's. Clients derive their fees from the head block,
  // and the estimate would fail if those did not cover the base fee.
  const baseFeePerGas = bigIntMin(start.baseFeePerGas, head.block.header.baseFeePerGas!);
  const block = emptyBlock(head.block, { ...start, baseFeePerGas }, rules);
  nextBlocks.set(head, { key, block });
  return block;
}

/**
 * Returns the estimate, and the result with the most gas that is allowed. If that is a failure, `gas` is the allowed
 * gas.
 */
async function estimateAt(client: ExecutionClient, message: Message, place: CallContext, context: CallParams) {
  const rules = client.rules.at(place.executed.block.header.timestamp);
  // Each execution is a call with its own time limit, so that whatever `eth_call` can run can also be estimated.
  const call = <T>(work: (vm: VM, block: Block) => Promise<T>): Promise<T> => {
    return inContext(client, message, place, context, async (vm, block) => {
      if (place.block !== undefined) await beginBlock(vm, block.header, []);
      return work(vm, block);
    });
  };
  const succeeds = async (gas: bigint, onMessage?: ExecutionClient["onMessage"]): Promise<boolean> => {
    const { execResult } = await call((vm, block) => runMessage(vm, message, { block, gas, rules, onMessage }));
    return execResult.exceptionError === undefined;
  };
  const [tx, measured] = await call(async (vm, block) => {
    const largest = await withMostGas(message, vm, block, rules);
    return [
      largest,
      await measure(vm, () => runMessage(vm, message, { block, gas: largest.gasLimit, rules })),
    ] as const;
  });
  const { execResult } = measured.result;
  if (execResult.exceptionError === undefined) return { gas: await estimateGas(tx, measured, succeeds), execResult };
  // Run a failing call once more to print its `console.log` output. After a failed estimate the client never sends the
  // transaction, so this is the only chance.
  if (client.onMessage !== undefined) await succeeds(tx.gasLimit, client.onMessage);
  return { gas: tx.gasLimit, execResult };
}

/** Returns the message as a transaction with all the gas that the chain allows and that its sender can pay for. */
async function withMostGas(message: Message, vm: VM, block: Block, rules: Rules): Promise<TypedTransaction> {
  const { balance = 0n } = (await vm.stateManager.getAccount(message.from)) ?? {};
  // From the Osaka hardfork on, a transaction's gas is capped (EIP-7825).
  const most = rules.isActivatedEIP(7825) ? rules.param("maxTransactionGasLimit") : CALL_GAS;
  const cap = bigIntMin(block.header.gasLimit, rules.usableGas, most);
  const wanted = bigIntMin(message.gas ?? cap, cap);
  const price = message.gasPrice ?? message.maxFeePerGas ?? 0n;
  const left = balance - (message.value ?? 0n);
  if (price > 0n && left < 0n) throw new MessageRefused("insufficient funds for transfer");
  const maximum = price === 0n ? wanted : bigIntMin(wanted, left / price);
  const tx = transactionOf(message, maximum, rules);
  if (maximum < tx.getMinimumGasLimit()) {
    throw new MessageRefused(`gas required exceeds allowance (${maximum})`);
  }
  return tx;
}
