/** Fills in a transaction's missing nonce, gas limit and fees, so that it can be signed. */

import type { TypedTransaction } from "@ethereumjs/tx";
import { bigIntMin } from "@ethereumjs/util";

import { type Message, transactionOf } from "../execution/message.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { asRpcError } from "./calls.ts";
import { invalidParams, refused } from "./errors.ts";
import { estimate } from "./estimates.ts";
import { suggestedTip } from "./suggested-tip.ts";

/**
 * Turns a message into a complete, unsigned transaction. The fee has no safety margin, because clients add their own.
 */
export async function complete(client: ExecutionClient, message: Message): Promise<TypedTransaction> {
  const { from, type, hasBlobs } = message;
  if (hasBlobs === true) throw refused("the node cannot complete a transaction with blobs: sign it in the client");
  const next = await client.pool.pendingNonce(from);
  const gas = message.gas ?? (await estimate(client, message, []));
  const filled = { ...message, ...feesOf(client, message), nonce: message.nonce ?? next };
  if (type === 1n) filled.accessList ??= [];
  try {
    const tx = transactionOf(filled, gas, client.rules);
    if (type === undefined || BigInt(tx.type) === type) return tx;
    throw invalidParams(`invalid type: the other fields are those of type ${tx.type}`);
  } catch (error) {
    throw asRpcError(error);
  }
}

function feesOf(client: ExecutionClient, message: Message): Partial<Message> {
  const { type, gasPrice, maxFeePerGas, maxPriorityFeePerGas, authorizationList } = message;
  const tip = maxPriorityFeePerGas ?? gasPrice ?? suggestedTip(client);
  const cap = maxFeePerGas ?? gasPrice ?? client.baseFee + tip;
  const hasOnePrice = type === undefined ? gasPrice !== undefined : type < 2n;
  if (hasOnePrice && authorizationList === undefined) return { gasPrice: cap };
  return { gasPrice: undefined, maxFeePerGas: cap, maxPriorityFeePerGas: bigIntMin(tip, cap) };
}
