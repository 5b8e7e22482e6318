/**
 * A chain of one node for development: every transaction gets a block at once, and tests control time
 * and state. It uses no consensus protocol, and all its blocks are final.
 */

import { randomBytes, randomInt } from "node:crypto";

import type { TypedTransaction } from "@ethereumjs/tx";
import { type Address, createZeroAddress } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";
import { OneAtATime } from "@quorate/kernel";

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import type { Proposal } from "../chain/executor.ts";
import { feeCapOf, hashOf, type Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { UNPAYABLE } from "../pool/drop.ts";
import { Rejection } from "../pool/rejection.ts";
import { invalidParams } from "../rpc/errors.ts";
import { reachable } from "../storage/state-pruning.ts";
import { Clock, type ClockState } from "./clock.ts";
import { addEmptyBlocks } from "./empty-blocks.ts";
import type { SavedState } from "./saved-state.ts";

/** What a test has chosen for new blocks. */
interface Choices {
  coinbase: Address;
  gasLimit?: bigint;
  /** These two hold for the next block only. */
  baseFeePerGas?: bigint | undefined;
  random?: Uint8Array | undefined;
}

interface Snapshot {
  readonly head: ExecutedBlock;
  readonly waiting: readonly TypedTransaction[];
  readonly clock: ClockState;
  readonly choices: Readonly<Choices>;
}

/** In milliseconds; each one is drawn from this range. */
export type Interval = readonly [shortest: number, longest: number];

/** So many empty blocks in a row are not executed one by one. */
const MANY_BLOCKS = 100;

export class DevelopmentChain {
  /** Whether each transaction gets a block at once. */
  automine = true;
  interval: Interval | undefined;
  choices: Choices = { coinbase: createZeroAddress() };
  clock: Clock = new Clock();
  /** Changes when the chain is replaced: tools then forget what they have deployed. */
  instance: Uint8Array = randomBytes(32);
  private readonly client: ExecutionClient;
  private readonly genesis: ExecutedBlock;
  private readonly onError: (error: unknown) => void;
  private readonly turns = new OneAtATime();
  private readonly snapshots = new Map<number, Snapshot>();
  /** Numbers are not given again: a test could restore the snapshot of another one. */
  private lastSnapshot = 0;
  private timer: NodeJS.Timeout | undefined;

  /** @param onError - Called if a block that nothing waits for could not be created. */
  constructor(client: ExecutionClient, onError: (error: unknown) => void) {
    this.client = client;
    this.genesis = client.chain.genesis;
    this.onError = onError;
    client.proposal = () => this.proposal();
  }

  /** That of the head. */
  get timestamp(): number {
    return timestampOf(this.client.chain.head);
  }

  /** Puts a transaction into the pool and, by default, into a block. @throws Rejection */
  async send(tx: TypedTransaction): Promise<Hex> {
    const { baseFee } = this.client;
    if (this.automine && feeCapOf(tx) < baseFee) {
      const fees = `maxFeePerGas: ${feeCapOf(tx)}, baseFee: ${baseFee}`;
      throw new Rejection(`max fee per gas less than block base fee: ${fees}`);
    }
    const hash = await this.client.pool.add(tx);
    if (this.automine) await this.turns.run(() => this.mineEach());
    return hash;
  }

  /**
   * Creates blocks, the first one with all transactions that fit.
   * @param intervalSeconds - Between them; 0 leaves that to the clock.
   */
  mine(count: number = 1, intervalSeconds: number = 0): Promise<void> {
    return this.turns.run(async () => {
      const space = (parent: ExecutedBlock): void => {
        const last = timestampOf(parent);
        if (intervalSeconds > 0) this.clock.setNext(last + intervalSeconds, last);
      };
      for (let i = 0; i < count; i++) {
        if (i > 0 && count - i >= MANY_BLOCKS && this.client.pool.executable(0n).length === 0) {
          return addEmptyBlocks(this.client, count - i, (parent) => {
            space(parent);
            const proposal = this.proposal(parent);
            this.onBlock(proposal);
            return proposal;
          });
        }
        if (i > 0) space(this.client.chain.head);
        await this.propose(this.client.candidates());
      }
    });
  }

  /** Creates blocks at an interval; undefined ends that. */
  mineEvery(interval: Interval | undefined): void {
    clearTimeout(this.timer);
    this.interval = interval;
    if (interval === undefined) return;
    const onDue = (): void => {
      this.mineEvery(interval);
      this.mine().catch(this.onError);
    };
    this.timer = setTimeout(onDue, randomInt(interval[0], interval[1] + 1));
  }

  /** Changes accounts without a transaction. */
  edit(work: (vm: VM) => Promise<void>): Promise<void> {
    return this.turns.run(() => this.client.edit(work));
  }

  /** Drops the waiting transactions of a sender, or all. */
  dropWaiting(sender?: Address): void {
    for (const tx of this.waiting()) {
      if (sender?.equals(tx.getSenderAddress()) ?? true) this.client.pool.drop(hashOf(tx));
    }
  }

  /** @returns the number of the snapshot, from 1. */
  snapshot(): Promise<number> {
    return this.turns.run(async () => {
      const { head } = this.client.chain;
      const chosen = { clock: this.clock.save(), choices: { ...this.choices } };
      this.snapshots.set(++this.lastSnapshot, { head, waiting: this.waiting(), ...chosen });
      return this.lastSnapshot;
    });
  }

  /** Restores a snapshot, and deletes it and later ones. */
  revert(id: number): Promise<boolean> {
    return this.turns.run(async () => {
      const snapshot = this.snapshots.get(id);
      if (snapshot === undefined) return false;
      for (const each of this.snapshots.keys()) if (each >= id) this.snapshots.delete(each);
      this.clock.restore(snapshot.clock);
      this.choices = snapshot.choices;
      await this.restore(snapshot.head, snapshot.waiting);
      return true;
    });
  }

  /** Removes the last blocks and their transactions. @throws RpcError if there are fewer. */
  rollback(depth: number): Promise<void> {
    return this.turns.run(async () => {
      const { chain } = this.client;
      const height = numberOf(chain.head);
      if (depth > height) throw invalidParams(`invalid depth: the head is block ${height}`);
      await this.restore((await chain.at(height - depth))!, this.waiting());
    });
  }

  /** Returns to the first block. */
  reset(): Promise<void> {
    return this.turns.run(async () => {
      this.snapshots.clear();
      this.clock = new Clock();
      this.choices = { coinbase: createZeroAddress() };
      this.instance = randomBytes(32);
      await this.restore(this.genesis, []);
    });
  }

  save(): Promise<SavedState> {
    return this.turns.run(async () => {
      const { chain, nodes } = this.client;
      const blocks: ExecutedBlock[] = [];
      for (let i = 0; i <= numberOf(chain.head); i++) blocks.push((await chain.at(i))!);
      const values = new Map<string, Uint8Array>();
      for (const key of await reachable(
        nodes,
        blocks.map(({ stateRoot }) => stateRoot),
      )) {
        const value = await nodes.peek(key);
        if (value !== undefined) values.set(key, value);
      }
      return { blocks, nodes: [...values], clock: this.clock.save() };
    });
  }

  /** Replaces the chain, and empties the pool. Earlier snapshots stay valid. */
  load(state: SavedState): Promise<void> {
    return this.turns.run(async () => {
      const { chain, nodes } = this.client;
      for (const [key, value] of state.nodes) await nodes.put(key, value);
      for (const block of state.blocks) await chain.add(block);
      this.clock.restore(state.clock);
      this.instance = randomBytes(32);
      await this.restore(state.blocks.at(-1)!, []);
    });
  }

  close(): void {
    this.mineEvery(undefined);
  }

  private waiting(): readonly TypedTransaction[] {
    const all = [...this.client.pool.content().values()];
    return all.flatMap(({ pending, queued }) => pending.concat(queued));
  }

  private async restore(head: ExecutedBlock, waiting: readonly TypedTransaction[]): Promise<void> {
    const { chain, pool } = this.client;
    // The state may have been changed since.
    await chain.add(head);
    await chain.adopt(head.hash, { safe: head.hash, finalized: head.hash });
    pool.clear();
    for (const tx of waiting) {
      // Its sender may be unable to pay in this state.
      await pool.add(tx).catch((error: unknown) => {
        if (!(error instanceof Rejection)) throw error;
      });
    }
  }

  /** A block for each transaction that can be executed. */
  private async mineEach(): Promise<void> {
    for (;;) {
      const [tx] = this.client.candidates();
      if (tx === undefined) return;
      const { block } = await this.propose([tx]);
      // An earlier transaction has spent what this one needs.
      if (block.transactions.length === 0) this.client.pool.drop(hashOf(tx), UNPAYABLE);
    }
  }

  private async propose(candidates: readonly TypedTransaction[]): Promise<ExecutedBlock> {
    const { chain, executor } = this.client;
    const proposal = this.proposal();
    const block = await executor.build(chain.head, proposal, candidates);
    this.onBlock(proposal);
    await chain.add(block);
    await chain.adopt(block.hash, { safe: block.hash, finalized: block.hash });
    return block;
  }

  private onBlock({ timestamp }: Proposal): void {
    this.clock.onBlock(timestamp);
    this.choices = { ...this.choices, baseFeePerGas: undefined, random: undefined };
  }

  private proposal(parent: ExecutedBlock = this.client.chain.head): Proposal {
    const { coinbase, gasLimit, baseFeePerGas, random } = this.choices;
    return {
      timestamp: this.clock.timestampAfter(timestampOf(parent)),
      coinbase,
      random: random ?? randomAt(numberOf(parent) + 1),
      baseFeePerGas,
      gasLimit,
    };
  }
}

function timestampOf({ block }: ExecutedBlock): number {
  return Number(block.header.timestamp);
}

/** Different in each block, and the same in each run of a test. */
function randomAt(number: number): Uint8Array {
  const random = new Uint8Array(32);
  new DataView(random.buffer).setBigUint64(24, BigInt(number));
  return random;
}
