/**
 * A single-node chain for development. By default every transaction is mined at once, and tests can control time and
 * state. It uses no consensus protocol, and all its blocks are final.
 */

import { randomBytes, randomInt } from "node:crypto";

import type { TypedTransaction } from "@ethereumjs/tx";
import { type Address, createZeroAddress } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";
import { OneAtATime } from "@quorate/kernel";

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import type { BlockAttributes } from "../chain/executor.ts";
import { feeCapOf, hashOf, type Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import type { BlockTiming } from "../genesis/parameters.ts";
import { UNPAYABLE } from "../pool/drop.ts";
import { Rejection } from "../pool/rejection.ts";
import { invalidParams } from "../rpc/errors.ts";
import { reachable } from "../storage/state-pruning.ts";
import { Clock, type ClockState } from "./clock.ts";
import { addEmptyBlocks } from "./empty-blocks.ts";
import type { SavedState } from "./saved-state.ts";

/** The block properties that a test has set for new blocks. */
interface Choices {
  coinbase: Address;
  gasLimit?: bigint;
  /** `baseFeePerGas` and `random` apply only to the next block. */
  baseFeePerGas?: bigint | undefined;
  random?: Uint8Array | undefined;
}

interface Snapshot {
  readonly head: ExecutedBlock;
  readonly waiting: readonly TypedTransaction[];
  readonly clock: ClockState;
  readonly choices: Readonly<Choices>;
}

/** A range of times between blocks, in milliseconds. Each wait is drawn from it at random. */
export type Interval = readonly [shortest: number, longest: number];

/**
 * If at least this many empty blocks are mined in a row, they are added in bulk instead of being executed one by one.
 */
const MANY_BLOCKS = 100;

export class DevelopmentChain {
  /** Whether each transaction is mined into a block as soon as it arrives. */
  automine = true;
  interval: Interval | undefined;
  choices: Choices = { coinbase: createZeroAddress() };
  clock: Clock = new Clock();
  /**
   * A random id that changes when the chain is reset or replaced. Deployment tools use it to notice that their records
   * are out of date.
   */
  instance: Uint8Array = randomBytes(32);
  private readonly client: ExecutionClient;
  private readonly genesis: ExecutedBlock;
  private readonly onError: (error: unknown) => void;
  private readonly queue = new OneAtATime();
  private readonly snapshots = new Map<number, Snapshot>();
  /**
   * The highest snapshot id so far. Ids are never reused, or a test with an old id could restore another test's
   * snapshot.
   */
  private lastSnapshot = 0;
  private timer: NodeJS.Timeout | undefined;

  /**
   * @param onError - Called if interval mining fails to create a block, since no request is waiting to receive that
   *   error.
   */
  constructor(client: ExecutionClient, onError: (error: unknown) => void) {
    this.client = client;
    this.genesis = client.chain.genesis;
    this.onError = onError;
    client.nextAttributes = () => this.nextAttributes();
  }

  /** The head block's timestamp. */
  get timestamp(): number {
    return timestampOf(this.client.chain.head);
  }

  /**
   * Adds a transaction to the pool, and mines it at once if `automine` is on.
   * @throws Rejection if the transaction is refused.
   */
  async send(tx: TypedTransaction): Promise<Hex> {
    const { baseFee } = this.client;
    if (this.automine && feeCapOf(tx) < baseFee) {
      const fees = `maxFeePerGas: ${feeCapOf(tx)}, baseFee: ${baseFee}`;
      throw new Rejection(`max fee per gas less than block base fee: ${fees}`);
    }
    const hash = await this.client.pool.add(tx);
    if (this.automine) await this.queue.run(() => this.mineEach());
    return hash;
  }

  /**
   * Mines `count` blocks. The first one takes all pending transactions that fit.
   * @param intervalSeconds - The time between the blocks' timestamps. With 0, the clock decides.
   */
  mine(count: number = 1, intervalSeconds: number = 0): Promise<void> {
    return this.queue.run(async () => {
      const space = (parent: ExecutedBlock): void => {
        const last = timestampOf(parent);
        if (intervalSeconds > 0) this.clock.setNext(last + intervalSeconds, last);
      };
      for (let i = 0; i < count; i++) {
        if (i > 0 && count - i >= MANY_BLOCKS && this.client.pool.executable(0n).length === 0) {
          return addEmptyBlocks(this.client, count - i, (parent) => {
            space(parent);
            const attributes = this.nextAttributes(parent);
            this.onBlock(attributes);
            return attributes;
          });
        }
        if (i > 0) space(this.client.chain.head);
        await this.propose(this.client.candidates());
      }
    });
  }

  /**
   * Applies the block periods that the chain was started with. A block period turns automine off. Without one, the
   * chain checks every second whether an empty block is due.
   */
  applyTiming({ blockPeriodSeconds: period, emptyBlockPeriodSeconds: empty }: BlockTiming): void {
    if (period === undefined && empty === undefined) return;
    this.automine = period === undefined;
    const ms = 1000 * (period ?? 1);
    let { head } = this.client.chain;
    let idleMs = 0;
    this.mineEvery([ms, ms], () => {
      idleMs = head === this.client.chain.head ? idleMs + ms : ms;
      head = this.client.chain.head;
      const isWaiting = period !== undefined && this.client.candidates().length > 0;
      return isWaiting || idleMs >= 1000 * (empty ?? 0);
    });
  }

  /**
   * Starts mining blocks at an interval, or stops doing so if `interval` is undefined.
   * @param isWanted - Decides at the end of each interval whether to mine a block.
   */
  mineEvery(interval: Interval | undefined, isWanted: () => boolean = () => true): void {
    clearTimeout(this.timer);
    this.interval = interval;
    if (interval === undefined) return;
    const onDue = (): void => {
      this.mineEvery(interval, isWanted);
      if (isWanted()) this.mine().catch(this.onError);
    };
    this.timer = setTimeout(onDue, randomInt(interval[0], interval[1] + 1));
  }

  /** Changes accounts without a transaction. */
  edit(work: (vm: VM) => Promise<void>): Promise<void> {
    return this.queue.run(() => this.client.edit(work));
  }

  /** Drops one sender's pending transactions, or everyone's if no sender is given. */
  dropWaiting(sender?: Address): void {
    for (const tx of this.waiting()) {
      if (sender?.equals(tx.getSenderAddress()) ?? true) this.client.pool.drop(hashOf(tx));
    }
  }

  /**
   * Saves the head, the pool, the clock and the block settings, so that `revert` can restore them.
   * @returns the snapshot's id, counted from 1.
   */
  snapshot(): Promise<number> {
    return this.queue.run(async () => {
      const { head } = this.client.chain;
      const chosen = { clock: this.clock.save(), choices: { ...this.choices } };
      this.snapshots.set(++this.lastSnapshot, { head, waiting: this.waiting(), ...chosen });
      return this.lastSnapshot;
    });
  }

  /** Restores a snapshot, and deletes it along with all later snapshots. Returns false for an unknown id. */
  revert(id: number): Promise<boolean> {
    return this.queue.run(async () => {
      const snapshot = this.snapshots.get(id);
      if (snapshot === undefined) return false;
      for (const each of this.snapshots.keys()) if (each >= id) this.snapshots.delete(each);
      this.clock.restore(snapshot.clock);
      this.choices = snapshot.choices;
      await this.restore(snapshot.head, snapshot.waiting);
      return true;
    });
  }

  /**
   * Removes the last `depth` blocks and their transactions.
   * @throws RpcError if the chain has fewer blocks.
   */
  rollback(depth: number): Promise<void> {
    return this.queue.run(async () => {
      const { chain } = this.client;
      const height = numberOf(chain.head);
      if (depth > height) throw invalidParams(`invalid depth: the head is block ${height}`);
      await this.restore((await chain.at(height - depth))!, this.waiting());
    });
  }

  /** Resets the chain to its genesis block. */
  reset(): Promise<void> {
    return this.queue.run(async () => {
      this.snapshots.clear();
      this.clock = new Clock();
      this.choices = { coinbase: createZeroAddress() };
      this.instance = randomBytes(32);
      await this.restore(this.genesis, []);
    });
  }

  save(): Promise<SavedState> {
    return this.queue.run(async () => {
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

  /** Replaces the chain with a saved state, and empties the pool. Earlier snapshots stay valid. */
  load(state: SavedState): Promise<void> {
    return this.queue.run(async () => {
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
    // Store the saved head block again. If a test has edited accounts since the block was saved, the stored copy now
    // points to the edited state.
    await chain.add(head);
    await chain.adopt(head.hash, { safe: head.hash, finalized: head.hash });
    pool.clear();
    for (const tx of waiting) {
      // Ignore rejections, because the sender may be unable to pay in the restored state.
      await pool.add(tx).catch((error: unknown) => {
        if (!(error instanceof Rejection)) throw error;
      });
    }
  }

  /** Mines one block for each executable transaction in the pool. */
  private async mineEach(): Promise<void> {
    for (;;) {
      const [tx] = this.client.candidates();
      if (tx === undefined) return;
      const { block } = await this.propose([tx]);
      // If the block came out empty, an earlier transaction has spent the funds that this one needs, so drop it.
      if (block.transactions.length === 0) this.client.pool.drop(hashOf(tx), UNPAYABLE);
    }
  }

  private async propose(candidates: readonly TypedTransaction[]): Promise<ExecutedBlock> {
    const { chain, executor } = this.client;
    const attributes = this.nextAttributes();
    const block = await executor.build(chain.head, attributes, candidates);
    this.onBlock(attributes);
    await chain.add(block);
    await chain.adopt(block.hash, { safe: block.hash, finalized: block.hash });
    return block;
  }

  private onBlock({ timestamp }: BlockAttributes): void {
    this.clock.onBlock(timestamp);
    this.choices = { ...this.choices, baseFeePerGas: undefined, random: undefined };
  }

  private nextAttributes(parent: ExecutedBlock = this.client.chain.head): BlockAttributes {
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

/**
 * Returns a block's "random" value, which is just its number. It differs between blocks, but is the same in every run
 * of a test.
 */
function randomAt(number: number): Uint8Array {
  const random = new Uint8Array(32);
  new DataView(random.buffer).setBigUint64(24, BigInt(number));
  return random;
}
