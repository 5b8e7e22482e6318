/**
 * Builds a proposer's blocks so that no transaction holds up the chain. Gas is too loose a bound for that, because some
 * work takes eighty times as long as other work for the same gas. So each transaction also has a time limit.
 *
 * A proposer leaves out a transaction that exceeds the limit, and never executes it again. The proposer _reports_ the
 * transaction by putting its hash into the `extraData` of a block. Once more than a third of the voting power has done
 * so, every node drops the transaction from its pool. The reports travel in blocks so that they reach the followers
 * too, where the sender waits. One report is not enough, because a faulty validator, or one with a slow machine, could
 * then censor anybody.
 *
 * Reports affect only the pools. A block that contains a reported transaction is as valid as any other.
 *
 * Time can end a block long before gas does, and then no rising base fee holds back a sender that always has work
 * waiting. So a block in the pool's order that runs out of time is followed by a _fair block_, which prefers small
 * transactions and long waits to tips. The block after that has the pool's order again, so that many accounts cannot
 * keep out a high tip.
 */

import { bytesToHex, hexToBytes } from "@ethereumjs/util";
import { totalPower, type Validator } from "@quorate/blockchain";
import { BoundedMap } from "@quorate/kernel";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { type BlockAttributes, TooSlow } from "../chain/executor.ts";
import { hashOf, type Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";

export interface SlowOptions {
  /** Returns the processor time that a transaction in the next block may take. */
  readonly limitMs: () => number;
  readonly validators: () => readonly Validator[];
  /** Called when a transaction has exceeded the limit on this node. */
  readonly onSlow?: (details: { readonly hash: Hex; readonly limitMs: number }) => void;
}

/** The number of slow transactions, and of reported ones, that this node remembers. */
const REMEMBERED = 10_000;
/** The `extraData` with which a proposer asks the next proposer for a fair block. A report takes precedence. */
const OUT_OF_TIME = bytesToHex(Buffer.from("out of time"));

export class SlowTransactions {
  private readonly client: ExecutionClient;
  private readonly options: SlowOptions;
  /**
   * The limit that each slow transaction has exceeded on this node. Under a higher limit, the transaction is tried
   * again.
   */
  private readonly exceededMs = new BoundedMap<Hex, number>(REMEMBERED);
  /** The proposers that have reported each transaction since it was last dropped. */
  private readonly reporters = new BoundedMap<Hex, Set<string>>(REMEMBERED);

  constructor(client: ExecutionClient, options: SlowOptions) {
    this.client = client;
    this.options = options;
    client.chain.onHead(({ added }) => added.forEach((block) => this.countReport(block)));
  }

  /** Builds a block from the pool's transactions. After half of the time limit, no further transaction is started. */
  async build(parent: ExecutedBlock, attributes: BlockAttributes, signal: AbortSignal): Promise<ExecutedBlock> {
    const { client, exceededMs, reporters } = this;
    const transactionMs = this.options.limitMs();
    const isSlow = (hash: Hex): boolean => (exceededMs.get(hash) ?? 0) >= transactionMs;
    const isUnreported = (hash: Hex): boolean => reporters.get(hash)?.has(attributes.coinbase.toString()) !== true;
    const isFair = bytesToHex(parent.block.header.extraData) === OUT_OF_TIME;
    for (let candidates = client.candidates(); ;) {
      if (isFair) candidates = client.pool.inFairOrder(candidates);
      const report = candidates.map(hashOf).find((hash) => isSlow(hash) && isUnreported(hash));
      const others = candidates.filter((tx) => !isSlow(hashOf(tx)));
      const extraData = (isOutOfTime: boolean) => hexToBytes(report ?? (isOutOfTime && !isFair ? OUT_OF_TIME : "0x"));
      const options = { signal, beginMs: transactionMs / 2, transactionMs, extraData };
      try {
        return await client.executor.build(parent, attributes, others, options);
      } catch (error) {
        if (!(error instanceof TooSlow)) throw error;
        exceededMs.set(error.transaction, transactionMs);
        this.options.onSlow?.({ hash: error.transaction, limitMs: transactionMs });
        // Start again, also with the transactions that have arrived meanwhile. Of those not tried yet, take only much
        // smaller ones. A series of slow transactions then costs a block the limit only once, and cannot keep transfers
        // out.
        const index = candidates.findIndex((tx) => hashOf(tx) === error.transaction);
        const [tried, smallGas] = [new Set(candidates.slice(0, index + 1)), candidates[index]!.gasLimit / 10n];
        candidates = client.candidates().filter((tx) => tried.has(tx) || tx.gasLimit <= smallGas);
      }
    }
  }

  private countReport({ block: { header } }: ExecutedBlock): void {
    if (header.extraData.length !== 32) return;
    const hash = bytesToHex(header.extraData);
    const reporters = (this.reporters.get(hash) ?? new Set<string>()).add(header.coinbase.toString());
    this.reporters.set(hash, reporters);
    const all = this.options.validators();
    // Proof of work has no validators to count, so there any miner's report is enough.
    const reporting = all.filter(({ address }) => reporters.has(address));
    if (all.length > 0 && 3 * totalPower(reporting) <= totalPower(all)) return;
    reporters.clear();
    const message = `execution takes the validators more than ${this.options.limitMs()} ms: split the work into smaller transactions`;
    this.client.pool.ban(hash, { reason: "slow", message });
  }
}
