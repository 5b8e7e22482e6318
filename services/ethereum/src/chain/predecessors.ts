/**
 * The states after the waiting transactions of single senders, on one head. A client that estimates and sends many transactions in a
 * row has each of them executed once: the state for its last estimate is continued.
 */

import type { TypedTransaction } from "@ethereumjs/tx";
import { BoundedMap } from "@quorate/kernel";

import type { ExecutedBlock } from "./executed-block.ts";

/** Executes transactions on the state after an earlier result, or after the head. */
type Execute = (
  transactions: readonly TypedTransaction[],
  earlier: ExecutedBlock | undefined,
) => Promise<ExecutedBlock>;

interface Executed {
  readonly transactions: readonly TypedTransaction[];
  readonly block: Promise<ExecutedBlock>;
}

const SENDERS = 16;

export class Predecessors {
  private readonly execute: Execute;
  private readonly bySender = new BoundedMap<string, Executed>(SENDERS);

  constructor(execute: Execute) {
    this.execute = execute;
  }

  /** @param transactions - Of this sender, in the order of their nonces. */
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
