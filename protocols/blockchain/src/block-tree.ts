/**
 * Holds the blocks since the last archived one. Competing blocks form a tree, and the canonical chain is the branch
 * that ends at the head. The tree can only fork after the last final block.
 */

import { invariant } from "@quorate/kernel";

import type { Block, BlockId } from "./block.ts";
import type { Validator } from "./seals.ts";
import type { Hash } from "./crypto.ts";

export interface Entry<S> {
  readonly hash: Hash;
  readonly block: Block;
  /** The state of the engine after this block. */
  readonly state: S;
  /** The validator changes that the payload makes, as reported by the execution layer. */
  updates: readonly Validator[];
  /** Whether the execution layer has accepted this block, which implies that it accepted all ancestors too. */
  isValid: boolean;
  /** Whether the block has been written to this node's log. */
  isStored: boolean;
}

export function idOf({ hash, block }: Entry<unknown>): BlockId {
  return { hash, height: block.height };
}

/**
 * How the chain changed when the head moved: it lost the blocks `removed` (newest first), then gained `added` (oldest
 * first).
 */
export interface HeadChange {
  readonly removed: readonly Hash[];
  readonly added: readonly Hash[];
}

export class BlockTree<S> {
  /** All blocks by hash, in insertion order, so a block always comes after its parent. */
  private readonly entries: Map<Hash, Entry<S>> = new Map();
  private rootHash: Hash;
  private finalHash: Hash;
  private headHash: Hash;

  constructor(root: Entry<S>) {
    this.entries.set(root.hash, root);
    this.rootHash = root.hash;
    this.finalHash = root.hash;
    this.headHash = root.hash;
  }

  get root(): Entry<S> {
    return this.at(this.rootHash);
  }

  get final(): Entry<S> {
    return this.at(this.finalHash);
  }

  get head(): Entry<S> {
    return this.at(this.headHash);
  }

  /** Number of blocks. */
  get size(): number {
    return this.entries.size;
  }

  /** Whether the tree holds nothing but the genesis block. */
  get isEmpty(): boolean {
    return this.entries.size === 1 && this.root.block.height === 0;
  }

  /** Whether some block still waits for the execution layer to validate it. */
  get isWaiting(): boolean {
    for (const { isValid } of this.entries.values()) if (!isValid) return true;
    return false;
  }

  get(hash: Hash): Entry<S> | undefined {
    return this.entries.get(hash);
  }

  /** Adds a block whose parent is already in the tree. */
  add(entry: Entry<S>): void {
    invariant(this.entries.has(entry.block.parent), "a block is added after its parent");
    this.entries.set(entry.hash, entry);
  }

  childrenOf(hash: Hash): readonly Entry<S>[] {
    return [...this.entries.values()].filter(({ block }) => block.parent === hash);
  }

  /** Removes a block and all its descendants. */
  remove(hash: Hash): void {
    const removed = new Set([hash]);
    for (const { hash, block } of this.entries.values()) {
      if (removed.has(block.parent)) removed.add(hash);
    }
    for (const each of removed) this.entries.delete(each);
  }

  moveHead(to: Hash): HeadChange {
    const removed: Hash[] = [];
    const added: Hash[] = [];
    let old = this.head;
    let next = this.at(to);
    while (old.hash !== next.hash) {
      if (old.block.height >= next.block.height) {
        removed.push(old.hash);
        old = this.at(old.block.parent);
      } else {
        added.push(next.hash);
        next = this.at(next.block.parent);
      }
    }
    this.headHash = to;
    return { removed, added: added.toReversed() };
  }

  /** Finalizes the canonical block at this height, and removes all branches that do not contain it. */
  finalize(height: number): void {
    const old = this.final.block.height;
    if (height <= old) return;
    const chain = this.chain(old + 1, height);
    this.finalHash = chain.at(-1)!.hash;
    const kept = new Set(chain.map(({ hash }) => hash));
    for (const { hash, block } of this.entries.values()) {
      const isInChain = block.height <= old || kept.has(hash);
      if (block.height <= height ? isInChain : kept.has(block.parent)) kept.add(hash);
      else this.entries.delete(hash);
    }
  }

  /** Makes a final block the new root, and removes every block that does not descend from it. */
  prune(hash: Hash): void {
    const kept = new Set([hash]);
    for (const { hash, block } of this.entries.values()) {
      if (kept.has(block.parent)) kept.add(hash);
      else if (!kept.has(hash)) this.entries.delete(hash);
    }
    this.rootHash = hash;
    this.root.isValid = true;
    // While the log is replayed after a restart, the head and the final block may still be the old root, which has just
    // been removed. Move them to the new root.
    if (!kept.has(this.finalHash)) this.finalHash = hash;
    if (!kept.has(this.headHash)) this.headHash = hash;
  }

  /**
   * Returns the canonical chain's blocks with heights `from` to `to`, leaving out those that the tree does not hold.
   */
  chain(from: number, to: number = this.head.block.height): readonly Entry<S>[] {
    const blocks: Entry<S>[] = [];
    let entry: Entry<S> | undefined = this.head;
    while (entry !== undefined && entry.block.height >= from) {
      if (entry.block.height <= to) blocks.push(entry);
      entry = this.entries.get(entry.block.parent);
    }
    return blocks.toReversed();
  }

  /** All blocks after the root. */
  *afterRoot(): Generator<Entry<S>> {
    for (const entry of this.entries.values()) if (entry.hash !== this.rootHash) yield entry;
  }

  private at(hash: Hash): Entry<S> {
    const entry = this.entries.get(hash);
    invariant(entry !== undefined, "the tree has all blocks since its root");
    return entry;
  }
}
