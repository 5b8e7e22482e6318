/**
 * Executes a block's transactions in order, and computes its header.
 *
 * The same code builds blocks and validates them: a block is valid if executing it reproduces its header. We do not use
 * the block builder of EthereumJS, because it recreates the whole block for each transaction.
 */

import { Block, type BlockHeader, createBlockHeader, type HeaderData } from "@ethereumjs/block";
import type { Common } from "@ethereumjs/common";
import type { TypedTransaction } from "@ethereumjs/tx";
import { bytesToHex } from "@ethereumjs/util";
import { Bloom, encodeReceipt, runTx, type RunTxOpts, type RunTxResult, type VM } from "@ethereumjs/vm";

import type { ExecutedBlock, Receipt } from "../chain/executed-block.ts";
import { listRoot } from "./tries.ts";
import { beginBlock, endBlock } from "./system-contracts.ts";
import { blobGasOf, underRules } from "./transactions.ts";

/** The header fields that are decided before the block's transactions are known. */
export type BlockStart = Pick<
  HeaderData,
  | "parentHash"
  | "number"
  | "timestamp"
  | "coinbase"
  | "mixHash"
  | "extraData"
  | "gasLimit"
  | "baseFeePerGas"
  | "excessBlobGas"
>;

export class BlockExecution {
  readonly transactions: TypedTransaction[] = [];
  gasUsed = 0n;
  private blobGasUsed = 0n;
  private readonly vm: VM;
  private readonly rules: Common;
  private readonly start: BlockStart;
  private readonly offenders: readonly string[];
  /** A provisional block for the EVM to run in. Its header has only the fields that are known from the start. */
  readonly block: Block;
  private readonly receipts: Receipt[] = [];
  private readonly encoded: Uint8Array[] = [];
  private readonly bloom = new Bloom();

  private constructor(vm: VM, rules: Common, start: BlockStart, offenders: readonly string[]) {
    this.vm = vm;
    this.rules = rules;
    this.start = start;
    this.offenders = offenders;
    const options = { common: rules };
    this.block = new Block(createBlockHeader(start, options), [], [], undefined, options);
  }

  /**
   * Starts a block, and makes the system writes that precede its transactions.
   * @param vm - A VM on the parent's state.
   * @param offenders - The validators whose stakes this block slashes.
   */
  static async begin(
    vm: VM,
    rules: Common,
    start: BlockStart,
    offenders: readonly string[] = [],
  ): Promise<BlockExecution> {
    const execution = new BlockExecution(vm, rules, start, offenders);
    await beginBlock(vm, execution.block.header, offenders);
    return execution;
  }

  get baseFee(): bigint {
    return this.block.header.baseFeePerGas!;
  }

  /** The gas that is left under the block's gas limit. */
  get gasLeft(): bigint {
    return this.block.header.gasLimit - this.gasUsed;
  }

  hasRoomFor(tx: TypedTransaction): boolean {
    const blobGas = blobGasOf(tx);
    if (tx.gasLimit > this.gasLeft) return false;
    const { maxBlobGasPerBlock } = this.rules.getBlobGasSchedule();
    return blobGas === 0n || this.blobGasUsed + blobGas <= maxBlobGasPerBlock;
  }

  /**
   * Executes a transaction, and appends it to the block.
   * @param options - Overrides for blocks that are only simulated.
   * @throws an EthereumJS error if the transaction is not valid in this block.
   */
  async include(given: TypedTransaction, options: Pick<RunTxOpts, "block" | "skipNonce"> = {}): Promise<RunTxResult> {
    const { vm, block } = this;
    const tx = underRules(given, this.rules);
    const result = await runTx(vm, { tx, block, blockGasUsed: this.gasUsed, ...options });
    const { totalGasSpent, createdAddress, execResult, receipt } = result;
    this.gasUsed += totalGasSpent;
    this.blobGasUsed += blobGasOf(tx);
    this.bloom.or(result.bloom);
    const succeeded = execResult.exceptionError === undefined;
    this.transactions.push(tx);
    this.encoded.push(encodeReceipt(receipt, tx.type));
    this.receipts.push({
      succeeded,
      gasUsed: totalGasSpent,
      sender: tx.getSenderAddress(),
      contract: tx.to === undefined && succeeded ? createdAddress : undefined,
      logs: receipt.logs,
    });
    return result;
  }

  /** Finishes the block and computes its header. The resulting state is in the trie, but not on disk yet. */
  async seal(extraData?: Uint8Array): Promise<ExecutedBlock> {
    const { vm, rules, transactions, receipts, offenders } = this;
    const requestsHash = await endBlock(vm);
    const stateRoot = await vm.stateManager.getStateRoot();
    const options = { common: rules };
    const header: BlockHeader = createBlockHeader(
      {
        ...this.start,
        ...(extraData && { extraData }),
        requestsHash,
        stateRoot,
        gasUsed: this.gasUsed,
        blobGasUsed: this.blobGasUsed,
        logsBloom: this.bloom.bitvector,
        receiptTrie: listRoot(this.encoded),
        transactionsTrie: listRoot(transactions.map((tx) => tx.serialize())),
      },
      options,
    );
    const block = new Block(header, transactions, [], [], options);
    return { hash: bytesToHex(header.hash()), block, receipts, offenders, stateRoot };
  }
}
