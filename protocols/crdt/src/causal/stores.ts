/**
 * Dot stores (Almeida, Shoker and Baquero, _Delta state replicated data types_, 2018, §7) hold a replica's live dots
 * and their data. Every type in this package is built from two kinds of store, nested according to its schema. One
 * causal context covers the whole replica.
 *
 * - A `Leaf` holds dots, with an item each (the paper's DotFun) or without (DotSet).
 * - A `Node` maps keys to stores (DotMap).
 *
 * A dot that is in the context but in no store has been removed, so joins need no other tombstones.
 */

import { type Position } from "../position.ts";
import { type CausalContext } from "./context.ts";
import { type PackedDot } from "./dots.ts";

export type Key = string | number;

export type Store = Leaf | Node;

/** A store of dots, each optionally with an item (the paper's DotFun or DotSet). It is mutable, plain data. */
export class Leaf {
  /** The live dots, in ascending order. */
  dots: PackedDot[] = [];
  /** `items[i]` belongs to `dots[i]`. Empty in leaves without items. */
  items: unknown[] = [];

  /** Adds a dot that is not there yet. */
  insert(dot: PackedDot, item: unknown): void {
    const { dots, items } = this;
    if (dots.length === 0) {
      // Nearly all leaves have one dot: an array literal uses less memory than one that has grown.
      this.dots = [dot];
      if (item !== undefined) this.items = [item];
      return;
    }
    let at = dots.length;
    while (at > 0 && dots[at - 1]! > dot) at--;
    if (at === dots.length) dots.push(dot);
    else dots.splice(at, 0, dot);
    if (item !== undefined) items.splice(at, 0, item);
  }

  removeAt(at: number): void {
    this.dots.splice(at, 1);
    if (this.items.length > 0) this.items.splice(at, 1);
  }

  clear(): void {
    this.dots = [];
    this.items = [];
  }
}

/**
 * A store that maps keys to stores (the paper's DotMap). It is mutable, plain data. Between changes, no node in a
 * replica's state has an empty child.
 */
export class Node {
  readonly children: Map<Key, Store> = new Map();
  /**
   * Only for a store decoded from a message: whether it lists all of its keys. False in a delta that says nothing about
   * the keys that it omits.
   */
  whole = true;
  /** A cache that the type computes from the children. Not part of the state. */
  derived: Derived | undefined = undefined;
  /** Whether observers know this node's content. Only then are changes recorded in `unreported`. */
  observed = false;
  /** The keys under which something has changed since observers were last told. */
  unreported: Set<Key> | undefined = undefined;
  /** Only for an element of a list: the position at which it was inserted. */
  position: Position | undefined;

  constructor(position?: Position) {
    this.position = position;
  }
}

/** The base of a node's cache. Each type adds its own fields, and `outdated` is set when the node's children change. */
export interface Derived {
  outdated: boolean;
  /**
   * The keys that have changed since the cache was updated. Only a cache that can be repaired key by key has this
   * field; any other cache is marked `outdated` instead.
   */
  readonly changed?: Set<Key>;
}

/** If more keys than this have changed, a cache is rebuilt instead of repaired. */
const MAX_REPAIRS = 1024;

export function isEmpty(store: Store): boolean {
  if (store instanceof Leaf) return store.dots.length === 0;
  for (const child of store.children.values()) if (!isEmpty(child)) return false;
  return true;
}

/** Visits every dot in a store. */
export function eachDot(store: Store, visit: (dot: PackedDot) => void): void {
  if (store instanceof Leaf) for (const dot of store.dots) visit(dot);
  else for (const child of store.children.values()) eachDot(child, visit);
}

/** Joins the items that two replicas have for the same dot, for types in which they can differ. */
export type JoinItems = (mine: unknown, theirs: unknown) => unknown;

/** What joins need from a type: how the items of a leaf are joined, and the type under each key. */
export interface Shape {
  readonly leaf: boolean;
  readonly joinItems: JoinItems | undefined;
  child(key: Key): Shape;
}

/**
 * Joins `theirs` into `mine`. A dot survives if both stores have it, or if one has it and the other
 * replica has not observed it. Leaves of `theirs` may become part of `mine`.
 *
 * @param seen - The context of `mine`.
 * @param heard - The context of `theirs`.
 * @returns whether anything changed.
 */
export function join(shape: Shape, mine: Store, theirs: Store, seen: CausalContext, heard: CausalContext): boolean {
  if (mine instanceof Leaf) return joinLeaf(shape, mine, theirs as Leaf, seen, heard);
  let changed = false;
  const { children, whole } = theirs as Node;
  // Purge the keys that `theirs` lacks first, so that this loop does not visit the keys that are added below.
  if (whole) {
    for (const [key, child] of mine.children) {
      if (children.has(key) || !purge(child, heard)) continue;
      changed = true;
      outdate(mine, key);
      if (isEmpty(child)) mine.children.delete(key);
    }
  }
  for (const [key, their] of children) {
    const childShape = shape.child(key);
    const known = mine.children.get(key);
    if (known === undefined && their instanceof Leaf && isNew(their, seen)) {
      mine.children.set(key, their);
      changed = true;
      outdate(mine, key);
      continue;
    }
    const child = known ?? (their instanceof Leaf ? new Leaf() : new Node(their.position));
    if (!join(childShape, child, their, seen, heard)) continue;
    changed = true;
    outdate(mine, key);
    if (isEmpty(child)) mine.children.delete(key);
    else mine.children.set(key, child);
  }
  return changed;
}

/** Whether a leaf has at least one dot, and none of its dots is in `seen`. */
function isNew({ dots }: Leaf, seen: CausalContext): boolean {
  return dots.length > 0 && !dots.some((dot) => seen.has(dot));
}

/** Joins two leaves in one pass over their sorted dots. Returns whether `mine` changed. */
function joinLeaf(shape: Shape, mine: Leaf, theirs: Leaf, seen: CausalContext, heard: CausalContext): boolean {
  const joined = new Leaf();
  const take = (from: Leaf, at: number): void => {
    joined.dots.push(from.dots[at]!);
    if (from.items.length > 0) joined.items.push(from.items[at]);
  };
  let changed = false;
  for (let i = 0, j = 0; i < mine.dots.length || j < theirs.dots.length;) {
    const a = mine.dots[i] ?? Infinity;
    const b = theirs.dots[j] ?? Infinity;
    if (a < b) {
      if (heard.has(a)) changed = true;
      else take(mine, i);
      i++;
    } else if (b < a) {
      if (!seen.has(b)) {
        take(theirs, j);
        changed = true;
      }
      j++;
    } else {
      take(mine, i);
      if (shape.joinItems !== undefined) {
        joined.items[joined.items.length - 1] = shape.joinItems(mine.items[i++], theirs.items[j++]);
        changed = true;
        continue;
      }
      i++;
      j++;
    }
  }
  if (changed) {
    mine.dots = joined.dots;
    mine.items = joined.items;
  }
  return changed;
}

/** Removes from the store every dot that is in `heard`. Returns whether any was removed. */
export function purge(store: Store, heard: CausalContext): boolean {
  if (store instanceof Leaf) {
    const before = store.dots.length;
    for (let at = before - 1; at >= 0; at--) if (heard.has(store.dots[at]!)) store.removeAt(at);
    return store.dots.length !== before;
  }
  let changed = false;
  for (const [key, child] of store.children) {
    if (!purge(child, heard)) continue;
    changed = true;
    outdate(store, key);
    if (isEmpty(child)) store.children.delete(key);
  }
  return changed;
}

/** Records a change under `key` for observers, and for a cache that can be repaired key by key. */
export function noteChange(node: Node, key: Key): void {
  if (node.observed) (node.unreported ??= new Set()).add(key);
  const { derived } = node;
  if (derived?.changed === undefined || derived.outdated) return;
  if (derived.changed.add(key).size > MAX_REPAIRS) derived.outdated = true;
}

/** Like {@link noteChange}, but also discards a cache that cannot be repaired. */
export function outdate(node: Node, key: Key): void {
  noteChange(node, key);
  if (node.derived !== undefined && node.derived.changed === undefined) node.derived.outdated = true;
}
