/**
 * Stores the executed blocks, and tracks which of them form the canonical chain.
 *
 * This class takes no decisions. The consensus protocol chooses the head, and the chain adopts it and reports which
 * blocks were replaced.
 */

import { ForeignChain } from "@quorate/blockchain";
import { invariant, OneAtATime } from "@quorate/kernel";

import type { Hex } from "../execution/transactions.ts";
import type { BlockStore, Pointer } from "../storage/block-store.ts";
import type { HeightRange, LogPattern } from "../storage/log-index.ts";
import type { Change } from "../storage/store.ts";
import type { TrieNodes } from "../storage/trie-nodes.ts";
import { type ExecutedBlock, numberOf, parentOf } from "./executed-block.ts";

export interface HeadChange {
  /** Blocks that are no longer canonical, highest first. */
  readonly removed: readonly ExecutedBlock[];
  /** Blocks that have become canonical, lowest first. */
  readonly added: readonly ExecutedBlock[];
}

/** Reacts to a change of the head. If it returns a promise, the next change waits for that promise. */
type HeadListener = (change: HeadChange) => Promise<void> | void;

/** A listener that is called before a block is stored. It returns changes that go into the same write. */
type AddedListener = (block: ExecutedBlock) => readonly Change[];

/** The hashes of the safe and the finalized block, as the consensus protocol has reported them. */
export interface Final {
  readonly safe: Hex;
  readonly finalized: Hex;
}

/**
 * Thrown when a block is requested that this node has not executed, because it started from a downloaded state. An
 * empty answer instead of an error would let an indexer miss that block's logs.
 */
export class SkippedBlock extends Error {
  override readonly name = "SkippedBlock";
}

export class Chain {
  head: ExecutedBlock;
  /** `safe` and `finalized` are the genesis block until the consensus protocol reports later ones. */
  safe: ExecutedBlock;
  finalized: ExecutedBlock;
  /** The first block. It changes only on a development chain, when a saved state is loaded. */
  genesis: ExecutedBlock;
  private readonly blocks: BlockStore;
  private readonly nodes: TrieNodes;
  private readonly changes = new OneAtATime();
  private readonly listeners = new Set<HeadListener>();
  private readonly addedListeners = new Set<AddedListener>();
  /** The height of the oldest block whose state can still be read. Older states have been pruned. */
  oldestState = 0;
  /**
   * The heights of the blocks that this node has not executed, because it started from a downloaded state. It has no
   * receipts or states for them. Undefined if there are none.
   */
  skipped: HeightRange | undefined;

  private constructor(blocks: BlockStore, nodes: TrieNodes, genesis: ExecutedBlock) {
    this.blocks = blocks;
    this.nodes = nodes;
    this.genesis = genesis;
    this.head = genesis;
    this.safe = genesis;
    this.finalized = genesis;
  }

  /**
   * Opens the stored chain, or starts a new one if the store is empty.
   * @throws ForeignChain if the store has a different genesis block.
   */
  static async open(blocks: BlockStore, nodes: TrieNodes, genesis: ExecutedBlock): Promise<Chain> {
    const chain = new Chain(blocks, nodes, genesis);
    const first = await blocks.hashAt(0);
    if (first === undefined) {
      const start = [...blocks.adding(genesis), ...blocks.replacing([], [genesis])];
      await nodes.write([...start, blocks.pointing("head", genesis.hash)]);
      return chain;
    }
    if (first !== genesis.hash) throw new ForeignChain();
    chain.head = await chain.stored("head");
    chain.safe = await chain.stored("safe");
    chain.finalized = await chain.stored("finalized");
    chain.oldestState = numberOf(await chain.stored("oldestState"));
    const lastExecuted = numberOf(await chain.stored("lastExecuted"));
    chain.setSkipped(lastExecuted + 1, numberOf(await chain.stored("lastSkipped")));
    return chain;
  }

  /** The height from which this node has every block and receipt. */
  get historyFrom(): number {
    return this.skipped === undefined ? 0 : this.skipped.last + 1;
  }

  private setSkipped(first: number, last: number): void {
    this.skipped = first <= last ? { first, last } : undefined;
  }

  private async stored(pointer: Pointer): Promise<ExecutedBlock> {
    const hash = await this.blocks.pointerTarget(pointer);
    return hash === undefined ? this.genesis : this.known(hash);
  }

  /** Calls `listener` after each change of the head. Returns a function that removes it. */
  onHead(listener: HeadListener): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Calls `listener` with each block before it is stored. Returns a function that removes it. */
  onAdded(listener: AddedListener): () => void {
    this.addedListeners.add(listener);
    return () => this.addedListeners.delete(listener);
  }

  /**
   * Durably records that the states below height `before` are no longer available. The caller deletes them afterwards.
   */
  async forgetStates(before: number): Promise<void> {
    const block = (await this.at(before))!;
    await this.nodes.write([this.blocks.pointing("oldestState", block.hash)]);
    this.oldestState = before;
  }

  /**
   * Returns the store change that records the hash of a block which this node will not execute. The hash is needed all
   * the same, because contracts can read the hashes of earlier blocks.
   */
  skipping(number: number, hash: Hex): Change {
    return this.blocks.skipping(number, hash);
  }

  /** Makes a final block the head of an empty chain. Its state must be stored, and all blocks up to it are skipped. */
  async startAt(block: ExecutedBlock): Promise<void> {
    const pointers = ["head", "safe", "finalized", "lastSkipped"] as const;
    const changes = pointers.map((pointer) => this.blocks.pointing(pointer, block.hash));
    await this.nodes.write([...this.blocks.adding(block), ...changes]);
    this.setSkipped(1, numberOf(block));
    [this.head, this.safe, this.finalized] = [block, block, block];
  }

  /** Stores the first skipped block, which has now been executed, together with its state from `nodes`. */
  async addSkipped(block: ExecutedBlock, nodes: TrieNodes): Promise<void> {
    const { blocks } = this;
    const indexes = blocks.replacing([], [block]);
    await nodes.write([...blocks.adding(block), ...indexes, blocks.pointing("lastExecuted", block.hash)]);
    this.setSkipped(numberOf(block) + 1, this.skipped!.last);
  }

  /**
   * Checks that this node has executed the block at a height, or all blocks from there up to `to`.
   * @throws SkippedBlock
   */
  checkExecuted(from: number, to: number = from): void {
    const { first = Infinity, last = 0 } = this.skipped ?? {};
    if (to < first || from > last) return;
    throw new SkippedBlock(
      `this node started from the state of block ${last}, and has not executed blocks ${first} to ${last}. ` +
        "Without --state-history it is executing them now: try again later, or ask another node",
    );
  }

  /** Looks up an executed block by its hash, whether or not it is canonical. */
  get(hash: Hex): Promise<ExecutedBlock | undefined> {
    return this.blocks.get(hash);
  }

  /**
   * The canonical block at a height.
   * @throws SkippedBlock
   */
  async at(number: number): Promise<ExecutedBlock | undefined> {
    this.checkExecuted(number);
    const hash = await this.hashAt(number);
    return hash === undefined ? undefined : this.blocks.get(hash);
  }

  /** The hash of the canonical block at a height. It is also known for a skipped block. */
  async hashAt(number: number): Promise<Hex | undefined> {
    return number > numberOf(this.head) ? undefined : this.blocks.hashAt(number);
  }

  /**
   * Yields the heights of the canonical blocks whose logs may match a pattern, in ascending order.
   * @throws SkippedBlock if the range has a block that this node has not executed, because the index lacks its logs.
   */
  withLogs(pattern: LogPattern, range: HeightRange, signal?: AbortSignal): AsyncIterable<number> {
    this.checkExecuted(range.first, range.last);
    return this.blocks.withLogs(pattern, range, signal);
  }

  async isCanonical(block: ExecutedBlock): Promise<boolean> {
    return (await this.blocks.hashAt(numberOf(block))) === block.hash;
  }

  /** Finds the canonical block that contains a transaction, and the transaction's index in it. */
  async find(transaction: Hex): Promise<{ block: ExecutedBlock; index: number } | undefined> {
    const hash = await this.blocks.blockOf(transaction);
    const block = hash === undefined ? undefined : await this.blocks.get(hash);
    if (block === undefined) return undefined;
    const bytes = Buffer.from(transaction.slice(2), "hex");
    const index = block.block.transactions.findIndex((tx) => bytes.equals(tx.hash()));
    return { block, index };
  }

  /** Returns the hash of a block's ancestor at the given height. A block counts as its own ancestor. */
  async ancestorOf(descendant: Hex, number: number): Promise<Hex | undefined> {
    let block = await this.blocks.get(descendant);
    while (block !== undefined && numberOf(block) > number) {
      if (await this.isCanonical(block)) return this.blocks.hashAt(number);
      block = await this.blocks.get(parentOf(block));
    }
    return block?.hash;
  }

  /** Stores an executed block and its state. The changes in `others` go into the same write. */
  add(block: ExecutedBlock, others: readonly Change[] = []): Promise<void> {
    const noted = [...this.addedListeners].flatMap((listener) => listener(block));
    return this.nodes.write([...this.blocks.adding(block), ...noted, ...others]);
  }

  /** Makes a stored block the head, and notifies the listeners. The changes in `others` go into the same write. */
  adopt(hash: Hex, final?: Final, others: readonly Change[] = []): Promise<HeadChange> {
    return this.changes.run(async () => {
      const head = await this.known(hash);
      const change = await this.pathTo(head);
      const safe = final === undefined ? this.safe : await this.known(final.safe);
      const finalized = final === undefined ? this.finalized : await this.known(final.finalized);
      await this.nodes.write([
        ...this.blocks.replacing(change.removed, change.added),
        this.blocks.pointing("head", hash),
        this.blocks.pointing("safe", safe.hash),
        this.blocks.pointing("finalized", finalized.hash),
        ...others,
      ]);
      if (change.added[0]?.block.isGenesis() === true) this.genesis = change.added[0];
      this.head = head;
      this.safe = safe;
      this.finalized = finalized;
      const reactions = Array.from(this.listeners, (listener) => Promise.resolve(listener(change)));
      await Promise.all(reactions);
      return change;
    });
  }

  /** Resolves once the changes of the head that are under way have reached the listeners. */
  settled(): Promise<void> {
    return this.changes.run(() => Promise.resolve());
  }

  private async pathTo(head: ExecutedBlock): Promise<HeadChange> {
    const removed: ExecutedBlock[] = [];
    const added: ExecutedBlock[] = [];
    let old = this.head;
    let next = head;
    while (old.hash !== next.hash) {
      if (numberOf(old) + numberOf(next) === 0) {
        return { removed: [...removed, old], added: [next, ...added.toReversed()] };
      }
      if (numberOf(old) >= numberOf(next)) {
        removed.push(old);
        old = await this.known(parentOf(old));
      } else {
        added.push(next);
        next = await this.known(parentOf(next));
      }
    }
    return { removed, added: added.toReversed() };
  }

  private async known(hash: Hex): Promise<ExecutedBlock> {
    const block = await this.blocks.get(hash);
    invariant(block !== undefined, `block ${hash} was executed`);
    return block;
  }
}
