/** Formats blocks, transactions, receipts and logs for JSON-RPC responses. */

import type { BlockHeader } from "@ethereumjs/block";
import type { Log } from "@ethereumjs/evm";
import { isBlob4844Tx, isEOACode7702Tx, isLegacyTx, type TypedTransaction } from "@ethereumjs/tx";
import { bytesToHex } from "@ethereumjs/util";
import { Bloom } from "@ethereumjs/vm";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { blobGasOf, feeCapOf, hashOf, type Hex, tipCapOf, tipOf } from "../execution/transactions.ts";

const PRE_EIP_155_V = 37n;

export function hex(value: bigint | number): Hex {
  return `0x${value.toString(16)}`;
}

/** Formats a number as a 32-byte hex word. */
export function word(value: bigint): Hex {
  return `0x${value.toString(16).padStart(64, "0")}`;
}

/**
 * Formats a block, with whole transactions if `full` is set.
 * @param pending - Whether this is the pending block, which has a number but no hash yet.
 */
export function formatBlock(
  executed: ExecutedBlock,
  { full, pending = false }: { readonly full: boolean; readonly pending?: boolean },
): Readonly<Record<string, unknown>> {
  const { block } = executed;
  return {
    ...formatHeader(executed),
    ...(pending && { hash: null, nonce: null, miner: null }),
    size: hex(block.serialize().length),
    transactions: block.transactions.map((tx, index) => {
      return full ? formatTransaction(tx, { executed, index, pending }) : hashOf(tx);
    }),
    uncles: [],
    ...(block.withdrawals && { withdrawals: block.withdrawals.map((each) => each.toJSON()) }),
  };
}

/** Formats a block's header, as sent to a `newHeads` subscription. */
export function formatHeader({ hash, block }: ExecutedBlock): Readonly<Record<string, unknown>> {
  const { header } = block;
  return {
    number: hex(header.number),
    hash,
    parentHash: bytesToHex(header.parentHash),
    nonce: bytesToHex(header.nonce),
    sha3Uncles: bytesToHex(header.uncleHash),
    logsBloom: bytesToHex(header.logsBloom),
    transactionsRoot: bytesToHex(header.transactionsTrie),
    stateRoot: bytesToHex(header.stateRoot),
    receiptsRoot: bytesToHex(header.receiptTrie),
    miner: header.coinbase.toString(),
    difficulty: hex(header.difficulty),
    extraData: bytesToHex(header.extraData),
    gasLimit: hex(header.gasLimit),
    gasUsed: hex(header.gasUsed),
    timestamp: hex(header.timestamp),
    mixHash: bytesToHex(header.mixHash),
    ...laterFields(header),
  };
}

/** Fields that only the headers of later hardforks have. */
function laterFields(header: BlockHeader): Readonly<Record<string, unknown>> {
  const { baseFeePerGas, blobGasUsed, excessBlobGas } = header;
  const { withdrawalsRoot, parentBeaconBlockRoot, requestsHash } = header;
  return {
    ...(baseFeePerGas !== undefined && { baseFeePerGas: hex(baseFeePerGas) }),
    ...(withdrawalsRoot && { withdrawalsRoot: bytesToHex(withdrawalsRoot) }),
    ...(blobGasUsed !== undefined && { blobGasUsed: hex(blobGasUsed) }),
    ...(excessBlobGas !== undefined && { excessBlobGas: hex(excessBlobGas) }),
    ...(parentBeaconBlockRoot && { parentBeaconBlockRoot: bytesToHex(parentBeaconBlockRoot) }),
    ...(requestsHash && { requestsHash: bytesToHex(requestsHash) }),
  };
}

export interface TransactionPosition {
  readonly executed: ExecutedBlock;
  readonly index: number;
  readonly pending?: boolean;
}

/**
 * Formats a transaction.
 * @param place - Its block and index. Leave it out for a transaction that is still in the pool.
 */
export function formatTransaction(
  tx: TypedTransaction,
  place?: TransactionPosition,
): Readonly<Record<string, unknown>> {
  const isPending = place === undefined || place.pending === true;
  const { header } = place?.executed.block ?? {};
  const gasPrice = header === undefined ? feeCapOf(tx) : effectivePrice(tx, header);
  return {
    blockHash: isPending ? null : place.executed.hash,
    blockNumber: isPending ? null : hex(header!.number),
    blockTimestamp: isPending ? null : hex(header!.timestamp),
    from: tx.getSenderAddress().toString(),
    gas: hex(tx.gasLimit),
    gasPrice: hex(gasPrice),
    hash: hashOf(tx),
    input: bytesToHex(tx.data),
    nonce: hex(tx.nonce),
    to: tx.to?.toString() ?? null,
    transactionIndex: isPending ? null : hex(place.index),
    value: hex(tx.value),
    type: hex(tx.type),
    ...signatureOf(tx),
    ...typedFields(tx),
  };
}

function signatureOf(tx: TypedTransaction): Readonly<Record<string, unknown>> {
  const { v = 0n, r = 0n, s = 0n } = tx;
  const signature = { v: hex(v), r: hex(r), s: hex(s) };
  if (!isLegacyTx(tx)) return { ...signature, yParity: hex(v) };
  // A legacy transaction without replay protection (EIP-155) is valid on every chain, so it has no `chainId`.
  return v < PRE_EIP_155_V ? signature : { ...signature, chainId: hex(tx.common.chainId()) };
}

function typedFields(tx: TypedTransaction): Readonly<Record<string, unknown>> {
  if (isLegacyTx(tx)) return {};
  return {
    chainId: hex(tx.common.chainId()),
    accessList: tx.toJSON().accessList ?? [],
    ...("maxFeePerGas" in tx && { maxFeePerGas: hex(feeCapOf(tx)), maxPriorityFeePerGas: hex(tipCapOf(tx)) }),
    ...(isBlob4844Tx(tx) && {
      maxFeePerBlobGas: hex(tx.maxFeePerBlobGas),
      blobVersionedHashes: tx.blobVersionedHashes,
    }),
    ...(isEOACode7702Tx(tx) && {
      authorizationList: tx.authorizationList.map(([chainId, address, nonce, yParity, r, s]) => ({
        chainId: trimmed(chainId),
        address: bytesToHex(address),
        nonce: trimmed(nonce),
        yParity: trimmed(yParity),
        r: trimmed(r),
        s: trimmed(s),
      })),
    }),
  };
}

/** Formats big-endian bytes as a hex number without leading zeros. */
function trimmed(bytes: Uint8Array): Hex {
  return hex(bytes.length === 0 ? 0 : BigInt(bytesToHex(bytes)));
}

export function formatReceipt(executed: ExecutedBlock, index: number): Readonly<Record<string, unknown>> {
  const { block, receipts, hash } = executed;
  const tx = block.transactions[index]!;
  const receipt = receipts[index]!;
  const before = receipts.slice(0, index);
  const cumulative = before.reduce((sum, { gasUsed }) => sum + gasUsed, receipt.gasUsed);
  const firstLog = before.reduce((sum, { logs }) => sum + logs.length, 0);
  return {
    blockHash: hash,
    blockNumber: hex(block.header.number),
    contractAddress: receipt.contract?.toString() ?? null,
    cumulativeGasUsed: hex(cumulative),
    effectiveGasPrice: hex(effectivePrice(tx, block.header)),
    from: receipt.sender.toString(),
    gasUsed: hex(receipt.gasUsed),
    logs: receipt.logs.map((log, i) => formatLog(log, executed, index, firstLog + i)),
    logsBloom: bytesToHex(bloomOf(receipt.logs).bitvector),
    status: receipt.succeeded ? "0x1" : "0x0",
    to: tx.to?.toString() ?? null,
    transactionHash: hashOf(tx),
    transactionIndex: hex(index),
    type: hex(tx.type),
    ...(isBlob4844Tx(tx) && { blobGasUsed: hex(blobGasOf(tx)), blobGasPrice: hex(block.header.getBlobGasPrice()) }),
  };
}

/** Returns the price that a transaction actually paid per unit of gas. */
function effectivePrice(tx: TypedTransaction, { baseFeePerGas = 0n }: BlockHeader): bigint {
  return baseFeePerGas + tipOf(tx, baseFeePerGas);
}

export function bloomOf(logs: readonly Log[]): Bloom {
  const bloom = new Bloom();
  for (const [address, topics] of logs) for (const item of [address, ...topics]) bloom.add(item);
  return bloom;
}

export interface RpcLog {
  readonly address: Hex;
  readonly topics: readonly Hex[];
  readonly removed: boolean;
  readonly [field: string]: unknown;
}

/**
 * Formats a log of the transaction at `index`.
 * @param logIndex - The log's position among all logs in the block.
 */
export function formatLog(
  [address, topics, data]: Log,
  { hash, block }: ExecutedBlock,
  index: number,
  logIndex: number,
  removed: boolean = false,
): RpcLog {
  return {
    address: bytesToHex(address),
    topics: topics.map((topic) => bytesToHex(topic)),
    data: bytesToHex(data),
    blockHash: hash,
    blockNumber: hex(block.header.number),
    blockTimestamp: hex(block.header.timestamp),
    transactionHash: hashOf(block.transactions[index]!),
    transactionIndex: hex(index),
    logIndex: hex(logIndex),
    removed,
  };
}
