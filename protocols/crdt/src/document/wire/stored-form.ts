/**
 * The columns of a stored document, and the context that predicts each number.
 *
 * Items are stored list by list in document order, so the order needs no origins: most origins are an item's
 * neighbours, and the others are a few items away (or inside an item that was joined again after concurrent
 * insertions moved elsewhere). A clock is stored as the item's rank among those of its client; with the lengths, it
 * can be computed. An item that was split by a later insertion continues after it with the next rank: such
 * continuations nest like brackets and are identified by their depth.
 */

import { NONE } from "../core/items.ts";
import { Model } from "./range-coder.ts";

export const MAGIC: readonly number[] = [0x51, 0x44, 0x4f, 0x43];
export const FORMAT_VERSION = 1;
/** The structure as columns. */
export const AS_COLUMNS = 0;
/** The structure as a Yjs v1 update: for documents that the columns cannot represent. */
export const AS_UPDATE = 1;

/**
 * Codes of an origin: the last unit of the previous item; none; a unit inside some item (its distance in items and
 * the number of units after it follow); or (less one) the last unit of the item at that distance before.
 */
export const BEFORE = 0;
export const NO_ORIGIN = 1;
export const INSIDE_ORIGIN = 2;
/**
 * Codes of a right origin: the first unit of the next item; none; that of the previous item; a unit inside some item
 * (distance and number of units before it follow); or (less two) the item at that distance after.
 */
export const BEHIND = 0;
export const NO_RIGHT = 1;
export const SAME_RIGHT = 2;
export const INSIDE_RIGHT = 3;

/** All probabilities. Encoder and decoder have one set each, with the same sequence of states. */
export class Models {
  readonly isContinuation: readonly Model[] = [new Model(), new Model(), new Model(), new Model()];
  readonly depth: Model = new Model();
  readonly isSameClient: Model = new Model();
  readonly client: Model = new Model();
  readonly rank: Model = new Model();
  /** By the flags of the previous item. */
  readonly flags: readonly Model[] = Array.from({ length: 32 }, () => new Model());
  /** By the flags of this item. */
  readonly length: readonly Model[] = Array.from({ length: 32 }, () => new Model());
  readonly origin: readonly Model[] = [new Model(), new Model(), new Model()];
  readonly inside: Model = new Model();
  readonly right: readonly Model[] = [new Model(), new Model(), new Model(), new Model()];
}

let shared: Models | undefined;

/** Models in their first state, valid until the next call. New ones would take 170 kB outside the heap for each document. */
export function freshModels(): Models {
  shared ??= new Models();
  // Each field is a model, or a list of them.
  for (const model of Object.values(shared).flat() as Model[]) model.reset();
  return shared;
}

/** Items of one list that may still be continued, innermost last: client index and next rank. */
export class Continuations {
  private readonly clients: number[] = [];
  private readonly ranks: number[] = [];

  /** The depth of the item that (client, rank) continues; {@link NONE} if there is none. */
  depthOf(client: number, rank: number): number {
    for (let at = this.ranks.length - 1; at >= 0; at--) {
      if (this.ranks[at] === rank && this.clients[at] === client) return this.ranks.length - 1 - at;
    }
    return NONE;
  }

  /** Removes the item at `depth` and those inside it; sets the fields to its client and rank. */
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
