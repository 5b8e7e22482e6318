/**
 * Executes the simulated blocks of `eth_simulateV1`, one after the other. Their transactions need no signatures. Unless
 * validation is on, they also need no correct nonce and pay no fee.
 */

import type { Log } from "@ethereumjs/evm";
import type { TypedTransaction } from "@ethereumjs/tx";
import { Account } from "@ethereumjs/util";
import type { RunTxResult, VM } from "@ethereumjs/vm";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { nextBaseFee } from "../chain/executor.ts";
import { BlockExecution } from "../execution/block-execution.ts";
import { asAnySender, blockFor, type Message, transactionOf } from "../execution/message.ts";
import { applyOverrides, Precompiles } from "../execution/overrides.ts";
import type { Rules } from "../execution/rules.ts";
import { feeCapOf, maximumCost, withSender } from "../execution/transactions.ts";
import { CODES, RpcError } from "../rpc/errors.ts";
import { ERROR_CODES } from "./error-codes.ts";
import type { PlannedBlock } from "./plan.ts";
import { TransferLogs } from "./transfers.ts";

/** The highest nonce that an account can have (EIP-2681). */
const MAX_NONCE = 2n ** 64n - 1n;

export interface SimulationOptions {
  readonly rules: Rules;
  /** Whether transactions need a correct nonce, and pay the base fee. */
  readonly validation: boolean;
  readonly traceTransfers: boolean;
  /** The gas budget for all simulated blocks together. */
  readonly gas: bigint;
}

export interface SimulatedCall {
  readonly result: RunTxResult;
  readonly logs: readonly Log[];
  /** The gas that the call used before refunds. */
  readonly highestGas: bigint;
}

export interface SimulatedBlock {
  readonly executed: ExecutedBlock;
  readonly calls: readonly SimulatedCall[];
}

export class Simulation {
  private readonly vm: VM;
  private readonly options: SimulationOptions;
  private readonly precompiles: Precompiles;
  private readonly transfers: TransferLogs | undefined;
  private gasLeft: bigint;

  constructor(vm: VM, options: SimulationOptions) {
    this.vm = vm;
    this.options = options;
    this.precompiles = new Precompiles(vm);
    this.transfers = options.traceTransfers ? new TransferLogs(vm) : undefined;
    this.gasLeft = options.gas;
  }

  /**
   * Executes one planned block on top of `parent`.
   * @throws RpcError if one of its transactions is invalid.
   */
  async run(parent: ExecutedBlock, planned: PlannedBlock): Promise<SimulatedBlock> {
    const { vm } = this;
    const { rules, validation } = this.options;
    const { number, timestamp, header, accounts, calls } = planned;
    const before = parent.block.header;
    this.precompiles.restore();
    await applyOverrides(vm, accounts);
    const execution = await BlockExecution.begin(vm, rules, {
      parentHash: before.hash(),
      number,
      timestamp,
      coinbase: before.coinbase,
      gasLimit: before.gasLimit,
      baseFeePerGas: validation ? nextBaseFee(parent, rules) : 0n,
      ...header,
    });
    const results: SimulatedCall[] = [];
    for (const call of calls) results.push(await this.call(execution, call));
    return { executed: await execution.seal(), calls: results };
  }

  private async call(execution: BlockExecution, message: Message): Promise<SimulatedCall> {
    const { vm } = this;
    const { rules, validation } = this.options;
    const { from } = message;
    const account = (await vm.stateManager.getAccount(from)) ?? new Account();
    const left = execution.gasLeft;
    const wanted = message.gas ?? left;
    if (wanted > left) {
      const amounts = `remaining: ${left}, required: ${wanted}`;
      throw new RpcError(ERROR_CODES.blockGas, `block gas limit reached: ${amounts}`);
    }
    const gas = wanted < this.gasLeft ? wanted : this.gasLeft;
    const complete = { ...message, nonce: message.nonce ?? account.nonce };
    if (complete.nonce >= MAX_NONCE) {
      const text = `address ${from.toString()}, nonce: ${complete.nonce}`;
      throw new RpcError(CODES.internal, `err: nonce has max value: ${text}`);
    }
    const tx = withSender(transactionOf(complete, gas, rules).addSignature(0n, 0n, 0n), from);
    const fault = faultOf(tx, account, execution.baseFee, validation);
    if (fault !== undefined) throw fault;
    const block = validation ? execution.block : blockFor(message, execution.block, rules);
    const result = await asAnySender(vm, from, () => {
      return execution.include(tx, { block, skipNonce: !validation });
    });
    const { totalGasSpent, execResult, receipt } = result;
    this.gasLeft -= totalGasSpent;
    const unrefunded = tx.getIntrinsicGas() + execResult.executionGasUsed;
    return {
      result,
      logs: this.transfers?.logs ?? receipt.logs,
      highestGas: unrefunded > totalGasSpent ? unrefunded : totalGasSpent,
    };
  }
}

/**
 * Returns the error for a transaction that is invalid in a block, worded as in go-ethereum. Returns undefined for a
 * valid one.
 */
function faultOf(
  tx: TypedTransaction,
  { nonce, balance }: Account,
  baseFee: bigint,
  validation: boolean,
): RpcError | undefined {
  const sender = `address ${tx.getSenderAddress().toString()}`;
  const fault = (code: number, text: string): RpcError => new RpcError(code, `err: ${text}`);
  if (validation && tx.nonce !== nonce) {
    const nonces = `${sender}, tx: ${tx.nonce} state: ${nonce}`;
    return tx.nonce < nonce
      ? fault(ERROR_CODES.nonceTooLow, `nonce too low: ${nonces}`)
      : fault(ERROR_CODES.nonceTooHigh, `nonce too high: ${nonces}`);
  }
  const cap = feeCapOf(tx);
  if ((validation || cap > 0n) && cap < baseFee) {
    const fees = `${sender}, maxFeePerGas: ${cap}, baseFee: ${baseFee}`;
    return fault(ERROR_CODES.baseFee, `max fee per gas less than block base fee: ${fees}`);
  }
  const cost = maximumCost(tx);
  if (balance < cost) {
    const amounts = `${sender} have ${balance} want ${cost}`;
    return fault(ERROR_CODES.funds, `insufficient funds for gas * price + value: ${amounts}`);
  }
  const minimum = tx.getMinimumGasLimit();
  if (tx.gasLimit >= minimum) return undefined;
  return fault(ERROR_CODES.intrinsicGas, `intrinsic gas too low: have ${tx.gasLimit}, want ${minimum}`);
}
