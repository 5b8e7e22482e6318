/**
 * An immutable sequence, as a B-tree whose branches count their items. An edit copies only the nodes on the way to its
 * position, and shares all others with the previous version, so it takes logarithmic time wherever it happens.
 *
 * Nodes split when they are full and disappear when they are empty. They are never merged, because a deletion cannot
 * make the tree deeper.
 */

/** A sequence is either a leaf, which is a plain array of items, or a branch. */
export type Sequence<T> = readonly T[] | Branch<T>;

interface Branch<T> {
  /** Number of items in all leaves below this node. */
  readonly length: number;
  /** The first item below this node. {@link search} uses it to choose a child. */
  readonly first: T;
  readonly children: readonly Sequence<T>[];
}

/** The maximum number of items in a leaf, and of children in a branch. */
export const WIDTH = 32;

export function itemAt<T>(sequence: Sequence<T>, index: number): T | undefined {
  if (isLeaf(sequence)) return sequence[index];
  let rest = index;
  for (const child of sequence.children) {
    if (rest < child.length) return itemAt(child, rest);
    rest -= child.length;
  }
  return undefined;
}

/** A leaf, with the index of its first item in the whole sequence. */
export interface Leaf<T> {
  readonly items: readonly T[];
  readonly start: number;
}

/** Returns the leaf that has the item at `index`, which must exist. */
export function leafAt<T>(sequence: Sequence<T>, index: number, start: number = 0): Leaf<T> {
  if (isLeaf(sequence)) return { items: sequence, start };
  let [at, offset] = [0, start];
  while (index >= offset + sequence.children[at]!.length) offset += sequence.children[at++]!.length;
  return leafAt(sequence.children[at]!, index, offset);
}

/** Appends the items from `start` up to but not including `end` to `items`, and returns that array. */
export function slice<T>(sequence: Sequence<T>, start: number = 0, end: number = Infinity, items: T[] = []): T[] {
  if (isLeaf(sequence)) {
    items.push(...sequence.slice(Math.max(0, start), end));
    return items;
  }
  let offset = 0;
  for (const child of sequence.children) {
    if (offset >= end) break;
    if (offset + child.length > start) slice(child, start - offset, end - offset, items);
    offset += child.length;
  }
  return items;
}

/** In a sorted sequence, the index of the first item for which `isBefore` is false. */
export function search<T>(sequence: Sequence<T>, isBefore: (item: T) => boolean): number {
  if (isLeaf(sequence)) return bisect(sequence, isBefore);
  const { children } = sequence;
  const at = Math.max(0, bisect(children, (child) => isBefore(firstOf(child))) - 1);
  return lengthOf(children, at) + search(children[at]!, isBefore);
}

/**
 * Returns a new sequence in which `inserted` replaces `removed` items, beginning at `start`. The removed items must
 * exist.
 */
export function splice<T>(sequence: Sequence<T>, start: number, removed: number, inserted: readonly T[]): Sequence<T> {
  let nodes = edit(sequence, start, start + removed, inserted);
  while (nodes.length > 1) nodes = divide(nodes).map(branchOf);
  let root = nodes[0] ?? [];
  while (!isLeaf(root) && root.children.length === 1) root = root.children[0]!;
  return root;
}

/** The nodes of the same height that replace `node`: none if it has become empty, and several if it has overflowed. */
function edit<T>(node: Sequence<T>, start: number, end: number, inserted: readonly T[]): readonly Sequence<T>[] {
  if (isLeaf(node)) return divide(node.slice(0, Math.max(0, start)).concat(inserted, node.slice(end)));
  const children: Sequence<T>[] = [];
  let offset = 0;
  for (const child of node.children) {
    const next = offset + child.length;
    const takesInserted = offset <= start && (start < next || next === node.length);
    if (takesInserted || (start < next && offset < end)) {
      const edited = edit(child, start - offset, end - offset, takesInserted ? inserted : []);
      for (const each of edited) children.push(each);
    } else children.push(child);
    offset = next;
  }
  return divide(children).map(branchOf);
}

/** Divides items evenly among as few nodes as possible. */
function divide<T>(items: readonly T[]): readonly (readonly T[])[] {
  const count = Math.ceil(items.length / WIDTH);
  if (count === 1) return [items];
  const edge = (part: number): number => Math.floor((part * items.length) / count);
  return Array.from({ length: count }, (_, part) => items.slice(edge(part), edge(part + 1)));
}

function branchOf<T>(children: readonly Sequence<T>[]): Branch<T> {
  return { length: lengthOf(children, children.length), first: firstOf(children[0]!), children };
}

/** Number of items in the first `count` nodes. */
function lengthOf(nodes: readonly Sequence<unknown>[], count: number): number {
  let length = 0;
  for (let at = 0; at < count; at++) length += nodes[at]!.length;
  return length;
}

function bisect<T>(items: readonly T[], isBefore: (item: T) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}

function firstOf<T>(node: Sequence<T>): T {
  return isLeaf(node) ? node[0]! : node.first;
}

export function isLeaf<T>(node: Sequence<T>): node is readonly T[] {
  return Array.isArray(node);
}
