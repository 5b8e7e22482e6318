/**
 * The compact format of `save` and `load`: its codes, and the probability models with which the range coder predicts
 * each number.
 *
 * Items are stored list by list in document order, which makes origins cheap. Most origins are simply the item's
 * neighbours. The others are a few items away, or inside an item that was joined again after concurrent insertions went
 * elsewhere.
 *
 * Instead of its clock, an item stores its _rank_, which is its position among its client's items. Clocks are computed
 * from ranks and lengths. When an insertion has split an item, the tail has the next rank and is called a
 * _continuation_. Continuations nest like brackets, so each is identified just by its depth.
 */

import { NONE } from "../core/items.ts";
import { Model } from "./range-coder.ts";

export const MAGIC: readonly number[] = [0x51, 0x44, 0x4f, 0x43];
export const FORMAT_VERSION = 1;
/** Format tag: the structure is stored as range-coded columns. */
export const AS_COLUMNS = 0;
/**
 * Format tag: the structure is stored as a Yjs v1 update. This is the fallback for documents that the columns cannot
 * represent, and the form that `saveUncompressed` writes.
 */
export const AS_UPDATE = 1;

/**
 * The codes for an item's origin:
 *
 * - `BEFORE`: the last unit of the previous item.
 * - `NO_ORIGIN`: the item has none.
 * - `INSIDE_ORIGIN`: a unit inside an earlier item. The distance in items and the number of units after the origin
 *   follow.
 * - Any higher code n: the last unit of the item n - 1 places before.
 */
export const BEFORE = 0;
export const NO_ORIGIN = 1;
export const INSIDE_ORIGIN = 2;
/**
 * The codes for an item's right origin:
 *
 * - `BEHIND`: the first unit of the next item.
 * - `NO_RIGHT`: the item has none.
 * - `SAME_RIGHT`: the same right origin as the previous item.
 * - `INSIDE_RIGHT`: a unit inside a later item. The distance in items and the number of units before the right origin
 *   follow.
 * - Any higher code n: the first unit of the item n - 2 places after.
 */
export const BEHIND = 0;
export const NO_RIGHT = 1;
export const SAME_RIGHT = 2;
export const INSIDE_RIGHT = 3;

/**
 * All probability models of the format. The encoder and the decoder must update their models in exactly the same
 * sequence.
 */
export class Models {
  readonly isContinuation: readonly Model[] = [new Model(), new Model(), new Model(), new Model()];
  readonly depth: Model = new Model();
  readonly isSameClient: Model = new Model();
  readonly client: Model = new Model();
  readonly rank: Model = new Model();
  /** The models for an item's flags, chosen by the flags of the previous item. */
  readonly flags: readonly Model[] = Array.from({ length: 32 }, () => new Model());
  /** The models for an item's length, chosen by the item's own flags. */
  readonly length: readonly Model[] = Array.from({ length: 32 }, () => new Model());
  readonly origin: readonly Model[] = [new Model(), new Model(), new Model()];
  readonly inside: Model = new Model();
  readonly right: readonly Model[] = [new Model(), new Model(), new Model(), new Model()];
}

let shared: Models | undefined;

/**
 * Returns the shared models, reset to their initial state. They are valid until the next call. Sharing them avoids
 * allocating 170 kB outside the heap for each document.
 */
export function freshModels(): Models {
  shared ??= new Models();
  // The cast is safe, because each field is a model or an array of models.
  for (const model of Object.values(shared).flat() as Model[]) model.reset();
  return shared;
}

/**
 * While a list is encoded or decoded, tracks the items that may be the first half of a split. It is a stack with the
 * innermost item last. Each entry identifies the expected second half by its client index and its position (rank) among
 * that client's items.
 */
export class Continuations {
  private readonly clients: number[] = [];
  private readonly ranks: number[] = [];

  /**
   * Looks up the entry that expects the item with this client and rank. Returns its distance from the top of the stack,
   * or {@link NONE} if there is none.
   */
  depthOf(client: number, rank: number): number {
    for (let at = this.ranks.length - 1; at >= 0; at--) {
      if (this.ranks[at] === rank && this.clients[at] === client) return this.ranks.length - 1 - at;
    }
    return NONE;
  }

  /**
   * Pops the entry at `depth` and all entries above it, and leaves its values in `client` and `rank`. Returns false if
   * there is no such entry.
   */
  close(depth: number): boolean {
    const at = this.ranks.length - 1 - depth;
    if (at < 0) return false;
    this.client = this.clients[at]!;
    this.rank = this.ranks[at]!;
    this.clients.length = at;
    this.ranks.length = at;
    return true;
  }

  client: number = 0;
  rank: number = 0;

  open(client: number, rank: number): void {
    this.clients.push(client);
    this.ranks.push(rank + 1);
  }
}
