/**
 * Executes messages: calls that a client runs without sending a transaction, as in `eth_call`, gas estimates and
 * traces.
 */

import { messageOf } from "@quorate/kernel";
import { Block, createBlockHeader, type HeaderData, valuesArrayToHeaderData } from "@ethereumjs/block";
import type { Message as Call } from "@ethereumjs/evm";
import { type AccessList, createTx, TransactionType, type TypedTransaction } from "@ethereumjs/tx";
import type { Address, EOACode7702AuthorizationListItem } from "@ethereumjs/util";
import { runTx, type RunTxResult, type VM } from "@ethereumjs/vm";

import type { Rules } from "./rules.ts";
import { type Hex, maximumCost } from "./transactions.ts";

/** A message has the fields of a transaction, but all of them except the sender are optional. */
export interface Message {
  readonly from: Address;
  readonly to?: Address | undefined;
  readonly value?: bigint | undefined;
  readonly data?: Uint8Array | undefined;
  readonly gas?: bigint | undefined;
  readonly nonce?: bigint | undefined;
  readonly gasPrice?: bigint | undefined;
  readonly maxFeePerGas?: bigint | undefined;
  readonly maxPriorityFeePerGas?: bigint | undefined;
  readonly accessList?: AccessList | undefined;
  readonly authorizationList?: EOACode7702AuthorizationListItem[] | undefined;
  /**
   * The transaction type that the client asks for. It matters only when the node turns the message into a real
   * transaction.
   */
  readonly type?: bigint | undefined;
  readonly chainId?: bigint | undefined;
  /** The versioned hashes that BLOBHASH returns. A call does not pay for blobs. */
  readonly blobHashes?: Hex[] | undefined;
  readonly hasBlobs?: boolean;
}

/** Caches the results of {@link blockFor}, because creating a header costs as much as a short call. */
const withoutBaseFee = new WeakMap<Block, Block>();

const DELEGATION = Uint8Array.of(0xef, 0x01, 0x00);

/**
 * Builds an unsigned transaction from a message, using the simplest transaction type that has all of its fields.
 * @throws MessageRefused if no transaction can have these fields.
 */
export function transactionOf(message: Message, gasLimit: bigint, common: Rules): TypedTransaction {
  try {
    return created(message, gasLimit, common);
  } catch (error) {
    throw new MessageRefused(messageOf(error));
  }
}

function created(message: Message, gasLimit: bigint, common: Rules): TypedTransaction {
  const { to, value = 0n, data = new Uint8Array(0), nonce = 0n } = message;
  const { gasPrice, maxFeePerGas, maxPriorityFeePerGas, accessList, authorizationList } = message;
  const { chainId = common.chainId() } = message;
  if (chainId !== common.chainId()) {
    throw new Error(`chainId does not match node's (have=${chainId}, want=${common.chainId()})`);
  }
  const shared = { value, data, nonce, gasLimit, ...(to && { to }) };
  const options = { common, freeze: false };
  if (gasPrice !== undefined && authorizationList === undefined) {
    if (accessList === undefined) return createTx({ ...shared, gasPrice }, options);
    const type = TransactionType.AccessListEIP2930;
    return createTx({ ...shared, type, gasPrice, accessList }, options);
  }
  const tip = maxPriorityFeePerGas ?? 0n;
  const cap = maxFeePerGas ?? tip;
  if (tip > cap) {
    const fees = `maxPriorityFeePerGas: ${tip}, maxFeePerGas: ${cap}`;
    throw new Error(`max priority fee per gas higher than max fee per gas: ${fees}`);
  }
  const fees = { maxFeePerGas: cap, maxPriorityFeePerGas: tip };
  const typed = { ...shared, ...fees, accessList: accessList ?? [] };
  if (authorizationList === undefined) {
    return createTx({ ...typed, type: TransactionType.FeeMarketEIP1559 }, options);
  }
  const type = TransactionType.EOACodeEIP7702;
  return createTx({ ...typed, type, authorizationList }, options);
}

/**
 * Returns the block in which a message appears to run. If the message offers no gas price, the block's base fee is set
 * to 0.
 */
export function blockFor(message: Message, block: Block, common: Rules): Block {
  const paid = message.gasPrice ?? message.maxFeePerGas ?? 0n;
  if (paid !== 0n) return block;
  return withoutBaseFee.getOrInsertComputed(block, () => emptyBlock(block, { baseFeePerGas: 0n }, common));
}

/** Returns a block without transactions, whose header is the given block's with `changes` applied. */
export function emptyBlock({ header }: Block, changes: HeaderData, common: Rules): Block {
  // A genesis file may give block 0 values that the header of a later block must not have.
  const reset = header.isGenesis() && { difficulty: 0n, nonce: new Uint8Array(8), extraData: new Uint8Array(0) };
  const data = { ...valuesArrayToHeaderData(header.raw()), ...reset, ...changes };
  const options = { common };
  return new Block(createBlockHeader(data, options), [], [], [], options);
}

export interface MessageRun {
  readonly block: Block;
  readonly gas: bigint;
  /**
   * The rules to run under. They normally omit the gas cap per transaction, unless the message must behave exactly like
   * a real transaction.
   */
  readonly rules: Rules;
  readonly reportAccessList?: boolean;
  /** Called for the message and for each call that it makes. */
  readonly onMessage?: ((call: Call) => void) | undefined;
}

/** Thrown when a message cannot be executed. The error texts match go-ethereum's. */
export class MessageRefused extends Error {
  override readonly name = "MessageRefused";
}

/**
 * Executes a message in a block.
 * @throws MessageRefused if it is invalid, has too little gas, or its sender cannot pay.
 */
export async function runMessage(vm: VM, message: Message, run: MessageRun): Promise<RunTxResult> {
  const { block, gas, rules, reportAccessList = false } = run;
  const { from } = message;
  const tx = transactionOf(message, gas, rules);
  tx.getSenderAddress = () => from;
  const minimum = tx.getMinimumGasLimit();
  if (gas < minimum) {
    throw new MessageRefused(`intrinsic gas too low: have ${gas}, want ${minimum}`);
  }
  const { balance = 0n } = (await vm.stateManager.getAccount(from)) ?? {};
  const cost = maximumCost(tx);
  if (balance < cost) {
    const amounts = `address ${from.toString()} have ${balance} want ${cost}`;
    throw new MessageRefused(`insufficient funds for gas * price + value: ${amounts}`);
  }
  const options = { skipNonce: true, skipBlockGasLimitValidation: true, reportAccessList };
  const execute = () => asAnySender(vm, from, () => runTx(vm, { tx, block, ...options }));
  const { blobHashes } = message;
  if (blobHashes === undefined && run.onMessage === undefined) return execute();
  const onMessage = (call: Call): void => {
    if (blobHashes !== undefined) call.blobVersionedHashes = blobHashes;
    run.onMessage?.(call);
  };
  vm.evm.events?.on("beforeMessage", onMessage);
  return execute().finally(() => vm.evm.events?.off("beforeMessage", onMessage));
}

/**
 * Runs a transaction even if its sender is a contract. EthereumJS refuses a sender that has code (EIP-3607), unless the
 * code is an EIP-7702 delegation. It checks this with a single read before execution. So this function makes that one
 * read return a fake delegation.
 */
export async function asAnySender<T>({ stateManager }: VM, sender: Address, run: () => Promise<T>): Promise<T> {
  const account = await stateManager.getAccount(sender);
  if (account?.isContract() !== true) return run();
  const getCode = stateManager.getCode.bind(stateManager);
  stateManager.getCode = () => {
    stateManager.getCode = getCode;
    return Promise.resolve(DELEGATION);
  };
  try {
    return await run();
  } finally {
    stateManager.getCode = getCode;
  }
}
