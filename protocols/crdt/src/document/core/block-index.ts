/**
 * An index over a long list of items. It converts between positions and items, and finds the attributes of formatted
 * text, without scanning the whole list. Short lists have no index.
 *
 * The list is divided into blocks of at most {@link BLOCK_ITEMS} items, and each block knows how many visible units
 * (characters or elements) it contains. A block has a fixed _number_, which indexes the arrays of this class, and a
 * _place_, which is its current position in document order. The last block found is cached with its start position, so
 * edits near each other scan only one block.
 *
 * For formatted text, each block also caches the attributes at its start. Formatting a range changes them only for the
 * blocks in that range. Once a later block turns out to be unchanged, the blocks after it are not computed again.
 */

import { applied, NO_ATTRIBUTES, sameAttributes, type AttributeMap } from "./attributes.ts";
import { NONE, DELETED, type Mark, UNCOUNTED, type Items } from "./items.ts";
import { type Value } from "../wire/any.ts";

const BLOCK_ITEMS = 128;
/** A list gets an index once it has more items than this. */
export const INDEXED_FROM = 96;

export class BlockIndex {
  /** The numbers of the blocks, in document order. This file calls an index into this array a "place". */
  private readonly order: number[] = [];
  /**
   * By block number: the block's first item, its number of items (`count`) and its number of visible units (`visible`).
   */
  private readonly first: number[] = [];
  private readonly count: number[] = [];
  private readonly visible: number[] = [];
  /** By block number: the number of the last transaction that changed the block. */
  private readonly stamp: number[] = [];
  /**
   * For each block, its net effect on text attributes: the last value that its format marks set for each attribute.
   * Null if this must be computed again.
   */
  private readonly effects: (AttributeMap | null)[] = [];
  /** By block number: the cached attributes at the start of the block. See `settled` for which entries are valid. */
  private readonly before: AttributeMap[] = [];
  /** The cached attributes in `before` are known to be correct for this many blocks at the start of `order`. */
  private settled = 1;
  /**
   * The position in `order` of the last block whose format marks have changed, or {@link NONE}. The later blocks, up to
   * position `reach`, still have their cached attributes from before that change. If recomputing one of them gives the
   * cached result, the change does not reach that far, and the caches of the rest are valid too.
   */
  private disturbed: number = NONE;
  private reach = 0;
  private readonly unused: number[] = [];
  /**
   * Caches the last search. `place` is the found block's position in `order`, and `start` is the number of visible
   * characters or elements before that block.
   */
  private place = 0;
  private start = 0;

  /**
   * Builds the index of an existing list. `stamp` is the current transaction's number. All blocks are marked as changed
   * by that transaction, because it may already have edited the list.
   */
  constructor(store: Items, sequence: { readonly first: number }, stamp: number) {
    let block = NONE;
    let filled = BLOCK_ITEMS;
    for (let item = sequence.first; item !== NONE; item = store.next[item]!) {
      if (filled >= BLOCK_ITEMS / 2) {
        block = this.open(item, this.order.length, stamp);
        filled = 0;
      }
      filled++;
      this.count[block]!++;
      this.visible[block]! += store.visible(item);
      store.block[item] = block;
    }
  }

  /** Creates an empty block that will start with `item`, inserts it at `place`, and returns its number. */
  private open(item: number, place: number, stamp: number): number {
    const block = this.unused.pop() ?? this.first.length;
    this.first[block] = item;
    this.count[block] = 0;
    this.visible[block] = 0;
    this.stamp[block] = stamp;
    this.effects[block] = null;
    this.before[block] = NO_ATTRIBUTES;
    this.order.splice(place, 0, block);
    this.unsettle(place);
    return block;
  }

  /** Invalidates the cached attributes from `place` on, because a block was added or removed there. */
  private unsettle(place: number): void {
    this.settled = Math.min(this.settled, Math.max(place, 1));
    this.disturbed = NONE;
  }

  /** Invalidates the cached attributes after a block, because a format mark in it was inserted or deleted. */
  private disturb(block: number): void {
    this.effects[block] = null;
    const place = this.placeOf(block);
    if (this.disturbed === NONE) this.reach = this.settled;
    this.settled = Math.min(this.settled, place + 1);
    if (place + 1 < this.reach) this.disturbed = Math.max(this.disturbed, place);
  }

  private placeOf(block: number): number {
    return this.order[this.place] === block ? this.place : this.order.indexOf(block);
  }

  /**
   * Updates the index after `item` was linked into the list after `left`, or at the front if `left` is {@link NONE}.
   */
  insert(store: Items, item: number, left: number, stamp: number): void {
    const neighbour = left === NONE ? store.next[item]! : left;
    const block = store.block[neighbour]!;
    store.block[item] = block;
    if (left === NONE) this.first[block] = item;
    this.stamp[block] = stamp;
    if (store.isMark(item)) this.disturb(block);
    this.grow(block, store.visible(item));
    if (++this.count[block]! > BLOCK_ITEMS) this.divide(store, block);
  }

  /** Updates the index after an item was split into `left` and `item`. The number of visible units stays the same. */
  insertPart(store: Items, item: number, left: number): void {
    const block = store.block[left]!;
    store.block[item] = block;
    if (++this.count[block]! > BLOCK_ITEMS) this.divide(store, block);
  }

  /** Updates the index after the number of visible units in `item` has changed by `delta`. */
  resize(store: Items, item: number, delta: number, stamp: number): void {
    const block = store.block[item]!;
    this.stamp[block] = stamp;
    if (store.isMark(item)) this.disturb(block);
    this.grow(block, delta);
  }

  private grow(block: number, delta: number): void {
    if (delta === 0) return;
    this.visible[block]! += delta;
    if (this.order[this.place] !== block) this.forget();
  }

  private forget(): void {
    this.place = 0;
    this.start = 0;
  }

  /**
   * Updates the index when `item` is merged into its left neighbour. Call it before `item` is unlinked. The neighbour
   * gains `units` visible characters or elements.
   */
  absorb(store: Items, item: number, units: number): void {
    const block = store.block[item]!;
    const left = store.block[store.prev[item]!]!;
    if (left !== block && units > 0) {
      this.visible[block]! -= units;
      this.visible[left]! += units;
      this.forget();
    }
    if (--this.count[block]! === 0) {
      const place = this.order.indexOf(block);
      this.order.splice(place, 1);
      this.unsettle(place);
      this.unused.push(block);
      this.forget();
    } else if (this.first[block] === item) this.first[block] = store.next[item]!;
  }

  private divide(store: Items, block: number): void {
    const place = this.placeOf(block);
    let item = this.first[block]!;
    const keep = this.count[block]! >> 1;
    let units = 0;
    for (let i = 0; i < keep; i++) {
      units += store.visible(item);
      item = store.next[item]!;
    }
    const right = this.open(item, place + 1, this.stamp[block]!);
    const moved = this.count[block]! - keep;
    for (let i = 0; i < moved; i++) {
      store.block[item] = right;
      item = store.next[item]!;
    }
    this.count[right] = moved;
    this.count[block] = keep;
    this.visible[right] = this.visible[block]! - units;
    this.visible[block] = units;
    this.effects[block] = null;
    if (this.place > place) this.forget();
  }

  /**
   * Returns the item that holds the character or element just before `position`, which must be at least 1. Sets
   * `store.offset` to the position's offset within that item.
   */
  seek(store: Items, position: number): number {
    let { place, start } = this;
    const { order, visible } = this;
    while (start >= position) start -= visible[order[--place]!]!;
    while (start + visible[order[place]!]! < position) start += visible[order[place++]!]!;
    this.place = place;
    this.start = start;
    let left = position - start;
    let item = this.first[order[place]!]!;
    const { flags, length, next } = store;
    for (;;) {
      if ((flags[item]! & (DELETED | UNCOUNTED)) === 0) {
        if (left <= length[item]!) break;
        left -= length[item]!;
      }
      item = next[item]!;
    }
    store.offset = left;
    return item;
  }

  /** How many visible units lie before `item`. */
  positionOf(store: Items, item: number): number {
    const block = store.block[item]!;
    let { place, start } = this;
    if (this.order[place] !== block) {
      place = start = 0;
      while (this.order[place] !== block) start += this.visible[this.order[place++]!]!;
      this.place = place;
      this.start = start;
    }
    let position = start;
    for (let at = this.first[block]!; at !== item; at = store.next[at]!) {
      position += store.visible(at);
    }
    return position;
  }

  /** The number of blocks in the index. */
  get blocks(): number {
    return this.order.length;
  }

  /** The first item of the block at `place`; {@link NONE} after the last one. */
  firstAt(place: number): number {
    return place < this.order.length ? this.first[this.order[place]!]! : NONE;
  }

  /**
   * Returns the number of visible characters or elements in the block at position `place` of the document. Returns
   * {@link NONE} if the block was changed by the transaction with the number `stamp`.
   */
  unchangedUnits(place: number, stamp: number): number {
    const block = this.order[place]!;
    return this.stamp[block] === stamp ? NONE : this.visible[block]!;
  }

  /** The attributes right after `item`. */
  attributesAfter(store: Items, item: number): Map<string, Value> {
    const place = this.placeOf(store.block[item]!);
    const attributes = new Map(this.attributesAt(store, place));
    return applied(store, attributes, this.firstAt(place), store.next[item]!);
  }

  /** The attributes at the start of the block at `place`. */
  attributesAt(store: Items, place: number): AttributeMap {
    const { order, before } = this;
    while (this.settled <= place) {
      const at = this.settled;
      const attributes = this.after(store, at - 1);
      if (this.disturbed !== NONE && at > this.disturbed && at < this.reach) {
        if (sameAttributes(before[order[at]!]!, attributes)) {
          this.settled = this.reach;
          this.disturbed = NONE;
          continue;
        }
      }
      before[order[at]!] = attributes;
      this.settled++;
      if (this.settled >= this.reach) this.disturbed = NONE;
    }
    return place === 0 ? NO_ATTRIBUTES : before[order[place]!]!;
  }

  /** Computes the attributes at the end of a block from the attributes at its start. */
  private after(store: Items, place: number): AttributeMap {
    const block = this.order[place]!;
    const start = place === 0 ? NO_ATTRIBUTES : this.before[block]!;
    const effect = (this.effects[block] ??= this.effectOf(store, place));
    if (effect.size === 0) return start;
    const attributes = new Map(start);
    for (const [key, value] of effect) {
      if (value === null) attributes.delete(key);
      else attributes.set(key, value);
    }
    return attributes;
  }

  private effectOf(store: Items, place: number): AttributeMap {
    const effect = new Map<string, Value>();
    const end = this.firstAt(place + 1);
    for (let item = this.firstAt(place); item !== end; item = store.next[item]!) {
      if (!store.isMark(item) || store.isDeleted(item)) continue;
      const { key, value } = store.content[item] as Mark;
      effect.set(key, value);
    }
    return effect;
  }
}
