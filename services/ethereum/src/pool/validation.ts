/** The checks that a transaction must pass before it enters the pool. */

import { messageOf } from "@quorate/kernel";
import type { TypedTransaction } from "@ethereumjs/tx";
import type { Account } from "@ethereumjs/util";

import type { Rules } from "../execution/rules.ts";
import { decodeTransaction, feeCapOf, maximumCost, tipCapOf } from "../execution/transactions.ts";
import { LOWEST_BASE_FEE } from "../genesis/parameters.ts";
import { Rejection } from "./rejection.ts";

/**
 * The maximum size of an encoded transaction. A chain that allows larger contracts raises it, up to `LARGEST_BYTES`.
 */
const TRANSACTION_BYTES = 128 << 10;
const LARGEST_BYTES = 1 << 20;
/** Room for the fields that a deployment has besides its creation code. */
const FIELD_BYTES = 1024;
/** How far a transaction's nonce may be ahead of its sender's account nonce. */
const NONCES_AHEAD = 1024n;

/**
 * Decodes a signed transaction.
 * @param bytes - The encoded transaction, with any blobs already removed.
 * @throws Rejection if it is too large or malformed.
 */
export function readTransaction(bytes: Uint8Array, rules: Rules): TypedTransaction {
  const deployment = Number(rules.param("maxInitCodeSize")) + FIELD_BYTES;
  const limit = Math.max(TRANSACTION_BYTES, Math.min(deployment, LARGEST_BYTES));
  if (bytes.length > limit) {
    throw new Rejection(`oversized data: transaction size ${bytes.length}, limit ${limit}`);
  }
  if (bytes.length === 0) throw new Rejection("typed transaction too short");
  try {
    return decodeTransaction(bytes, rules);
  } catch (error) {
    throw new Rejection(reasonOf(messageOf(error), rules));
  }
}

/** Translates an EthereumJS error into the message that go-ethereum gives for the same problem. */
function reasonOf(message: string, rules: Rules): string {
  if (/chain id|chainId/i.test(message)) {
    return `invalid chain id for signer: want ${rules.chainId()}`;
  }
  if (/EIP-7825/.test(message)) return `transaction gas limit too high (cap: ${rules.param("maxTransactionGasLimit")})`;
  if (/signature|s-values/i.test(message)) return "invalid sender";
  if (/with ID \d+ unknown/.test(message)) return "transaction type not supported";
  if (/initcode size/.test(message)) return "max initcode size exceeded";
  if (/maxPriorityFeePerGas/.test(message)) {
    return "max priority fee per gas higher than max fee per gas";
  }
  return `rlp: ${message.split(" (")[0]}`;
}

/**
 * Runs the checks that do not depend on the sender's account.
 * @throws Rejection if one fails.
 */
export function checkTransaction(tx: TypedTransaction, blockGasLimit: bigint): void {
  if (tipCapOf(tx) > feeCapOf(tx)) {
    throw new Rejection("max priority fee per gas higher than max fee per gas");
  }
  if (tx.gasLimit > blockGasLimit) throw new Rejection("exceeds block gas limit");
  const needed = tx.getMinimumGasLimit();
  if (tx.gasLimit < needed) {
    throw new Rejection(`intrinsic gas too low: gas ${tx.gasLimit}, minimum needed ${needed}`);
  }
}

/**
 * Checks that a network's block could ever include a transaction. One without a fee would take room in the pool for
 * ever, and its sender would need no funds. A development chain skips this check, because tests can set its base fee
 * to 0.
 * @throws Rejection if not.
 */
export function checkLowestFee(tx: TypedTransaction, { freeGas }: Rules): void {
  if (freeGas || feeCapOf(tx) >= LOWEST_BASE_FEE) return;
  throw new Rejection(
    `transaction underpriced: the base fee is never below ${LOWEST_BASE_FEE} wei, because this chain was not founded with --free-gas`,
  );
}

/**
 * Checks that the sender can pay for a transaction, and that its nonce is neither used nor too far ahead.
 * @param reserved - The total cost of the sender's other transactions in the pool.
 * @throws Rejection if a check fails.
 */
export function checkAccount(tx: TypedTransaction, account: Account, reserved: bigint): void {
  const { nonce, balance } = account;
  if (tx.nonce < nonce) {
    throw new Rejection(`nonce too low: next nonce ${nonce}, tx nonce ${tx.nonce}`);
  }
  if (tx.nonce > nonce + NONCES_AHEAD) {
    throw new Rejection(`nonce too high: next nonce ${nonce}, tx nonce ${tx.nonce}`);
  }
  const cost = maximumCost(tx);
  if (balance >= cost + reserved) return;
  const queued = reserved === 0n ? "" : `queued cost ${reserved}, `;
  const missing = cost + reserved - balance;
  throw new Rejection(
    `insufficient funds for gas * price + value: balance ${balance}, ${queued}tx cost ${cost}, overshot ${missing}`,
  );
}
