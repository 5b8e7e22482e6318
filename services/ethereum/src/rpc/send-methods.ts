/** The RPC methods that submit signed transactions, and those that inspect the pool. */

import type { TypedTransaction } from "@ethereumjs/tx";

import type { ExecutionClient } from "../execution-client.ts";
import { feeCapOf, type Hex } from "../execution/transactions.ts";
import { readTransaction } from "../pool/validation.ts";
import { withoutBlobs } from "../pool/blobs.ts";
import { refused, RpcError } from "./errors.ts";
import { formatReceipt, formatTransaction, hex } from "./format.ts";
import type { Methods, RpcNode } from "./method.ts";
import { address, bytes, hash as readHash, optional, quantity, required } from "./parameters.ts";

/** How long `eth_sendRawTransactionSync` waits by default for the transaction to be included in a block (EIP-7966). */
const RECEIPT_MS = 20_000;
const LONGEST_RECEIPT_MS = 60_000;
const NOT_YET = 4;

export function sendMethods({ client, send }: RpcNode): Methods {
  const { pool } = client;
  const sendRaw = (params: readonly unknown[]): Promise<Hex> => {
    const given = bytes(required(params, 0), "transaction");
    return send(readTransaction(withoutBlobs(given), client.rules));
  };
  const poolContent = (show: (tx: TypedTransaction) => unknown) => {
    const pending: Record<string, unknown> = {};
    const queued: Record<string, unknown> = {};
    for (const [sender, own] of pool.content()) {
      if (own.pending.length > 0) pending[sender] = byNonce(own.pending, show);
      if (own.queued.length > 0) queued[sender] = byNonce(own.queued, show);
    }
    return { pending, queued };
  };
  return {
    eth_sendRawTransaction: sendRaw,
    eth_sendRawTransactionSync: async (params) => {
      const wanted = Number(optional(quantity, params[1], "timeout") ?? RECEIPT_MS);
      const hash = await sendRaw(params);
      const found = await inclusion(client, hash, Math.min(wanted, LONGEST_RECEIPT_MS));
      if (found !== undefined) return formatReceipt(found.block, found.index);
      const drop = pool.dropped(hash);
      if (drop !== undefined) throw refused(`transaction ${hash} was dropped: ${drop.message}`);
      const text = "The transaction was added to the transaction pool but wasn't processed in time";
      throw new RpcError(NOT_YET, text, hash);
    },
    eth_pendingTransactions: () => {
      return client.candidates().map((tx) => formatTransaction(tx));
    },
    txpool_status: () => {
      const all = [...pool.content().values()];
      const count = (part: "pending" | "queued"): number => {
        return all.reduce((sum, own) => sum + own[part].length, 0);
      };
      return { pending: hex(count("pending")), queued: hex(count("queued")) };
    },
    txpool_content: () => poolContent((tx) => formatTransaction(tx)),
    txpool_contentFrom: (params) => {
      const own = pool.content().get(address(required(params, 0), "address").toString());
      const show = (tx: TypedTransaction) => formatTransaction(tx);
      return { pending: byNonce(own?.pending ?? [], show), queued: byNonce(own?.queued ?? [], show) };
    },
    txpool_dropReason: (params) => {
      return pool.dropped(readHash(required(params, 0), "transaction hash")) ?? null;
    },
    txpool_inspect: () => {
      return poolContent((tx) => {
        const to = tx.to?.toString() ?? "contract creation";
        return `${to}: ${tx.value} wei + ${tx.gasLimit} gas × ${feeCapOf(tx)} wei`;
      });
    },
  };
}

function byNonce(
  transactions: readonly TypedTransaction[],
  show: (tx: TypedTransaction) => unknown,
): Readonly<Record<string, unknown>> {
  return Object.fromEntries(transactions.map((tx) => [tx.nonce.toString(), show(tx)]));
}

/**
 * Waits until a transaction is included in a block. Returns undefined if it is dropped first, or if `limitMs` passes.
 */
async function inclusion({ chain, pool }: ExecutionClient, hash: Hex, limitMs: number) {
  const deadline = performance.now() + limitMs;
  let check = (): void => {};
  const release = chain.onHead(() => check());
  try {
    for (;;) {
      const changed = new Promise<void>((resolve) => (check = resolve));
      const found = await chain.find(hash);
      const leftMs = deadline - performance.now();
      if (found !== undefined || leftMs <= 0 || pool.dropped(hash) !== undefined) return found;
      const late = setTimeout(check, leftMs);
      await changed;
      clearTimeout(late);
    }
  } finally {
    release();
  }
}
