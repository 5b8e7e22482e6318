/**
 * A tree whose nodes can be created, edited, moved and removed, and that never has a cycle (Kleppmann et al., _A
 * highly-available move operation for replicated trees_, 2021).
 *
 * All moves are totally ordered by hybrid logical time and actor. The tree is the result of replaying them in that
 * order and skipping any move that would create a cycle, whose node then keeps its parent. Creating a node is a move
 * from nowhere. Removing it is a move to the _trash_, together with everything below it at that time. A removal wins
 * over concurrent edits of a value, but not over a later move.
 *
 * Moves are kept until they are stable. Then only each node's last effective move is kept, and the trash is emptied.
 */

import { type Codec, shownValue, text, uint } from "@quorate/kernel";

import { type Cursor } from "../causal/cursor.ts";
import { type PackedDot } from "../causal/dots.ts";
import { compareTimestamps, type State, type Timestamp } from "../causal/state.ts";
import { type Derived, type Key, type Leaf, type Node, type Store } from "../causal/stores.ts";
import { between, comparePositions, type Position, type Positioned } from "../position.ts";
import { checkIndex } from "../values.ts";
import {
  type AnyType,
  frozen,
  Handle,
  type HandleOf,
  type Stability,
  Type,
  type ValueOf,
  hidden,
  leafType,
} from "./type.ts";

/** The permanent identifier of a node. */
export type NodeName = string;

/** The parent of all top-level nodes. */
export const ROOT: NodeName = "";

const NO_NODE = "the node is not in the tree, or is its root";

/** The parent of removed nodes. Not a valid name of a node. */
const TRASH: NodeName = "-";

export interface TreeNode<Value> {
  readonly name: NodeName;
  readonly value: Value;
  readonly children: readonly TreeNode<Value>[];
}

interface Move extends Timestamp, Positioned {
  readonly parent: NodeName;
}

/** A move with the node that it moves and its dot, which breaks ties in the total order. */
interface LoggedMove {
  readonly node: NodeName;
  readonly dot: PackedDot;
  readonly move: Move;
}

/** Encodes a move without its milliseconds and its position, which `codec.ts` writes itself. */
const moveCodec: Codec<Omit<Move, "place">> = {
  write(writer, move) {
    uint.write(writer, move.count);
    text.write(writer, move.parent);
  },
  read: (reader) => ({ ms: 0, count: uint.read(reader), parent: text.read(reader), place: undefined }),
};

/** The keys under which a tree node stores its parts: its moves and its value. */
export const MOVES = 0;
export const VALUE = 1;

const moves = leafType({ name: "moves", dated: true, positioned: true, item: moveCodec, read: hidden, open: hidden });

class TreeNodeType extends Type<undefined, undefined> {
  readonly leaf = false;
  readonly name = "node";
  readonly value: AnyType;

  constructor(value: AnyType) {
    super();
    this.value = value;
  }

  child(key: Key): AnyType {
    return key === MOVES ? moves : this.value;
  }

  isKey(key: Key): boolean {
    return key === MOVES || key === VALUE;
  }

  read(): undefined {
    return undefined;
  }

  handle(): undefined {
    return undefined;
  }
}

/**
 * The cached result of replaying all moves. `at` has each node's last effective move, which gives its parent and
 * position.
 */
interface Outline extends Derived {
  readonly at: Map<NodeName, Move>;
  /** The ordered children of each node that has any. */
  readonly children: Map<NodeName, NodeName[]>;
}

export class TreeHandle<T extends AnyType> extends Handle<readonly TreeNode<ValueOf<T>>[]> {
  private readonly tree: TreeType<T>;

  constructor(type: TreeType<T>, cursor: Cursor) {
    super(type, cursor);
    this.tree = type;
  }

  /** Whether a node is in the tree. */
  has(node: NodeName): boolean {
    return node === ROOT || isWithin(this.outline(), node, ROOT);
  }

  /** The children of a node, in order. */
  children(parent: NodeName = ROOT): readonly NodeName[] {
    return this.has(parent) ? [...(this.outline().children.get(parent) ?? [])] : [];
  }

  /** The parent of a node of the tree. */
  parent(node: NodeName): NodeName {
    if (node === ROOT || !this.has(node)) throw new RangeError(NO_NODE);
    return this.outline().at.get(node)!.parent;
  }

  /** A handle on the value of a node, to read and edit it. */
  at(node: NodeName): HandleOf<T> {
    if (node === ROOT || !this.has(node)) throw new RangeError(NO_NODE);
    return this.tree.values.handle(this.cursor.child(node).child(VALUE)) as HandleOf<T>;
  }

  /**
   * Creates a node.
   *
   * @param index - Its position among the children of `parent`; the last if omitted.
   * @throws RangeError if `parent` is neither `ROOT` nor a node of the tree.
   */
  create(parent: NodeName = ROOT, index?: number): NodeName {
    if (!this.has(parent))
      throw new RangeError(`the parent ${shownValue(parent)} is neither ROOT nor a node of the tree`);
    const { actor, counter } = this.cursor.state.nextDot;
    const node = `${actor}.${counter.toString(36)}`;
    this.put(node, parent, index);
    return node;
  }

  /**
   * Moves a node with everything below it. Returns false if the new parent is the node itself or below it.
   *
   * @param index - Its position among the other children of `parent`; the last if omitted.
   */
  move(node: NodeName, parent: NodeName, index?: number): boolean {
    if (node === ROOT || !this.has(node) || !this.has(parent)) throw new RangeError(NO_NODE);
    this.cursor.state.requireTime("a move in a tree");
    if (isWithin(this.outline(), parent, node)) return false;
    this.put(node, parent, index);
    return true;
  }

  /** Removes a node and everything below it. If another replica moves it concurrently, the later edit wins. */
  remove(node: NodeName): void {
    if (node === ROOT || !this.has(node)) throw new RangeError(NO_NODE);
    this.cursor.state.requireTime("a removal from a tree");
    this.put(node, TRASH, undefined);
  }

  private put(node: NodeName, parent: NodeName, index: number | undefined): void {
    const outline = this.outline();
    const { state } = this.cursor;
    const siblings = outline.children.get(parent) ?? [];
    // If the node is among the siblings already, the index counts only the others.
    const isAmong = outline.at.get(node)?.parent === parent;
    const own = isAmong ? indexAmong(outline, siblings, node) : Infinity;
    const placeAt = (i: number): Position | undefined => outline.at.get(siblings[i < own ? i : i + 1] ?? ROOT)?.place;
    const others = siblings.length - Number(isAmong);
    const at = index ?? others;
    checkIndex(at, others);
    const step = between(placeAt(at - 1), placeAt(at), state.nextDot);
    const move: Move = { ...state.causalTime(), parent, place: state.positions.intern(step) };
    this.cursor.child(node).child(MOVES).add(move);
    // The new move is later than all others, so it can be applied to the cached tree without a replay.
    this.cursor.peekNode()!.derived = outline;
    play(outline, node, move);
  }

  private outline(): Outline {
    return this.tree.outline(this.cursor.peekNode(), this.cursor.state);
  }
}

export class TreeType<T extends AnyType> extends Type<readonly TreeNode<ValueOf<T>>[], TreeHandle<T>> {
  readonly leaf = false;
  readonly name: string;
  readonly values: T;
  private readonly node: TreeNodeType;

  constructor(values: T) {
    super();
    if (!values.removable) throw new TypeError(`${values.name} cannot be in a tree`);
    this.name = `tree(${values.name})`;
    this.values = values;
    this.node = frozen(new TreeNodeType(values));
  }

  child(_key: Key): AnyType {
    return this.node;
  }

  isKey(key: Key): boolean {
    return typeof key === "string" && key !== ROOT && key !== TRASH;
  }

  read(store: Store | undefined, state: State): readonly TreeNode<ValueOf<T>>[] {
    const outline = this.outline(store as Node | undefined, state);
    // Use a stack instead of recursion, because a tree may be deeper than the call stack.
    const grown: { readonly at: NodeName; readonly into: TreeNode<ValueOf<T>>[] }[] = [];
    const roots: TreeNode<ValueOf<T>>[] = [];
    grown.push({ at: ROOT, into: roots });
    for (let next = grown.pop(); next !== undefined; next = grown.pop()) {
      for (const name of outline.children.get(next.at) ?? []) {
        const node = (store as Node).children.get(name) as Node;
        const value = this.values.read(node.children.get(VALUE), state) as ValueOf<T>;
        const children: TreeNode<ValueOf<T>>[] = [];
        next.into.push({ name, value, children });
        grown.push({ at: name, into: children });
      }
    }
    return roots;
  }

  handle(cursor: Cursor): TreeHandle<T> {
    return new TreeHandle(this, cursor);
  }

  /** A tree exists while it shows a node. The records of removed nodes are garbage. */
  override isPresent(store: Store | undefined, state: State): boolean {
    return (this.outline(store as Node | undefined, state).children.get(ROOT)?.length ?? 0) > 0;
  }

  /** Returns the cached shape of the tree. After a merge, it is rebuilt by replaying all moves. */
  outline(node: Node | undefined, state: State): Outline {
    const derived = node?.derived as Outline | undefined;
    if (derived !== undefined && !derived.outdated) return derived;
    const outline = emptyOutline();
    if (node === undefined) return outline;
    for (const { node: name, move } of sequence(node, state)) place(outline, name, move);
    arrange(outline);
    node.derived = outline;
    return outline;
  }

  override readonly collects = true;

  override collect(cursor: Cursor, stability: Stability): number {
    const tree = cursor.peekNode()!;
    const all = sequence(tree, cursor.state);
    // Find the first move that some replica may not have merged yet. Only the moves before it are final, because no new
    // move can be ordered before them.
    const end = all.findIndex(({ dot }) => !stability.isStable(dot));
    const settled = end < 0 ? all : all.slice(0, end);
    const unsettled = new Set(end < 0 ? [] : all.slice(end).map(({ node }) => node));
    const outline = emptyOutline();
    const effective = new Map<NodeName, PackedDot>();
    for (const { node, dot, move } of settled) {
      if (place(outline, node, move)) effective.set(node, dot);
    }
    let dropped = 0;
    for (const { node, dot } of settled) {
      if (effective.get(node) === dot && !isGone(outline, node, unsettled)) continue;
      const at = cursor.child(node).child(MOVES);
      at.drop(at.peekLeaf()!.dots.indexOf(dot));
      dropped += 1;
    }
    for (const node of [...tree.children.keys()] as NodeName[]) {
      if (isGone(outline, node, unsettled)) cursor.child(node).clear();
    }
    return dropped + super.collect(cursor, stability);
  }
}

function emptyOutline(): Outline {
  return { outdated: false, at: new Map(), children: new Map() };
}

/** All moves in their total order. */
function sequence(tree: Node, state: State): readonly LoggedMove[] {
  const all: LoggedMove[] = [];
  for (const [name, child] of tree.children) {
    const leaf = (child as Node).children.get(MOVES) as Leaf | undefined;
    for (const [i, dot] of leaf?.dots.entries() ?? []) {
      all.push({ node: name as NodeName, dot, move: leaf!.items[i] as Move });
    }
  }
  return all.toSorted((a, b) => compareTimestamps(state, a.move, a.dot, b.move, b.dot));
}

/** Applies one move. Returns false if it would create a cycle and so has no effect. */
function place(outline: Outline, node: NodeName, move: Move): boolean {
  if (isWithin(outline, move.parent, node)) return false;
  outline.at.set(node, move);
  return true;
}

/** Applies one more move, which must create no cycle, to a tree with sorted children. */
function play(outline: Outline, node: NodeName, move: Move): void {
  const before = outline.at.get(node);
  if (before !== undefined) {
    const siblings = outline.children.get(before.parent)!;
    siblings.splice(indexAmong(outline, siblings, node), 1);
  }
  outline.at.set(node, move);
  const siblings = outline.children.get(move.parent) ?? [];
  outline.children.set(move.parent, siblings);
  siblings.splice(indexAmong(outline, siblings, node), 0, node);
}

/** Returns the index of a node among sorted siblings, or the index at which it belongs. */
function indexAmong(outline: Outline, siblings: readonly NodeName[], node: NodeName): number {
  let [low, high] = [0, siblings.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (compareSiblings(outline, siblings[middle]!, node) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

function compareSiblings(outline: Outline, a: NodeName, b: NodeName): number {
  if (a === b) return 0;
  return comparePositions(outline.at.get(a)!.place, outline.at.get(b)!.place) || (a < b ? -1 : 1);
}

function arrange(outline: Outline): void {
  for (const [node, { parent }] of outline.at) {
    const siblings = outline.children.get(parent);
    if (siblings === undefined) outline.children.set(parent, [node]);
    else siblings.push(node);
  }
  for (const siblings of outline.children.values()) siblings.sort((a, b) => compareSiblings(outline, a, b));
}

/** Whether `node` is `ancestor` or one of its descendants. */
function isWithin(outline: Outline, node: NodeName, ancestor: NodeName): boolean {
  for (let at: NodeName | undefined = node; at !== undefined; at = outline.at.get(at)?.parent) {
    if (at === ancestor) return true;
  }
  return false;
}

/**
 * Whether a node is in the trash permanently: neither it nor any node above it can be moved out any
 * more.
 */
function isGone(outline: Outline, node: NodeName, unsettled: ReadonlySet<NodeName>): boolean {
  for (let at: NodeName | undefined = node; at !== undefined; at = outline.at.get(at)?.parent) {
    if (at === TRASH) return true;
    if (unsettled.has(at)) return false;
  }
  return false;
}

/**
 * A tree of nodes with values of one type. Value: the nodes under the root, with their children.
 *
 * @example
 * const replica = new Replica(tree(lww.string), "phone");
 * replica.mutate((folders) => folders.at(folders.create(ROOT)).set("photos"), Date.now());
 */
export function tree<T extends AnyType>(values: T): TreeType<T> {
  return frozen(new TreeType(values));
}
