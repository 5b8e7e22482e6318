/**
 * Rich text. Formatting is stored as format marks, which are invisible items that set an attribute for the text after
 * them.
 *
 * A mark sets a key to a value, or removes it with null. Formatting a range inserts one mark at its start and one with
 * the former value at its end, and deletes the marks in between that become redundant. The rules are those of Yjs 13,
 * so the same edits create the same structs.
 */

import { sameValue, setOwn, type Value } from "../wire/any.ts";
import { assign, isLiveMark } from "../core/attributes.ts";
import { attributesAfter, type Sequence } from "../core/branch.ts";
import { NONE, DELETED, type Mark, UNCOUNTED } from "../core/items.ts";
import { type Formatting } from "../core/changes.ts";
import { type Content, FORMAT, lengthOf } from "../core/content.ts";
import { type Doc } from "../core/doc.ts";
import { cleanGap } from "../core/clean-up.ts";
import { compose, erase, integrate } from "../core/integrate.ts";
import { type Store } from "../core/store.ts";
import { halvesPair, typeBetween } from "../core/typing.ts";

/** Formatting attributes by name, such as `{ bold: true }`. A null value removes the attribute. */
export type Attributes = Readonly<Record<string, Value>>;

/** A position between two items of a text, with the attributes at that position. */
export class TextCursor {
  private readonly doc: Doc;
  private readonly store: Store;
  private readonly sequence: Sequence;
  private left: number = NONE;
  private right: number;
  /** Number of visible units before the cursor. */
  position: number = 0;
  /**
   * Whether the requested position was inside a surrogate pair. The cursor then stands after the pair, one code unit
   * later than requested.
   */
  private isInPair = false;
  attributes: Map<string, Value> = new Map();

  constructor(doc: Doc, sequence: Sequence) {
    this.doc = doc;
    this.store = doc.store;
    this.sequence = sequence;
    this.right = sequence.first;
  }

  /** Moves past the next item. If it is a format mark, applies it to `attributes`. */
  private forward(): void {
    const { store, right } = this;
    if (isLiveMark(store, right)) assign(this.attributes, store.content[right] as Mark);
    this.position += store.visible(right);
    this.left = right;
    this.right = store.next[right]!;
  }

  private markOf(item: number): Mark {
    return this.store.content[item] as Mark;
  }

  /**
   * Moves past `count` visible units, and stops right after the last one. If that is inside a surrogate pair, it stops
   * after the pair.
   */
  advance(count: number): void {
    if (count > 0) this.moveTo(this.position + count - (this.isInPair ? 1 : 0));
  }

  private moveTo(target: number): void {
    const { store, sequence } = this;
    this.isInPair = false;
    this.position = Math.min(target, sequence.length);
    if (this.position === 0) {
      this.left = NONE;
      this.right = sequence.first;
      this.attributes = new Map();
      return;
    }
    const item = store.seek(sequence, this.position);
    let { offset } = store;
    if (offset < store.length[item]! && halvesPair(store, item, offset)) {
      this.isInPair = true;
      this.position++;
      offset++;
    }
    if (offset < store.length[item]!) store.split(item, offset);
    this.left = item;
    this.right = store.next[item]!;
    this.attributes = attributesAfter(store, sequence, item);
  }

  /**
   * If a range of `count` units would begin inside a surrogate pair, moves the cursor back to include the whole pair.
   * Returns the range's adjusted length.
   */
  private startRange(count: number): number {
    if (!this.isInPair) return count;
    this.moveTo(this.position - 2);
    return count + 1;
  }

  /**
   * Splits the next item after `count` visible units if it has more, keeping a surrogate pair whole. Returns the item's
   * remaining length.
   */
  private cutTo(count: number): number {
    const { store, right } = this;
    const units = store.visible(right);
    if (count >= units) return units;
    const whole = halvesPair(store, right, count) ? count + 1 : count;
    if (whole < units) store.split(right, whole);
    return whole;
  }

  /** Moves past deleted items, and past format marks that set the same values as `attributes`. */
  private skipRedundant(attributes: Attributes): void {
    while (this.right !== NONE) {
      if (!this.store.isDeleted(this.right)) {
        if (!this.store.isMark(this.right)) break;
        const { key, value } = this.markOf(this.right);
        if (!sameValue(attributes[key] ?? null, value)) break;
      }
      this.forward();
    }
  }

  private insertItem(kind: number, content: Content): void {
    const { store, doc, left, right } = this;
    const length = lengthOf(kind, content);
    const item = compose(store, doc.log, kind, content, length, left, right);
    integrate(store, this.sequence, item, left, right);
    this.right = item;
    this.forward();
  }

  /**
   * Inserts marks for the attributes that differ here; returns the former values, to be restored
   * after the insertion.
   */
  private openMarks(attributes: Attributes): Map<string, Value> {
    const former = new Map<string, Value>();
    for (const [key, value] of Object.entries(attributes)) {
      const current = this.attributes.get(key) ?? null;
      if (sameValue(current, value)) continue;
      former.set(key, current);
      this.insertItem(FORMAT, { key, value });
    }
    return former;
  }

  /** Inserts format marks that restore the `former` values, unless the marks that follow already do so. */
  private closeMarks(former: Map<string, Value>): void {
    while (this.right !== NONE) {
      if (!this.store.isDeleted(this.right)) {
        if (!this.store.isMark(this.right)) break;
        const { key, value } = this.markOf(this.right);
        if (!former.has(key) || !sameValue(former.get(key), value)) break;
        former.delete(key);
      }
      this.forward();
    }
    for (const [key, value] of former) this.insertItem(FORMAT, { key, value });
  }

  /**
   * Inserts content with exactly these attributes. `content` is either text or a function that inserts an embed between
   * two items. Returns the item that holds the content, which may be an existing item that the text was appended to.
   */
  insert(content: string | ((left: number, right: number) => number), attributes: Attributes): number {
    const wanted: Record<string, Value> = { ...attributes };
    for (const key of this.attributes.keys()) if (wanted[key] === undefined) setOwn(wanted, key, null);
    this.skipRedundant(wanted);
    const former = this.openMarks(wanted);
    this.isInPair = false;
    const isText = typeof content === "string";
    const item = isText
      ? typeBetween(this.doc, this.sequence, this.left, this.right, content)
      : content(this.left, this.right);
    this.position += isText ? content.length : this.store.visible(item);
    this.left = item;
    this.right = this.store.next[item]!;
    this.closeMarks(former);
    return item;
  }

  /** Formats the next `count` visible units; null values remove attributes. */
  format(count: number, attributes: Attributes): void {
    const units = this.startRange(count);
    this.skipRedundant(attributes);
    const former = this.openMarks(attributes);
    const formatting = this.record(attributes);
    let left = units;
    while (this.right !== NONE) {
      const flags = this.store.flags[this.right]!;
      const isEmpty = (flags & (DELETED | UNCOUNTED)) !== 0;
      if (left <= 0 && (former.size === 0 || !isEmpty)) break;
      if (isLiveMark(this.store, this.right)) {
        if (!this.absorbMark(former, attributes, left)) break;
      } else if (!isEmpty) {
        left -= this.cutTo(left);
        formatting?.runs.push({ span: this.store.spanOf(this.right), former: new Map(former) });
      }
      this.forward();
    }
    this.closeMarks(former);
  }

  /** Records this formatting for undo managers, if there are any. The caller adds the formatted runs to the result. */
  private record(attributes: Attributes): Formatting | undefined {
    const { changes } = this.store;
    if (!changes.isRecording) return undefined;
    const formatting = { attributes, runs: [] };
    changes.formattings.push(formatting);
    return formatting;
  }

  /**
   * Handles an existing format mark that `format` walks over. If the mark is for one of the attributes being set, it is
   * deleted, and its value is saved in `former`. Returns false if the mark lies beyond the formatted range and must
   * stay.
   */
  private absorbMark(former: Map<string, Value>, attributes: Attributes, left: number): boolean {
    const { key, value } = this.markOf(this.right);
    const wanted = attributes[key];
    if (wanted === undefined) return true;
    if (sameValue(wanted, value)) former.delete(key);
    else {
      if (left <= 0) return false;
      former.set(key, value);
    }
    erase(this.store, this.right);
    return true;
  }

  /** Deletes the next `count` visible units, and the marks that become redundant. */
  delete(count: number): void {
    const { store } = this;
    let left = this.startRange(count);
    const start = this.right;
    const before = new Map(this.attributes);
    while (left > 0 && this.right !== NONE) {
      if (store.visible(this.right) > 0) {
        left -= this.cutTo(left);
        if (store.changes.isRecording) {
          const [span, attributes] = [store.spanOf(this.right), new Map(this.attributes)];
          store.changes.deletedTexts.push({ span, attributes });
        }
        erase(store, this.right);
      }
      this.forward();
    }
    if (start !== NONE) cleanGap(store, start, this.right, before, this.attributes);
  }
}

/**
 * Within `count` characters from `position`, finds the text whose attribute `key` equals `present`, and sets that
 * attribute to `value`. Returns whether there was any such text.
 */
export function replaceAttribute(
  doc: Doc,
  list: Sequence,
  position: number,
  count: number,
  key: string,
  present: Value,
  value: Value,
): boolean {
  const { store } = doc;
  const found: { readonly start: number; length: number }[] = [];
  let item = store.seek(list, position + 1);
  let units = store.length[item]! - store.offset + 1;
  let now: Value = attributesAfter(store, list, item).get(key) ?? null;
  for (let done = 0; done < count;) {
    const length = Math.min(units, count - done);
    if (sameValue(now, present)) {
      const last = found.at(-1);
      if (last !== undefined && last.start + last.length === position + done) last.length += length;
      else found.push({ start: position + done, length });
    }
    done += length;
    if (done === count) break;
    for (item = store.next[item]!; store.visible(item) === 0; item = store.next[item]!) {
      if (!isLiveMark(store, item)) continue;
      const mark = store.content[item] as Mark;
      if (mark.key === key) now = mark.value;
    }
    units = store.length[item]!;
  }
  for (const { start, length } of found) {
    const cursor = new TextCursor(doc, list);
    cursor.advance(start);
    cursor.format(length, Object.fromEntries([[key, value]]));
  }
  return found.length > 0;
}

/** Attributes as a plain record, for deltas; undefined if there are none. */
export function recordOf(attributes: ReadonlyMap<string, Value>): Attributes | undefined {
  if (attributes.size === 0) return undefined;
  const record: Record<string, Value> = {};
  for (const [key, value] of attributes) setOwn(record, key, value);
  return record;
}
