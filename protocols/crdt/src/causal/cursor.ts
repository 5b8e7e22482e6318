/**
 * Addresses a dot store in a replica's state by its path from the root. The cursor stays valid while stores on that
 * path are created and removed.
 */

import { type Position } from "../position.ts";
import { type PackedDot } from "./dots.ts";
import { type State, type Touched } from "./state.ts";
import { eachDot, isEmpty, type Key, Leaf, Node, noteChange, outdate, type Shape, type Store } from "./stores.ts";

export class Cursor {
  readonly state: State;
  readonly shape: Shape;
  readonly parent: Cursor | undefined;
  readonly key: Key;
  /** Only for an element of a list: its first position, which is needed to create the element's store. */
  private readonly position: Position | undefined;

  constructor(state: State, shape: Shape, parent?: Cursor, key: Key = 0, position?: Position) {
    this.state = state;
    this.shape = shape;
    this.parent = parent;
    this.key = key;
    this.position = position;
  }

  child(key: Key, position?: Position): Cursor {
    return new Cursor(this.state, this.shape.child(key), this, key, position);
  }

  /** The store at this path, if there is one. */
  peek(): Store | undefined {
    if (this.parent === undefined) return this.state.root;
    return (this.parent.peek() as Node | undefined)?.children.get(this.key);
  }

  peekLeaf(): Leaf | undefined {
    return this.peek() as Leaf | undefined;
  }

  peekNode(): Node | undefined {
    return this.peek() as Node | undefined;
  }

  /**
   * Returns the store at this path, creating it and its ancestors if they are missing. The caller must then add
   * something, because empty stores are not allowed.
   */
  private open(): Store {
    if (this.parent === undefined) return this.state.root;
    const { children } = this.parent.open() as Node;
    let store = children.get(this.key);
    if (store === undefined) {
      store = this.shape.leaf ? new Leaf() : new Node(this.position && this.state.positions.restore(this.position));
      children.set(this.key, store);
    }
    return store;
  }

  /** Notes a change at this path for the next delta, for the log of changes, and for observers. */
  private touch(isCleared: boolean = false): void {
    const touched = this.touchPath();
    if (isCleared) touched.clear();
    this.state.paths.push(isCleared);
  }

  private touchPath(): Touched {
    if (this.parent === undefined) return this.state.touch();
    const touched = this.parent.touchPath().touch(this.key);
    this.state.paths.push(this.key);
    const node = this.parent.peekNode();
    if (node !== undefined) noteChange(node, this.key);
    return touched;
  }

  /** Adds an item with a new dot to this leaf. */
  add(item?: unknown): PackedDot {
    this.touch();
    const dot = this.state.mint();
    (this.open() as Leaf).insert(dot, item);
    return dot;
  }

  /** Replaces the content of this leaf by one item with a new dot. */
  replace(item?: unknown): PackedDot {
    this.touch();
    const leaf = this.open() as Leaf;
    for (const dot of leaf.dots) this.state.cover(dot);
    leaf.clear();
    const dot = this.state.mint();
    leaf.insert(dot, item);
    return dot;
  }

  /**
   * Changes the data attached to an existing dot. This is allowed only if no other replica has received the dot yet, or
   * if the CRDT type can merge different data for the same dot.
   */
  amend(at: number, item: unknown): void {
    this.touch();
    const leaf = this.open() as Leaf;
    this.state.cover(leaf.dots[at]!);
    leaf.items[at] = item;
  }

  /** Removes one dot from this leaf. */
  drop(at: number): void {
    this.touch();
    const leaf = this.open() as Leaf;
    this.state.cover(leaf.dots[at]!);
    leaf.removeAt(at);
    this.prune();
  }

  /** Removes all dots that are here now. Concurrent additions survive. */
  clear(): void {
    const store = this.peek();
    if (store === undefined || isEmpty(store)) return;
    this.touch(true);
    eachDot(store, (dot) => this.state.cover(dot));
    if (store instanceof Leaf) store.clear();
    else {
      for (const key of store.children.keys()) outdate(store, key);
      store.children.clear();
    }
    this.prune();
  }

  /** Removes the store from its parent if it is empty, and continues upwards with the parent. */
  private prune(): void {
    const store = this.peek();
    if (this.parent === undefined || store === undefined || !isEmpty(store)) return;
    const parent = this.parent.peek() as Node;
    parent.children.delete(this.key);
    outdate(parent, this.key);
    this.parent.prune();
  }
}
