/** Builds blocks from transactions, and validates blocks of other nodes by executing them. */

import { messageOf } from "@quorate/kernel";
import { type BlockHeader, createBlockHeader, createBlockHeaderFromBytesArray } from "@ethereumjs/block";
import { RLP } from "@ethereumjs/rlp";
import type { TypedTransaction } from "@ethereumjs/tx";
import { type Address, bigIntMin, bytesToHex } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import { BlockExecution, type BlockStart } from "../execution/block-execution.ts";
import { decodable, itemCount } from "../execution/decoding.ts";
import type { Machine } from "../execution/machine.ts";
import { asAnySender } from "../execution/message.ts";
import type { Rules } from "../execution/rules.ts";
import { ExecutionTimeout } from "../execution/stopwatch.ts";
import {
  blobFeeCapOf,
  blobGasOf,
  type BlockItem,
  decodeInBlock,
  hashInBlock,
  hashOf,
  type Hex,
  maximumCost,
  tipOf,
} from "../execution/transactions.ts";
import { LOWEST_BASE_FEE } from "../genesis/parameters.ts";
import { ReadFailure } from "../storage/store.ts";
import type { ExecutedBlock } from "./executed-block.ts";

/** The attributes of a block that its proposer chooses (`PayloadAttributes` in the Engine API). */
export interface BlockAttributes {
  /** The block's time in Unix seconds. It must be later than the parent's. */
  readonly timestamp: number;
  /** The address that receives the transactions' tips. */
  readonly coinbase: Address;
  /** The 32 bytes that contracts get as the block's randomness (`PREVRANDAO`). */
  readonly random: Uint8Array;
  /** The validators that have voted twice, according to evidence in this block. They lose their stakes. */
  readonly offenders?: readonly string[];
  /**
   * Overrides for the base fee and the gas limit, which normally follow from the parent block. Only development chains
   * set them.
   */
  readonly baseFeePerGas?: bigint | undefined;
  readonly gasLimit?: bigint | undefined;
}

export interface BuildOptions {
  /** Aborts the build, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal;
  /** No further transaction is started after this many milliseconds. */
  readonly beginMs?: number;
  /**
   * The most processor time for each transaction. If a transaction needs more, the build rejects with {@link TooSlow}.
   */
  readonly transactionMs?: number;
  /**
   * Returns up to 32 bytes for the block's header. `isOutOfTime` says whether `beginMs` has left candidates untried.
   */
  readonly extraData?: (isOutOfTime: boolean) => Uint8Array;
}

export interface ExecutorOptions {
  readonly rules: Rules;
  readonly machine: Machine;
  /** Whether any address may be a transaction's sender, even a contract's. */
  readonly impersonation: boolean;
  readonly get: (hash: Hex) => Promise<ExecutedBlock | undefined>;
  /** Looks up a transaction in the pool. One that is found there need not be decoded and verified again. */
  readonly waiting: (hash: Hex) => TypedTransaction | undefined;
  /** Called when a transaction turns out to be invalid in any block. */
  readonly onInvalid: (hash: Hex, reason: string) => void;
}

type Start = BlockStart & { readonly number: bigint; readonly baseFeePerGas: bigint };

export type Verdict =
  | { readonly type: "valid"; readonly block: ExecutedBlock }
  | { readonly type: "invalid"; readonly reason: string }
  /** The time limit was not enough to tell. */
  | { readonly type: "late" };

/**
 * The maximum size of a block (EIP-7934): the beacon chain's limit of 10 MiB, less 2 MiB for a beacon block's other
 * parts.
 */
const BLOCK_BYTES = 8 << 20;
/** The space that is reserved in a block for its header and its length prefixes. */
export const HEADER_BYTES = 2048;
const EXTRA_BYTES = 32;
/**
 * Each string or list in a valid block's transactions costs more gas than this. The cheapest are the three of an entry
 * in an access list, which costs 2,400 gas, of which a fifth can be refunded.
 */
const GAS_PER_ITEM = 500n;
/** The RLP items that every payload may have, for its header. */
const HEADER_ITEMS = 100;

/**
 * Thrown when a transaction passed the checks for inclusion but could not be executed, so the block must be built
 * without it.
 */
class FailedTransaction extends Error {
  readonly transaction: Hex;

  constructor(transaction: Hex, cause: unknown) {
    super(`transaction ${transaction} cannot be executed`, { cause });
    this.transaction = transaction;
  }
}

/** Thrown when a transaction exceeds the `transactionMs` of a build. */
export class TooSlow extends FailedTransaction {}

export class Executor {
  private readonly options: ExecutorOptions;
  /** The last block that this node built. It need not be executed again when it comes back for validation. */
  private built: ExecutedBlock | undefined;

  constructor(options: ExecutorOptions) {
    this.options = options;
  }

  /**
   * Returns an executor that runs on another `Machine`, for building previews of the next block. If a transaction fails
   * in a preview, it stays in the pool, because it may still succeed in the real block.
   */
  on(machine: Machine): Executor {
    return new Executor({ ...this.options, machine, onInvalid: () => {} });
  }

  /**
   * Returns an executor on another `Machine` that executes every block, even if the chain has a block with its hash.
   */
  uncachedOn(machine: Machine): Executor {
    return new Executor({ ...this.options, machine, get: () => Promise.resolve(undefined) });
  }

  /**
   * Builds a block on top of `parent`. Gas and size limit what goes into it, and so does time if the options say so.
   * @param candidates - The transactions in order of preference. Each sender's must be in nonce order.
   */
  async build(
    parent: ExecutedBlock,
    attributes: BlockAttributes,
    candidates: readonly TypedTransaction[],
    { signal, beginMs = Infinity, transactionMs = Infinity, extraData }: BuildOptions = {},
  ): Promise<ExecutedBlock> {
    const { machine, impersonation } = this.options;
    const rules = this.options.rules.at(attributes.timestamp);
    const start = startOf(parent, attributes, rules);
    const deadlineMs = performance.now() + beginMs;
    let accepted = candidates;
    for (;;) {
      const work = async (vm: VM): Promise<ExecutedBlock> => {
        const execution = await BlockExecution.begin(vm, rules, start, attributes.offenders);
        const include = (tx: TypedTransaction) => {
          const run = () => machine.within(transactionMs, () => execution.include(tx));
          return impersonation ? asAnySender(vm, tx.getSenderAddress(), run) : run();
        };
        const isOutOfTime = await fill(vm, rules, execution, accepted, include, performance.now() + beginMs);
        return execution.seal(extraData?.(isOutOfTime));
      };
      try {
        this.built = await machine.run({ ...parent, rules }, work, signal);
        return this.built;
      } catch (error) {
        signal?.throwIfAborted();
        if (!(error instanceof FailedTransaction)) throw error;
        const { transaction, cause } = error;
        const index = accepted.findIndex((tx) => hashOf(tx) === transaction);
        // Each failure starts the block again. Once the time is up, keep only the transactions that have succeeded.
        if (performance.now() > deadlineMs) accepted = accepted.slice(0, index + 1);
        const isLate = cause instanceof ExecutionTimeout;
        if (isLate && transactionMs < Infinity) throw new TooSlow(transaction, cause);
        // Without `transactionMs`, a timeout means that this is only a preview of the next block. End the preview just
        // before the slow transaction. After any other failure, remove only the failed transaction.
        accepted = accepted.toSpliced(index, isLate ? Infinity : 1);
        // Do not report the transaction after a timeout or a failed disk read, because neither makes it invalid.
        if (isLate || cause instanceof ReadFailure) continue;
        // Strip the parenthesized dump of internal state that the EVM library appends to its error messages.
        this.options.onInvalid(transaction, messageOf(cause).split(" (")[0]!);
      }
    }
  }

  /**
   * Validates another node's block by executing it. `bytes` is the output of {@link encodePayload}.
   * @param limitMs - The most processor time that the execution may take.
   * @throws ReadFailure if the disk cannot be read. That is no verdict, because the block may be valid.
   */
  async execute(
    bytes: Uint8Array,
    parent: ExecutedBlock,
    attributes: BlockAttributes,
    limitMs: number = Infinity,
  ): Promise<Verdict> {
    const { machine, get, waiting } = this.options;
    const rules = this.options.rules.at(attributes.timestamp);
    const decoded = decodePayload(bytes, rules, attributes.gasLimit ?? rules.gasLimitAfter(parent.block.header));
    if (typeof decoded === "string") return { type: "invalid", reason: decoded };
    const { header, items } = decoded;
    const hash = bytesToHex(header.hash());
    if (header.timestamp <= parent.block.header.timestamp) {
      return { type: "invalid", reason: "the timestamp is not later than that of the parent" };
    }
    const start = { ...startOf(parent, attributes, rules), extraData: header.extraData };
    const expected = createBlockHeader(start, { common: rules });
    if (!isStartOf(expected, header)) {
      return { type: "invalid", reason: "the header does not follow from the parent and proposer" };
    }
    const known = this.built?.hash === hash ? this.built : await get(hash);
    // A block with the same header may have been executed before. Reuse that result only if the same validators were
    // slashed. The header does not list them, but slashing changes the state.
    if (known !== undefined && known.offenders.join() === (attributes.offenders ?? []).join())
      return verdictOn(bytes, known);
    try {
      const work = async (vm: VM): Promise<ExecutedBlock> => {
        const execution = await BlockExecution.begin(vm, rules, start, attributes.offenders);
        for (const item of items) {
          // Decode each transaction only when its turn comes, so that an invalid block costs no more than a valid one.
          const tx = waiting(hashInBlock(item)) ?? decodeInBlock(item, rules);
          if (!fits(execution, tx, rules)) throw new Error("the transactions exceed the gas limit");
          await execution.include(tx);
        }
        return execution.seal();
      };
      const block = await machine.run({ ...parent, rules }, (vm) => machine.within(limitMs, () => work(vm)));
      if (block.hash === hash) return verdictOn(bytes, block);
      return { type: "invalid", reason: `the header differs from the result ${block.hash}` };
    } catch (error) {
      if (error instanceof ReadFailure) throw error;
      if (error instanceof ExecutionTimeout) return { type: "late" };
      return { type: "invalid", reason: messageOf(error) };
    }
  }
}

/**
 * Decodes a payload into its header and its encoded transactions. Returns the reason as a string if it is malformed.
 */
function decodePayload(bytes: Uint8Array, rules: Rules, gasLimit: bigint) {
  if (bytes.length > BLOCK_BYTES) return `the block is longer than ${BLOCK_BYTES} bytes`;
  let itemsLeft = HEADER_ITEMS + Number(bigIntMin(gasLimit, rules.usableGas) / GAS_PER_ITEM);
  const tooMany = "the block has more fields than its gas can pay for";
  if ((itemsLeft -= itemCount(bytes)) < 0) return tooMany;
  try {
    const values = RLP.decode(decodable(bytes));
    if (!Array.isArray(values) || values.length !== 2 || !Array.isArray(values[1])) {
      return "a block must have a header and a list";
    }
    // The cast is safe because the header's and the transactions' decoders check their fields.
    const [fields, items] = values as [Uint8Array[], BlockItem[]];
    // A typed transaction is a string, whose content is RLP again.
    for (const item of items) if (item instanceof Uint8Array) itemsLeft -= itemCount(item);
    if (itemsLeft < 0) return tooMany;
    const header = createBlockHeaderFromBytesArray(fields, { common: rules });
    return header.extraData.length > EXTRA_BYTES ? "the extra data is too long" : { header, items };
  } catch (error) {
    return messageOf(error);
  }
}

/**
 * Accepts a payload only if it is, byte for byte, the encoding of the block that execution has yielded. The decoders
 * tolerate other spellings, such as a number with a leading zero. But new nodes hash the bytes without decoding them,
 * and whether a transaction gets decoded at all depends on a node's pool.
 */
function verdictOn(bytes: Uint8Array, block: ExecutedBlock): Verdict {
  if (Buffer.compare(bytes, encodePayload(block)) === 0) return { type: "valid", block };
  return {
    type: "invalid",
    reason: "the payload is not the canonical encoding of its header and that header's transactions",
  };
}

/** Whether a header has the expected values in the fields that are decided before any transaction runs. */
function isStartOf(expected: BlockHeader, header: BlockHeader): boolean {
  return (
    Buffer.compare(expected.parentHash, header.parentHash) === 0 &&
    Buffer.compare(expected.mixHash, header.mixHash) === 0 &&
    expected.coinbase.equals(header.coinbase) &&
    expected.gasLimit === header.gasLimit &&
    expected.timestamp === header.timestamp
  );
}

/** Encodes a block as the payload that other nodes need to execute it: its header and its transactions. */
export function encodePayload({ block }: ExecutedBlock): Uint8Array {
  const [header, transactions] = block.raw();
  return RLP.encode([header, transactions]);
}

export function nextBaseFee({ block: { header } }: ExecutedBlock, rules: Rules): bigint {
  if (rules.freeGas) return 0n;
  const fee = header.calcNextBaseFee();
  return fee < LOWEST_BASE_FEE ? LOWEST_BASE_FEE : fee;
}

/** The fields of the next header that follow from the parent and the proposer. */
export function startOf(parent: ExecutedBlock, attributes: BlockAttributes, rules: Rules): Start {
  const { header } = parent.block;
  return {
    parentHash: header.hash(),
    number: header.number + 1n,
    timestamp: attributes.timestamp,
    coinbase: attributes.coinbase,
    mixHash: attributes.random,
    extraData: new Uint8Array(0),
    gasLimit: attributes.gasLimit ?? rules.gasLimitAfter(header),
    baseFeePerGas: attributes.baseFeePerGas ?? nextBaseFee(parent, rules),
    excessBlobGas: header.calcNextExcessBlobGas(rules),
  };
}

/** Whether a block has enough gas left for a transaction, under both its header's limit and the chain's own bound. */
function fits(execution: BlockExecution, tx: TypedTransaction, { usableGas }: Rules): boolean {
  return execution.hasRoomFor(tx) && execution.gasUsed + tx.gasLimit <= usableGas;
}

/**
 * Adds each candidate transaction that is valid in the current state and still fits. Returns whether the deadline ended
 * the block.
 */
async function fill(
  vm: VM,
  rules: Rules,
  execution: BlockExecution,
  candidates: readonly TypedTransaction[],
  include: (tx: TypedTransaction) => Promise<unknown>,
  deadlineMs: number,
): Promise<boolean> {
  /**
   * The senders with a transaction that was left out of the block. Their later transactions are skipped too, because
   * their nonces would leave a gap.
   */
  const skipped = new Set<string>();
  let bytesLeft = BLOCK_BYTES - HEADER_BYTES;
  for (const tx of candidates) {
    if (performance.now() > deadlineMs) return true;
    const sender = tx.getSenderAddress();
    const key = sender.toString();
    if (skipped.has(key)) continue;
    const account = await vm.stateManager.getAccount(sender);
    const nonce = account?.nonce ?? 0n;
    if (tx.nonce < nonce) continue;
    const isPayable =
      (account?.balance ?? 0n) >= maximumCost(tx) &&
      tipOf(tx, execution.baseFee) >= 0n &&
      (blobGasOf(tx) === 0n || blobFeeCapOf(tx) >= execution.block.header.getBlobGasPrice());
    // Allow four bytes for the transaction's length prefix.
    const size = tx.serialize().length + 4;
    if (tx.nonce > nonce || !isPayable || !fits(execution, tx, rules) || size > bytesLeft) {
      skipped.add(key);
      continue;
    }
    try {
      await include(tx);
      bytesLeft -= size;
    } catch (error) {
      throw new FailedTransaction(hashOf(tx), error);
    }
  }
  return false;
}
