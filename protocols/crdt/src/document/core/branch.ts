/**
 * Shared types in the core: a branch of the document has a sequence of children and a map of keys.
 * Text, arrays, maps and XML are views of branches; the core does not distinguish them.
 */

import { type BlockIndex } from "./block-index.ts";
import { NONE, type Items } from "./items.ts";
import type { Value } from "../wire/any.ts";
import { applied } from "./attributes.ts";

/** Numbers of shared types on the wire; a root has no number until it is opened. */
export const UNOPENED = -1;
export const ARRAY = 0;
export const MAP = 1;
export const TEXT = 2;
export const XML_ELEMENT = 3;
export const XML_FRAGMENT = 4;
export const XML_HOOK = 5;
export const XML_TEXT = 6;

/**
 * A doubly linked list of items: the children of a branch, or all values that a key has ever had.
 */
export class Sequence {
  /** Its number in the store. */
  readonly id: number;
  readonly branch: Branch;
  /** Null for the children. For a key, the last item has its current value. */
  readonly key: string | null;
  first: number = NONE;
  last: number = NONE;
  /** Number of visible units. */
  length: number = 0;
  /** Number of items, tombstones included. */
  items: number = 0;
  /** Number of format marks ever inserted. While it is 0, text needs no attributes. */
  marks: number = 0;
  /** The last transaction that changed it. */
  stamp: number = 0;
  index: BlockIndex | null = null;

  constructor(id: number, branch: Branch, key: string | null) {
    this.id = id;
    this.branch = branch;
    this.key = key;
  }
}

export class Branch {
  /** {@link UNOPENED} or the number of the shared type. */
  kind: number;
  /** The name of a root, an element or a hook; otherwise empty. */
  readonly name: string;
  /** The item that contains it; {@link NONE} for a root or a branch that is not integrated yet. */
  item: number = NONE;
  isRoot: boolean = false;
  /** Its content was garbage-collected. */
  isCollected: boolean = false;
  children: Sequence | null = null;
  keys: Map<string, Sequence> | null = null;
  /** The typed view, created once. */
  view: object | null = null;

  constructor(kind: number, name: string) {
    this.kind = kind;
    this.name = name;
  }
}

/** The attributes right after `item`, which may be a mark; those at the start for {@link NONE}. */
export function attributesAfter(store: Items, list: Sequence, item: number): Map<string, Value> {
  if (item === NONE || list.marks === 0) return new Map();
  if (list.index !== null) return list.index.attributesAfter(store, item);
  return applied(store, new Map(), list.first, store.next[item]!);
}
