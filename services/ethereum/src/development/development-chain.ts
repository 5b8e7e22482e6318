/**
 * A chain of one node for development: every transaction gets a block at once, and tests control time
 * and state. It uses no consensus protocol, and all its blocks are final.
 */

import type { TypedTransaction } from "@ethereumjs/tx";
import { type Address, createZeroAddress } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";
import { OneAtATime } from "@quorate/kernel";

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import { nextBaseFee, type Proposal } from "../chain/executor.ts";
import { feeCapOf, hashOf, type Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { Rejection } from "../pool/rejection.ts";
import { refused } from "../rpc/errors.ts";

/** What a snapshot restores besides the blocks. */
interface Snapshot {
  readonly head: ExecutedBlock;
  readonly offset: number;
  readonly next: Next;
}

/** Settings for the next block only. */
interface Next {
  timestamp?: number;
  baseFeePerGas?: bigint;
  random?: Uint8Array;
}

export class DevelopmentChain {
  /** Whether each transaction gets a block at once. */
  automine = true;
  coinbase: Address = createZeroAddress();
  gasLimit: bigint | undefined;
  next: Next = {};
  /** Seconds by which the chain is ahead of the clock. */
  offset = 0;
  private readonly client: ExecutionClient;
  private readonly onError: (error: unknown) => void;
  private readonly turns = new OneAtATime();
  private readonly snapshots = new Map<number, Snapshot>();
  /** Numbers are not given again: a test could restore the snapshot of another one. */
  private lastSnapshot = 0;
  private interval: NodeJS.Timeout | undefined;

  /** @param onError - Called if a block that nothing waits for could not be created. */
  constructor(client: ExecutionClient, onError: (error: unknown) => void) {
    this.client = client;
    this.onError = onError;
    client.proposal = () => this.proposal();
  }

  /** Puts a transaction into the pool and, by default, into a block. @throws Rejection */
  async send(tx: TypedTransaction): Promise<Hex> {
    const baseFee = this.next.baseFeePerGas ?? nextBaseFee(this.client.chain.head);
    if (this.automine && feeCapOf(tx) < baseFee) {
      const fees = `maxFeePerGas: ${feeCapOf(tx)}, baseFee: ${baseFee}`;
      throw new Rejection(`max fee per gas less than block base fee: ${fees}`);
    }
    const hash = await this.client.pool.add(tx);
    if (this.automine) await this.turns.run(() => this.mineEach());
    return hash;
  }

  /** Creates blocks, the first one with all transactions that fit. */
  mine(count: number = 1, intervalSeconds: number = 1): Promise<void> {
    return this.turns.run(async () => {
      for (let i = 0; i < count; i++) {
        if (i > 0 && intervalSeconds > 1) {
          const { timestamp } = this.client.chain.head.block.header;
          this.next.timestamp = Number(timestamp) + intervalSeconds;
        }
        await this.propose(this.candidates());
      }
    });
  }

  /** Creates a block at an interval; 0 ends that. */
  mineEvery(milliseconds: number): void {
    clearInterval(this.interval);
    if (milliseconds === 0) return;
    this.interval = setInterval(() => void this.mine().catch(this.onError), milliseconds);
  }

  /** @throws RpcError if it is not later than that of the head. */
  setNextTimestamp(timestamp: number): void {
    const last = Number(this.client.chain.head.block.header.timestamp);
    if (timestamp <= last) {
      throw refused(
        `Timestamp ${timestamp} is lower than or equal to previous block's timestamp ${last}`,
      );
    }
    this.next.timestamp = timestamp;
  }

  /** Changes accounts without a transaction. */
  edit(work: (vm: VM) => Promise<void>): Promise<void> {
    return this.turns.run(() => this.client.edit(work));
  }

  /** @returns the number of the snapshot, from 1. */
  snapshot(): number {
    const { offset, next, client } = this;
    const { head } = client.chain;
    this.snapshots.set(++this.lastSnapshot, { head, offset, next: { ...next } });
    return this.lastSnapshot;
  }

  /** Restores a snapshot, and deletes it and later ones. */
  revert(id: number): Promise<boolean> {
    return this.turns.run(async () => {
      const snapshot = this.snapshots.get(id);
      if (snapshot === undefined) return false;
      for (const each of this.snapshots.keys()) if (each >= id) this.snapshots.delete(each);
      this.offset = snapshot.offset;
      this.next = snapshot.next;
      await this.restore(snapshot.head);
      return true;
    });
  }

  /** Returns to the first block. */
  reset(): Promise<void> {
    return this.turns.run(async () => {
      this.snapshots.clear();
      this.offset = 0;
      this.next = {};
      await this.restore(this.client.chain.genesis);
    });
  }

  close(): void {
    clearInterval(this.interval);
  }

  private async restore(head: ExecutedBlock): Promise<void> {
    const { chain, pool } = this.client;
    // The state may have been changed since.
    await chain.add(head);
    await chain.adopt(head.hash, { safe: head.hash, finalized: head.hash });
    pool.clear();
  }

  /** A block for each transaction that can be executed. */
  private async mineEach(): Promise<void> {
    for (;;) {
      const [tx] = this.candidates();
      if (tx === undefined) return;
      const { block } = await this.propose([tx]);
      // An earlier transaction has spent what this one needs.
      if (block.transactions.length === 0) this.client.pool.drop(hashOf(tx));
    }
  }

  private async propose(candidates: readonly TypedTransaction[]): Promise<ExecutedBlock> {
    const { chain, executor } = this.client;
    const proposal = this.proposal();
    const block = await executor.build(chain.head, proposal, candidates);
    // Time continues from a timestamp that was set.
    if (this.next.timestamp !== undefined) this.offset = this.next.timestamp - clock();
    this.next = {};
    await chain.add(block);
    await chain.adopt(block.hash, { safe: block.hash, finalized: block.hash });
    return block;
  }

  /** The next block may have another base fee than usual. */
  private candidates(): readonly TypedTransaction[] {
    const { chain, pool } = this.client;
    return pool.executable(this.next.baseFeePerGas ?? nextBaseFee(chain.head));
  }

  private proposal(): Proposal {
    const { head } = this.client.chain;
    const { timestamp = clock() + this.offset, baseFeePerGas, random } = this.next;
    return {
      timestamp: Math.max(timestamp, Number(head.block.header.timestamp) + 1),
      coinbase: this.coinbase,
      random: random ?? randomAt(numberOf(head) + 1),
      baseFeePerGas,
      gasLimit: this.gasLimit,
    };
  }
}

function clock(): number {
  return Math.floor(Date.now() / 1000);
}

/** Different in each block, and the same in each run of a test. */
function randomAt(number: number): Uint8Array {
  const random = new Uint8Array(32);
  new DataView(random.buffer).setBigUint64(24, BigInt(number));
  return random;
}
