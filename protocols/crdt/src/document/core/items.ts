/** Items as indexes and attributes read them: flags, links and lengths. `store.ts` has the other columns. */

import type { Value } from "../wire/any.ts";

export const NONE = -1;

/** The flags of an item: its kind and its state. */
export const KIND = 0x0f;

export const DELETED = 0x10;

/** Has no visible units: format marks, and tombstones without content. */
export const UNCOUNTED = 0x20;

/** An undo step may restore it, or something below it: its content must be kept. */
export const KEPT = 0x40;

/** Deleted by a replica that had not received it, and may restore it: see `retention.ts`. */
export const UNSEEN = 0x80;

/** One end of a range of formatted text: from here on, `key` has `value`; null ends it. */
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
