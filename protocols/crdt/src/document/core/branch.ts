/**
 * The core's representation of shared types. A _branch_ (Yjs's `AbstractType`) has a list of children and a map of
 * keys. Text, arrays, maps and XML are all views of a branch, and the core treats them alike.
 */

import { type BlockIndex } from "./block-index.ts";
import { NONE, type Items } from "./items.ts";
import type { Value } from "../wire/any.ts";
import { applied } from "./attributes.ts";

/**
 * The kinds of shared type, numbered as on the wire. A root is `UNOPENED` until the application opens it as some kind.
 */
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
  /** This list's index in `Store.sequences`. Items refer to their list by this number. */
  readonly id: number;
  readonly branch: Branch;
  /**
   * The map key whose values this list holds, or null for a branch's children. A key's current value is the last item.
   */
  readonly key: string | null;
  first: number = NONE;
  last: number = NONE;
  /** Number of visible units in the list, which is the length that the user sees. */
  length: number = 0;
  /** Number of items, tombstones included. */
  items: number = 0;
  /** Number of format marks ever inserted into the list. While it is 0, edits can skip all work on attributes. */
  marks: number = 0;
  /** The number of the last transaction that changed this list. */
  stamp: number = 0;
  index: BlockIndex | null = null;

  constructor(id: number, branch: Branch, key: string | null) {
    this.id = id;
    this.branch = branch;
    this.key = key;
  }
}

export class Branch {
  /** The kind of shared type, such as {@link TEXT}, or {@link UNOPENED}. */
  kind: number;
  /** The name of a root, an XML element or an XML hook. It is empty for other branches. */
  readonly name: string;
  /**
   * The item whose content is this branch. It is {@link NONE} for a root, and for a branch that is not integrated yet.
   */
  item: number = NONE;
  isRoot: boolean = false;
  /** Whether the branch was deleted and its content has been garbage-collected. */
  isCollected: boolean = false;
  children: Sequence | null = null;
  keys: Map<string, Sequence> | null = null;
  /** The typed view of this branch, such as a `SharedText`. It is created on first use. */
  view: object | null = null;

  constructor(kind: number, name: string) {
    this.kind = kind;
    this.name = name;
  }
}

/**
 * Returns the attributes that apply right after `item`, which may itself be a format mark. For {@link NONE}, the start
 * of the text, there are none.
 */
export function attributesAfter(store: Items, list: Sequence, item: number): Map<string, Value> {
  if (item === NONE || list.marks === 0) return new Map();
  if (list.index !== null) return list.index.attributesAfter(store, item);
  return applied(store, new Map(), list.first, store.next[item]!);
}
