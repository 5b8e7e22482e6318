/**
 * A set of key ranges that finds all ranges containing a given key, in logarithmic time for each. It is an interval
 * tree (Cormen and others, "Introduction to Algorithms", §14.3), balanced as a treap (Seidel and Aragon 1996).
 */

import type { Binary } from "../../wire/binary.ts";

export interface Interval {
  readonly key: Binary;
  /** The first key after the range. */
  readonly end: Binary;
  /** An id that is unique within the tree. It orders ranges that have the same start. */
  readonly id: string;
}

interface Node<T> {
  readonly item: T;
  /**
   * The treap's random priority, which is at least as high as the children's. It affects only the shape of the tree.
   */
  readonly priority: number;
  /** The highest `end` of any range in this subtree. */
  highest: Binary;
  left: Tree<T>;
  right: Tree<T>;
}

type Tree<T> = Node<T> | undefined;

export class RangeTree<T extends Interval> {
  private root: Tree<T>;

  add(item: T): void {
    const [lower, higher] = split(this.root, item);
    const priority = Math.random();
    const node = { item, priority, highest: item.end, left: undefined, right: undefined };
    this.root = join(join(lower, node), higher);
  }

  remove(item: T): void {
    this.root = without(this.root, item);
  }

  /** Calls `visit` for each range that contains a key, in the order of their starts. */
  around(key: Binary, visit: (item: T) => void): void {
    around(this.root, key, visit);
  }
}

function around<T extends Interval>(tree: Tree<T>, key: Binary, visit: (item: T) => void): void {
  for (let node = tree; node !== undefined && key < node.highest;) {
    const { item } = node;
    if (key < item.key) {
      node = node.left;
      continue;
    }
    around(node.left, key, visit);
    if (key < item.end) visit(item);
    node = node.right;
  }
}

function precedes(a: Interval, b: Interval): boolean {
  return a.key === b.key ? a.id < b.id : a.key < b.key;
}

/** Splits a tree into the ranges that precede `item` and the rest. */
function split<T extends Interval>(node: Tree<T>, item: T): readonly [Tree<T>, Tree<T>] {
  if (node === undefined) return [undefined, undefined];
  if (precedes(node.item, item)) {
    const [lower, higher] = split(node.right, item);
    return [linked(node, node.left, lower), higher];
  }
  const [lower, higher] = split(node.left, item);
  return [lower, linked(node, higher, node.right)];
}

function join<T extends Interval>(lower: Tree<T>, higher: Tree<T>): Tree<T> {
  if (lower === undefined || higher === undefined) return lower ?? higher;
  return lower.priority > higher.priority
    ? linked(lower, lower.left, join(lower.right, higher))
    : linked(higher, join(lower, higher.left), higher.right);
}

function without<T extends Interval>(node: Tree<T>, item: T): Tree<T> {
  if (node === undefined) return undefined;
  if (node.item === item) return join(node.left, node.right);
  return precedes(item, node.item)
    ? linked(node, without(node.left, item), node.right)
    : linked(node, node.left, without(node.right, item));
}

function linked<T extends Interval>(node: Node<T>, left: Tree<T>, right: Tree<T>): Node<T> {
  node.left = left;
  node.right = right;
  node.highest = node.item.end;
  if (left !== undefined && left.highest > node.highest) node.highest = left.highest;
  if (right !== undefined && right.highest > node.highest) node.highest = right.highest;
  return node;
}
