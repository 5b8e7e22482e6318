/**
 * The flags of items, and the part of the store that the block index and the attribute code read: flags, links and
 * lengths. `store.ts` explains all columns.
 */

import type { Value } from "../wire/any.ts";

export const NONE = -1;

/** The mask for an item's kind within its flags. The higher bits hold the item's state. */
export const KIND = 0x0f;

export const DELETED = 0x10;

/** Flag of items that do not count towards a list's length: format marks, and tombstones without content. */
export const UNCOUNTED = 0x20;

/**
 * Flag of items whose content must not be freed, because a local undo step may restore the item or something nested in
 * it.
 */
export const KEPT = 0x40;

/**
 * Flags an item inside a shared type that another replica has deleted without having received this item. The item's
 * content is kept, because that replica will need it if it undoes the deletion. See `retention.ts`.
 */
export const UNSEEN = 0x80;

/**
 * A format mark, which starts or ends a range of formatted text. From here on the attribute `key` has `value`, and null
 * removes the attribute.
 */
export interface Mark {
  readonly key: string;
  readonly value: Value;
}

export interface Items {
  readonly length: Int32Array;
  readonly flags: Uint8Array;
  readonly next: Int32Array;
  readonly prev: Int32Array;
  readonly block: Int32Array;
  readonly content: readonly unknown[];
  offset: number;
  isDeleted(item: number): boolean;
  isMark(item: number): boolean;
  visible(item: number): number;
}
