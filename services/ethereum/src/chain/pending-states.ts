/**
 * A gas estimate must see the effects of the sender's pending transactions. This class caches that state for each
 * sender, on top of one head block. A client often estimates and sends many transactions in a row. Each estimate then
 * continues from the cached state, so every pending transaction is executed only once.
 */

import type { TypedTransaction } from "@ethereumjs/tx";
import { BoundedMap } from "@quorate/kernel";

import type { ExecutedBlock } from "./executed-block.ts";

/** Executes transactions on the state after `earlier`, or after the head if `earlier` is undefined. */
type Execute = (
  transactions: readonly TypedTransaction[],
  earlier: ExecutedBlock | undefined,
) => Promise<ExecutedBlock>;

interface Executed {
  readonly transactions: readonly TypedTransaction[];
  readonly block: Promise<ExecutedBlock>;
}

/** The number of senders whose states are cached. */
const SENDERS = 16;

export class PendingStates {
  private readonly execute: Execute;
  private readonly bySender = new BoundedMap<string, Executed>(SENDERS);

  constructor(execute: Execute) {
    this.execute = execute;
  }

  /**
   * Returns a block whose state includes the effects of a sender's pending transactions.
   * @param transactions - The sender's pending transactions, in nonce order.
   */
  after(sender: string, transactions: readonly TypedTransaction[]): Promise<ExecutedBlock> {
    let last = this.bySender.get(sender);
    if (last?.transactions.some((tx, i) => tx !== transactions[i]) === true) last = undefined;
    if (last?.transactions.length === transactions.length) return last.block;
    const rest = transactions.slice(last?.transactions.length);
    const block = Promise.resolve(last?.block).then((earlier) => this.execute(rest, earlier));
    this.bySender.set(sender, { transactions, block });
    return block;
  }
}
