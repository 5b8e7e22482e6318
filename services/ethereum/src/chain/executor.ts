/** Builds blocks from transactions, and validates blocks of other nodes by executing them. */

import {
  type BlockHeader,
  createBlockHeader,
  createBlockHeaderFromBytesArray,
} from "@ethereumjs/block";
import { RLP } from "@ethereumjs/rlp";
import type { TypedTransaction } from "@ethereumjs/tx";
import { type Address, bytesToHex } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import { BlockExecution, type BlockStart } from "../execution/block-execution.ts";
import { decodable } from "../execution/decoding.ts";
import { listRoot } from "../execution/tries.ts";
import { ExecutionTimeout, type Machine } from "../execution/machine.ts";
import { asAnySender } from "../execution/message.ts";
import type { Rules } from "../execution/rules.ts";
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
import { ReadFailure } from "../storage/store.ts";
import type { ExecutedBlock } from "./executed-block.ts";

/** The decisions of the proposer. */
export interface Proposal {
  /** In seconds, later than that of the parent. */
  readonly timestamp: number;
  /** Receives the tips. */
  readonly coinbase: Address;
  /** 32 bytes, for contracts that need randomness. */
  readonly random: Uint8Array;
  /** Validators that the block proves to have voted twice: they lose their stakes. */
  readonly offenders?: readonly string[];
  /** Only on development chains, which need not follow the rule. */
  readonly baseFeePerGas?: bigint | undefined;
  readonly gasLimit?: bigint | undefined;
}

export interface BuildOptions {
  /** Ends the work with its reason. */
  readonly signal?: AbortSignal;
  /** Only for previews: no transaction is begun after so many milliseconds. */
  readonly beginMs?: number;
}

export interface ExecutorOptions {
  readonly rules: Rules;
  readonly machine: Machine;
  /** Whether transactions may come from contracts. */
  readonly impersonation: boolean;
  readonly get: (hash: Hex) => Promise<ExecutedBlock | undefined>;
  /** A transaction in the pool: it need not be decoded and verified again. */
  readonly waiting: (hash: Hex) => TypedTransaction | undefined;
  /** A transaction can be in no block. */
  readonly onUnacceptable: (hash: Hex, reason: string) => void;
}

type Start = BlockStart & { readonly number: bigint; readonly baseFeePerGas: bigint };

export type Verdict =
  | { readonly type: "valid"; readonly block: ExecutedBlock }
  | { readonly type: "invalid"; readonly reason: string };

/**
 * From this value on, a lower base fee would be rounded to the same one. A fee of 0 must not occur:
 * clients then send transactions without the fields of EIP-1559, and lose authorizations.
 */
const LOWEST_BASE_FEE = 7n;
/** EIP-7934: the limit of 10 MiB for a block of the beacon chain, less 2 MiB for its other parts. */
const BLOCK_BYTES = 8 << 20;
/** Of a block, for its header and the lengths of its parts. */
const HEADER_BYTES = 2048;
const EXTRA_BYTES = 32;

/** A transaction that must not be in a block, although it looked right. */
class Unacceptable extends Error {
  readonly transaction: Hex;

  constructor(transaction: Hex, cause: unknown) {
    super(`transaction ${transaction} cannot be executed`, { cause });
    this.transaction = transaction;
  }
}

export class Executor {
  private readonly options: ExecutorOptions;
  /** The last block that was built here: it need not be executed again. */
  private built: ExecutedBlock | undefined;

  constructor(options: ExecutorOptions) {
    this.options = options;
  }

  /** An executor for previews, on another machine. They drop no transaction: the real block may differ. */
  on(machine: Machine): Executor {
    return new Executor({ ...this.options, machine, onUnacceptable: () => {} });
  }

  /**
   * Builds a block on `parent`. Gas and size decide what fits into it, however long it takes.
   *
   * @param candidates - In order of preference; those of one sender in the order of their nonces.
   */
  async build(
    parent: ExecutedBlock,
    proposal: Proposal,
    candidates: readonly TypedTransaction[],
    { signal, beginMs = Infinity }: BuildOptions = {},
  ): Promise<ExecutedBlock> {
    const { rules, machine, impersonation } = this.options;
    const start = startOf(parent, proposal, rules);
    let accepted = candidates;
    for (;;) {
      const work = async (vm: VM): Promise<ExecutedBlock> => {
        const execution = await BlockExecution.begin(vm, rules, start, proposal.offenders);
        const include = (tx: TypedTransaction) => {
          const run = () => execution.include(tx);
          return impersonation ? asAnySender(vm, tx.getSenderAddress(), run) : run();
        };
        await fill(vm, execution, accepted, include, performance.now() + beginMs);
        return execution.seal();
      };
      try {
        this.built = await machine.run(parent, true, work, signal);
        return this.built;
      } catch (error) {
        signal?.throwIfAborted();
        if (!(error instanceof Unacceptable)) throw error;
        const { transaction, cause } = error;
        const index = accepted.findIndex((tx) => hashOf(tx) === transaction);
        // Only the machine of a preview has a time limit. The preview ends before the slow transaction.
        const isLate = cause instanceof ExecutionTimeout;
        accepted = accepted.toSpliced(index, isLate ? Infinity : 1);
        // A failed read of the disk does not make the transaction invalid.
        if (isLate || cause instanceof ReadFailure) continue;
        // The library appends its own state in parentheses.
        this.options.onUnacceptable(transaction, textOf(cause).split(" (")[0]!);
      }
    }
  }

  /**
   * Executes a block of another node: `bytes` as from {@link encodePayload}.
   * @throws ReadFailure, since the block may be valid
   */
  async execute(bytes: Uint8Array, parent: ExecutedBlock, proposal: Proposal): Promise<Verdict> {
    const { rules, machine, get } = this.options;
    const decoded = this.decode(bytes);
    if (typeof decoded === "string") return { type: "invalid", reason: decoded };
    const { header, transactions } = decoded;
    const hash = bytesToHex(header.hash());
    if (header.timestamp <= parent.block.header.timestamp) {
      return { type: "invalid", reason: "the timestamp is not later than that of the parent" };
    }
    const start = { ...startOf(parent, proposal, rules), extraData: header.extraData };
    const expected = createBlockHeader(start, { common: rules });
    if (!isStartOf(expected, header)) {
      return { type: "invalid", reason: "the header does not follow from the parent and proposer" };
    }
    const known = this.built?.hash === hash ? this.built : await get(hash);
    // The header depends on the stakes, but does not contain the offenders.
    if (known !== undefined && known.offenders.join() === (proposal.offenders ?? []).join()) {
      // A faulty proposer may send each node other transactions after the same header.
      const root = listRoot(transactions.map((tx) => tx.serialize()));
      return Buffer.compare(root, header.transactionsTrie) === 0
        ? { type: "valid", block: known }
        : { type: "invalid", reason: "the transactions are not those of the header" };
    }
    try {
      const block = await machine.run(parent, true, async (vm) => {
        const execution = await BlockExecution.begin(vm, rules, start, proposal.offenders);
        for (const tx of transactions) {
          if (!execution.hasRoomFor(tx)) throw new Error("the transactions exceed the gas limit");
          await execution.include(tx);
        }
        return execution.seal();
      });
      if (block.hash === hash) return { type: "valid", block };
      return { type: "invalid", reason: `the header differs from the result ${block.hash}` };
    } catch (error) {
      if (error instanceof ReadFailure) throw error;
      return { type: "invalid", reason: textOf(error) };
    }
  }

  /** The parts of a payload, or why it is malformed. */
  private decode(bytes: Uint8Array) {
    const { rules, waiting } = this.options;
    if (bytes.length > BLOCK_BYTES) return `the block is longer than ${BLOCK_BYTES} bytes`;
    try {
      const values = RLP.decode(decodable(bytes));
      if (!Array.isArray(values) || values.length !== 2)
        return "a block must have a header and a list";
      const [fields, items] = values as [Uint8Array[], BlockItem[]];
      const header = createBlockHeaderFromBytesArray(fields, { common: rules });
      if (header.extraData.length > EXTRA_BYTES) return "the extra data is too long";
      const transactions = items.map((item) => {
        return waiting(hashInBlock(item)) ?? decodeInBlock(item, rules);
      });
      return { header, transactions };
    } catch (error) {
      return textOf(error);
    }
  }
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Whether a header begins with the fields that were decided before its transactions. */
function isStartOf(expected: BlockHeader, header: BlockHeader): boolean {
  return (
    Buffer.compare(expected.parentHash, header.parentHash) === 0 &&
    Buffer.compare(expected.mixHash, header.mixHash) === 0 &&
    expected.coinbase.equals(header.coinbase) &&
    expected.timestamp === header.timestamp
  );
}

/** The bytes from which other nodes can execute a block. */
export function encodePayload({ block }: ExecutedBlock): Uint8Array {
  const [header, transactions] = block.raw();
  return RLP.encode([header, transactions]);
}

export function nextBaseFee({ block: { header } }: ExecutedBlock): bigint {
  const fee = header.calcNextBaseFee();
  return fee < LOWEST_BASE_FEE ? LOWEST_BASE_FEE : fee;
}

/** The fields of the next header that follow from the parent and the proposer. */
export function startOf(parent: ExecutedBlock, proposal: Proposal, rules: Rules): Start {
  const { header } = parent.block;
  return {
    parentHash: header.hash(),
    number: header.number + 1n,
    timestamp: proposal.timestamp,
    coinbase: proposal.coinbase,
    mixHash: proposal.random,
    extraData: new Uint8Array(0),
    gasLimit: proposal.gasLimit ?? header.gasLimit,
    baseFeePerGas: proposal.baseFeePerGas ?? nextBaseFee(parent),
    excessBlobGas: header.calcNextExcessBlobGas(rules),
  };
}

/** Includes the candidates that the state and the limits of the block admit. */
async function fill(
  vm: VM,
  execution: BlockExecution,
  candidates: readonly TypedTransaction[],
  include: (tx: TypedTransaction) => Promise<unknown>,
  deadlineMs: number,
): Promise<void> {
  /** Senders with a transaction that was left out: their later ones would have a wrong nonce. */
  const skipped = new Set<string>();
  let bytesLeft = BLOCK_BYTES - HEADER_BYTES;
  for (const tx of candidates) {
    if (performance.now() > deadlineMs) return;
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
    // With its length before it.
    const size = tx.serialize().length + 4;
    if (tx.nonce > nonce || !isPayable || !execution.hasRoomFor(tx) || size > bytesLeft) {
      skipped.add(key);
      continue;
    }
    try {
      await include(tx);
      bytesLeft -= size;
    } catch (error) {
      throw new Unacceptable(hashOf(tx), error);
    }
  }
}
