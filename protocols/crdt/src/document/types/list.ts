/** Children of a branch as a list of values: arrays, and the nodes of XML. */

import { type Value } from "../wire/any.ts";
import { ARRAY, type Sequence } from "../core/branch.ts";
import { NONE, DELETED, UNCOUNTED } from "../core/items.ts";
import { ANY } from "../core/content.ts";
import { outputOf } from "../core/events.ts";
import { compose, integrate } from "../core/integrate.ts";
import { jsonOf } from "./json.ts";
import { after, checkIndex, checkRange, deleteRange, leftOf, sequenceOf } from "../core/typing.ts";
import { copyOfInput, Draft, type Input, isSingle, placeOne } from "./draft.ts";
import { Nested } from "./nested.ts";
import { change, type Output, SharedType } from "./view.ts";

/** The common part of arrays and XML nodes. */
export abstract class SharedList<Item extends Input> extends SharedType {
  get length(): number {
    void this.doc.store;
    return this.branch.children?.length ?? 0;
  }

  /**
   * Inserts items at `index`.
   * @throws DocumentError `out-of-range`, `detached`, `unsupported-value`.
   */
  insert(index: number, items: readonly Item[]): void {
    this.insertAll(index, items);
  }

  push(...items: Item[]): void {
    this.insertAll(this.length, items);
  }

  /**
   * Deletes `count` items.
   *
   * @throws DocumentError `out-of-range`, `detached`.
   */
  delete(index: number, count: number = 1): void {
    change(this, () => {
      checkRange(index, count, this.length);
      if (count > 0) deleteRange(this.doc, sequenceOf(this.doc, this.branch), index, count);
    });
  }

  /**
   * Moves the item at `from` to the index `to`, which is counted with the item removed.
   *
   * The Yjs format has no move, so this inserts a copy and deletes the original. As a result, concurrent edits inside
   * the original are lost, and an item that two replicas move at the same time appears twice.
   * @throws DocumentError `out-of-range`, `detached`.
   */
  move(from: number, to: number): void {
    change(this, () => {
      checkRange(from, 1, this.length);
      checkIndex(to, this.length - 1);
      const item = this.get(from);
      const copy = item instanceof Nested ? item.copy() : item;
      this.delete(from);
      this.insertAll(to, [copy]);
    });
  }

  /** The item at `index`; undefined beyond the end. */
  get(index: number): Output {
    checkIndex(index, Number.MAX_SAFE_INTEGER);
    if (index >= this.length) return undefined;
    const { store } = this.doc;
    const item = store.seek(sequenceOf(this.doc, this.branch), index + 1);
    return outputOf(this.doc, item, store.offset - 1);
  }

  toArray(): Output[] {
    return [...this];
  }

  *[Symbol.iterator](): Generator<Output, void, undefined> {
    const { store } = this.doc;
    for (let item = this.branch.children?.first ?? NONE; item !== NONE; item = store.next[item]!) {
      if ((store.flags[item]! & (DELETED | UNCOUNTED)) !== 0) continue;
      for (let i = 0; i < store.length[item]!; i++) yield outputOf(this.doc, item, i);
    }
  }

  /** Inserts items. Values are copied; drafts become shared types. */
  private insertAll(index: number, inputs: readonly Input[]): void {
    const checked = inputs.map((input) => copyOfInput(input));
    change(this, () => {
      checkIndex(index, this.length);
      const list = sequenceOf(this.doc, this.branch);
      this.place(list, leftOf(this.doc.store, list, index), checked);
    });
  }

  private place(list: Sequence, start: number, inputs: readonly Input[]): void {
    const { doc } = this;
    const { store } = doc;
    const right = after(store, list, start);
    let left = start;
    let values: Value[] = [];
    const flush = (): void => {
      if (values.length === 0) return;
      const item = compose(store, doc.log, ANY, values, values.length, left, right);
      integrate(store, list, item, left, right);
      left = item;
      values = [];
    };
    for (const input of inputs) {
      if (!isSingle(input)) values.push(input);
      else {
        flush();
        left = placeOne(doc, list, input, left, right);
      }
    }
    flush();
  }
}

/**
 * An ordered list of values and shared types.
 *
 * @example
 * const todo = new Doc({ client: 1 }).root("todo", SharedArray);
 * todo.push("milk");
 * todo.toJSON(); // ["milk"]
 */
export class SharedArray extends SharedList<Input> {
  static readonly kind: number = ARRAY;

  /** A new array to be inserted into an array, a map or a text. */
  static draft(items: readonly Input[] = []): Draft {
    const copies = items.map((item) => copyOfInput(item));
    return new Draft(ARRAY, "", (doc, branch) => {
      if (copies.length > 0) new SharedArray(doc, branch).insert(0, copies);
    });
  }

  /** All items as plain values, shared types included. */
  toJSON(): Value {
    return jsonOf(this.doc, this.branch);
  }
}
