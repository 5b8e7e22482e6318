/**
 * The ordered index of the keys: a B+tree whose leaves hold ids from the key table. Every node counts the existing
 * (*live*) keys below it, so counting a range takes two descents instead of a scan.
 *
 * Deleted keys with readable history stay in the tree, but are not counted. A node is merged with its neighbour when
 * both fit into one. Keys never move between siblings otherwise, so a node may be small, but never empty.
 */

import { invariant } from "@quorate/kernel";
import { type Binary } from "../wire/binary.ts";
import { type KeyId, type KeyTable } from "./key-table.ts";
import { isPut, type LogPosition } from "./log.ts";

const NODE_CAPACITY = 64;
/** Number of keys in a leaf that was filled in ascending order. */
export const LEAF_KEYS: number = NODE_CAPACITY - 4;
/** Estimated memory per key in bytes: its id, and its share of the leaves' unused space and of the inner nodes. */
const KEY_BYTES = 16;

interface Leaf {
  /** The ids of the leaf's keys, in key order. */
  readonly ids: KeyId[];
  readonly children: undefined;
  live: number;
}

interface Inner {
  readonly children: Node[];
  /** For each child but the first, a lower bound of its keys. */
  readonly bounds: Binary[];
  live: number;
}

type Node = Leaf | Inner;

/** A new node to the right of one that was split, with a lower bound of its keys. */
interface Split {
  readonly node: Node;
  readonly bound: Binary;
}

export class KeyTree {
  /** Number of keys, deleted ones included. */
  private size = 0;
  private readonly keys: KeyTable;
  private root: Node = { ids: [], children: undefined, live: 0 };

  constructor(keys: KeyTable) {
    this.keys = keys;
  }

  /** Number of existing keys. */
  get live(): number {
    return this.root.live;
  }

  /** Estimated memory in bytes. */
  get footprint(): number {
    return this.size * KEY_BYTES;
  }

  /** Adds a key that is not in the tree. */
  insert(key: Binary, id: KeyId, isLive: boolean): void {
    this.size++;
    this.grow(this.insertInto(this.root, key, id, isLive ? 1 : 0));
  }

  /**
   * Appends a leaf of up to {@link LEAF_KEYS} sorted keys, which must be greater than all keys in the tree.
   * @param bound - The first of these keys.
   * @param live - How many of these keys exist, as opposed to being deleted.
   */
  appendLeaf(ids: KeyId[], bound: Binary, live: number): void {
    const node: Leaf = { ids, children: undefined, live };
    if (this.size === 0) this.root = node;
    else this.grow(appendTo(this.root, { node, bound }));
    this.size += ids.length;
  }

  /** Adds a level if the root was split. */
  private grow(right: Split | undefined): void {
    if (right === undefined) return;
    const { root } = this;
    this.root = { children: [root, right.node], bounds: [right.bound], live: root.live + right.node.live };
  }

  /** Updates the counts after a key in the tree was created again (+1) or deleted (-1). */
  adjustLiveCount(key: Binary, by: 1 | -1): void {
    let node = this.root;
    while (node.children !== undefined) {
      node.live += by;
      node = node.children[childFor(node, key)]!;
    }
    node.live += by;
  }

  /** Removes a deleted key. */
  remove(key: Binary): void {
    this.size--;
    this.removeFrom(this.root, key);
    const { root } = this;
    if (root.children?.length === 1) this.root = root.children[0]!;
  }

  /** Number of existing keys less than `key`. */
  rank(key: Binary): number {
    let node = this.root;
    let before = 0;
    while (node.children !== undefined) {
      const at = childFor(node, key);
      for (let i = 0; i < at; i++) before += node.children[i]!.live;
      node = node.children[at]!;
    }
    return before + this.countLive(node.ids, this.indexOf(node, key));
  }

  /**
   * Visits the keys from `from` up to `end`, or to the last key if `end` is undefined. `visit` gets each key's newest
   * change, and returns false to stop. The tree must not change during the call.
   */
  scan(from: Binary, end: Binary | undefined, visit: (newest: LogPosition) => boolean): void {
    this.scanNode(this.root, from, end, visit);
  }

  /**
   * Finds the first existing key at or after `from`, and returns the position of its latest put. Subtrees with only
   * deleted keys are skipped.
   */
  firstLive(from: Binary, node: Node = this.root): LogPosition | undefined {
    if (node.live === 0) return undefined;
    if (node.children === undefined) {
      const id = node.ids.slice(this.indexOf(node, from)).find((each) => isPut(this.keys.newestOf(each)));
      return id === undefined ? undefined : this.keys.newestOf(id);
    }
    for (let at = childFor(node, from); at < node.children.length; at++) {
      const put = this.firstLive(from, node.children[at]);
      if (put !== undefined) return put;
    }
    return undefined;
  }

  /** Index of the first key that is not less than `key`. */
  private indexOf({ ids }: Leaf, key: Binary): number {
    let low = 0;
    let high = ids.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.keys.compare(ids[middle]!, key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** How many of the first `length` keys exist. */
  private countLive(ids: readonly KeyId[], length: number = ids.length): number {
    let live = 0;
    for (let at = 0; at < length; at++) if (isPut(this.keys.newestOf(ids[at]!))) live++;
    return live;
  }

  private insertInto(node: Node, key: Binary, id: KeyId, live: 0 | 1): Split | undefined {
    node.live += live;
    if (node.children === undefined) {
      const { ids } = node;
      const { length } = ids;
      // Try the end of the leaf first, because keys often come in ascending order.
      const isLast = length === 0 || this.keys.compare(ids[length - 1]!, key) < 0;
      if (isLast) ids.push(id);
      else ids.splice(this.indexOf(node, key), 0, id);
      return length === NODE_CAPACITY ? this.splitLeaf(node, isLast) : undefined;
    }
    const at = childFor(node, key);
    const right = this.insertInto(node.children[at]!, key, id, live);
    if (right === undefined) return undefined;
    node.children.splice(at + 1, 0, right.node);
    node.bounds.splice(at, 0, right.bound);
    return node.children.length > NODE_CAPACITY ? splitInner(node) : undefined;
  }

  /**
   * Splits a full leaf.
   * @param isAscending - Whether the key just inserted is the leaf's last. The left leaf then stays almost full, so
   *   that ascending insertions do not leave half-empty leaves.
   */
  private splitLeaf(node: Leaf, isAscending: boolean): Split {
    const ids = node.ids.splice(isAscending ? LEAF_KEYS : NODE_CAPACITY >> 1);
    const live = this.countLive(ids);
    node.live -= live;
    const { segment, slot } = this.keys.newestOf(ids[0]!);
    return { node: { ids, children: undefined, live }, bound: segment.keyAt(slot) };
  }

  private removeFrom(node: Node, key: Binary): void {
    if (node.children === undefined) {
      const place = this.indexOf(node, key);
      const id = node.ids[place];
      const isFound = id !== undefined && this.keys.compare(id, key) === 0;
      invariant(isFound, "only a key in the tree is removed");
      invariant(!isPut(this.keys.newestOf(id)), "only a deleted key is removed");
      node.ids.splice(place, 1);
      return;
    }
    const at = childFor(node, key);
    this.removeFrom(node.children[at]!, key);
    if (at > 0 && merged(node, at - 1)) return;
    if (at + 1 < node.children.length) merged(node, at);
  }

  /** Scans the part of the range that lies under `node`. Returns false if `visit` has ended the scan. */
  private scanNode(
    node: Node,
    from: Binary,
    end: Binary | undefined,
    visit: (newest: LogPosition) => boolean,
  ): boolean {
    if (node.children === undefined) {
      const { ids } = node;
      const stop = end === undefined ? ids.length : this.indexOf(node, end);
      for (let at = from === "" ? 0 : this.indexOf(node, from); at < stop; at++) {
        if (!visit(this.keys.newestOf(ids[at]!))) return false;
      }
      return true;
    }
    // The children between the first and the last lie wholly inside the range, so they need not compare any keys.
    const first = childFor(node, from);
    const last = end === undefined ? node.children.length - 1 : childFor(node, end);
    for (let at = first; at <= last; at++) {
      const child = node.children[at]!;
      if (!this.scanNode(child, at === first ? from : "", at === last ? end : undefined, visit)) {
        return false;
      }
    }
    return true;
  }
}

/** Index of the child of `node` that may contain `key`. */
function childFor(node: Inner, key: Binary): number {
  const { bounds } = node;
  let low = 0;
  let high = bounds.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (bounds[middle]! <= key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/**
 * Appends a leaf at the right edge of the subtree `node`. Returns a new right sibling for `node` if the leaf does not
 * fit below it.
 */
function appendTo(node: Node, leaf: Split): Split | undefined {
  if (node.children === undefined) return leaf;
  node.live += leaf.node.live;
  const right = appendTo(node.children.at(-1)!, leaf);
  if (right === undefined) return undefined;
  node.children.push(right.node);
  node.bounds.push(right.bound);
  return node.children.length > NODE_CAPACITY ? splitInner(node) : undefined;
}

function splitInner(node: Inner): Split {
  const half = node.children.length >> 1;
  const right: Inner = { children: node.children.splice(half), bounds: node.bounds.splice(half), live: 0 };
  for (const child of right.children) right.live += child.live;
  node.live -= right.live;
  return { node: right, bound: node.bounds.pop()! };
}

function sizeOf(node: Node): number {
  return node.children === undefined ? node.ids.length : node.children.length;
}

/** Merges child `at` with the next child if both fit into one node with some space left. Returns whether it did. */
function merged(node: Inner, at: number): boolean {
  const left = node.children[at]!;
  const right = node.children[at + 1]!;
  const size = sizeOf(left) + sizeOf(right);
  const empty = size === sizeOf(left) || size === sizeOf(right);
  if (size > (NODE_CAPACITY * 3) >> 2 && !empty) return false;
  if (left.children === undefined && right.children === undefined) {
    left.ids.push(...right.ids);
  } else if (left.children !== undefined && right.children !== undefined) {
    left.bounds.push(node.bounds[at]!, ...right.bounds);
    left.children.push(...right.children);
  }
  left.live += right.live;
  node.children.splice(at + 1, 1);
  node.bounds.splice(at, 1);
  return true;
}
