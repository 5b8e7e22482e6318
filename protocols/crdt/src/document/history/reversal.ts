/**
 * Reverts one undo step by making new edits.
 *
 * Content that the step deleted is inserted again, with new ids, next to the tombstones of the old items. Content that
 * it inserted is deleted, and text that it formatted gets its former attributes back. Only what is still as the step
 * left it is changed. Values and formatting that other replicas have set since then stay, and so do shared types into
 * which they have written.
 */

import { sameValue, type Value } from "../wire/any.ts";
import { NO_ATTRIBUTES, sameAttributes, type AttributeMap } from "../core/attributes.ts";
import { attributesAfter, type Branch, type Sequence, TEXT, XML_TEXT } from "../core/branch.ts";
import { NONE } from "../core/items.ts";
import { addRange, type Formatting, type Ranges, sortRanges, type Span } from "../core/changes.ts";
import { cleanBeside } from "../core/clean-up.ts";
import { type Content, copyOf, FORMAT, GC, TYPE } from "../core/content.ts";
import { type Doc } from "../core/doc.ts";
import { compose, erase, integrate, listsOf } from "../core/integrate.ts";
import { type Store } from "../core/store.ts";
import { replaceAttribute } from "../types/formatting.ts";
import { holds, restorable, spansOf, type Step } from "./step.ts";

export class Reversal {
  private readonly doc: Doc;
  private readonly store: Store;
  private readonly step: Step;
  private readonly covers: (branch: Branch) => boolean;
  /**
   * The ids of other replicas' content that undo has re-inserted. The copies carry this replica's client id, but still
   * count as written by the others.
   */
  private readonly foreignCopies: Ranges;
  /**
   * Whether this step restores text that arrived late: another replica wrote it into a shared type that undo had
   * already replaced by a copy. The attributes of such text are unknown.
   */
  private readonly isLate: boolean;
  /** The items to be inserted again. */
  private readonly wanted = new Set<number>();
  /** Attributes of deleted text, by item. */
  private readonly attributes = new Map<number, AttributeMap>();
  /**
   * The current ids of the content that the undone step inserted. They differ from the original ids where an earlier
   * undo has replaced the content by copies.
   */
  private readonly inserted: Ranges = new Map();
  /** Items in formatted text next to which marks may have become redundant. */
  private readonly untidy: number[] = [];
  private hasChanged = false;
  /** Deleted types that were inserted again. */
  readonly replacedTypes: Span[] = [];

  constructor(doc: Doc, step: Step, covers: (branch: Branch) => boolean, foreignCopies: Ranges, isLate: boolean) {
    this.doc = doc;
    this.store = doc.store;
    this.step = step;
    this.covers = covers;
    this.foreignCopies = foreignCopies;
    this.isLate = isLate;
  }

  /** Returns whether anything has changed. */
  run(): boolean {
    this.collect();
    /** For each map key's list, the item that was its value before the step, or {@link NONE} if it had none. */
    const keys = new Map<Sequence, number>();
    for (const item of this.wanted) {
      const list = this.store.sequenceOf(item);
      if (this.wanted.has(list.branch.item)) continue;
      const branch = this.present(list.branch);
      if (branch === null) continue;
      if (list.key === null) this.restore(list, item, branch);
      else keys.set(this.keyOf(branch, list), this.wantedOf(list).at(-1)!);
    }
    const inserted = this.insertedItems();
    for (const item of inserted) {
      const list = this.store.sequenceOf(item);
      if (list.key !== null && !keys.has(list)) keys.set(list, NONE);
    }
    for (const [list, former] of keys) this.revertKey(list, former);
    // Remove children before their parents. If other replicas have written into a shared type, the type itself stays,
    // and only this step's content is removed from it.
    for (const item of inserted.toReversed()) this.remove(item);
    for (const formatting of this.step.formattings.toReversed()) this.revertFormatting(formatting);
    this.tidyMarks();
    return this.hasChanged;
  }

  private collect(): void {
    const { store, step } = this;
    // First split items at the ends of all deleted ranges, so that each item has a single set of attributes.
    for (const { span } of step.deletedTexts) store.itemsIn(span);
    for (const span of restorable(step)) {
      for (const rest of store.replacements.remaining(span)) {
        for (const item of store.itemsIn(rest)) {
          if (store.isDeleted(item) && this.covers(store.sequenceOf(item).branch)) {
            this.wanted.add(item);
          }
        }
      }
    }
    for (const { span, attributes } of step.deletedTexts) {
      for (const item of store.itemsIn(span)) this.attributes.set(item, attributes);
    }
    for (const [log, ranges] of step.inserted) {
      for (const span of spansOf(log, ranges)) {
        for (const { client, clock, length } of store.replacements.current(span)) {
          addRange(this.inserted, store.logs[client]!, clock, length);
        }
      }
    }
    for (const ranges of this.inserted.values()) sortRanges(ranges);
  }

  /** The items that the step inserted and that still exist. */
  private insertedItems(): number[] {
    const { store } = this;
    const found: number[] = [];
    for (const [log, ranges] of this.inserted) {
      for (const span of spansOf(log, ranges)) {
        for (const item of store.itemsIn(span)) {
          if (!store.isDeleted(item) && this.covers(store.sequenceOf(item).branch)) found.push(item);
        }
      }
    }
    return found;
  }

  // Lists

  /**
   * Returns `branch`, or the copy that undo has replaced it with. Returns null if it is deleted and has no live copy.
   */
  private present(branch: Branch): Branch | null {
    const { store } = this;
    const { item } = branch;
    if (item === NONE || !store.isDeleted(item)) return branch;
    const [span] = store.replacements.current(store.spanOf(item));
    const now = store.find(span!.client, span!.clock);
    return store.isDeleted(now) ? null : (store.content[now] as Branch);
  }

  private keyOf(branch: Branch, list: Sequence): Sequence {
    return branch === list.branch ? list : this.store.keyed(branch, list.key!);
  }

  /** Inserts a deleted item of a list again, at its old place in `branch`. */
  private restore(list: Sequence, item: number, branch: Branch): void {
    const { store } = this;
    const isText = branch.kind === TEXT || branch.kind === XML_TEXT;
    // Do not restore format marks, because other replicas may rely on the marks that replaced this one. Formatting is
    // reverted by attribute values instead.
    if (isText && store.isMark(item)) return;
    const target = store.children(branch);
    const left = target === list ? store.prev[item]! : this.anchor(item, target);
    const right = left === NONE ? target.first : store.next[left]!;
    if (isText) this.insertText(target, item, left, right);
    else this.insertCopy(target, item, left, right);
  }

  /**
   * Finds the position at which to restore a deleted item, when undo has replaced the item's parent by a copy. `target`
   * is the copy's list. This walks left from the item until it finds one that was copied into `target`, and returns
   * that item's copy.
   */
  private anchor(item: number, target: Sequence): number {
    const { store } = this;
    const { replacements } = store;
    const list = store.sequenceOf(item);
    for (let at = store.prev[item]!; at !== NONE; at = store.prev[at]!) {
      const { client, clock, length } = store.spanOf(at);
      const last = { client, clock: clock + length - 1, length: 1 };
      const next = replacements.next(last);
      // Skip an item that was restored within the old list, instead of being copied into `target` with its parent.
      // Later edits may have moved it, so it does not mark the right position.
      if (next === null || this.listOf(next) === list) continue;
      const now = replacements.current(last)[0]!;
      if (this.listOf(now) === target) return store.endingAt(now.client, now.clock);
    }
    return NONE;
  }

  private listOf({ client, clock }: Span): Sequence | null {
    const item = this.store.find(client, clock);
    return this.store.kind(item) === GC ? null : this.store.sequenceOf(item);
  }

  /**
   * Re-inserts deleted text with the attributes that it had when it was deleted. If those are unknown (see `isLate`),
   * it takes the attributes of the preceding text.
   */
  private insertText(list: Sequence, item: number, left: number, right: number): void {
    const { store } = this;
    const current = attributesAfter(store, list, left);
    const wanted = this.attributes.get(item) ?? (this.isLate ? current : NO_ATTRIBUTES);
    const changes: (readonly [key: string, value: Value, current: Value])[] = [];
    for (const key of new Set([...current.keys(), ...wanted.keys()])) {
      const [now, value] = [current.get(key) ?? null, wanted.get(key) ?? null];
      if (!sameValue(now, value)) changes.push([key, value, now]);
    }
    let at = left;
    for (const [key, value] of changes) at = this.insert(list, FORMAT, { key, value }, 1, at, right);
    at = this.insertCopy(list, item, at, right);
    this.untidy.push(at);
    for (const [key, , value] of changes) at = this.insert(list, FORMAT, { key, value }, 1, at, right);
  }

  /** Inserts a copy of a deleted item. For a shared type, it also copies the nested items that are in `wanted`. */
  private insertCopy(list: Sequence, item: number, left: number, right: number): number {
    const { store } = this;
    const copy = this.copy(list, item, left, right);
    const stack = [item, copy];
    while (stack.length > 0) {
      const [to, from] = [stack.pop()!, stack.pop()!];
      if (store.kind(from) !== TYPE) continue;
      const branch = store.content[to] as Branch;
      for (const part of listsOf(store.content[from] as Branch)) {
        const items = this.wantedOf(part);
        // For a map key, copy only the last item, which is the key's value.
        for (const child of part.key === null ? items : items.slice(-1)) {
          const target = part.key === null ? store.children(branch) : store.keyed(branch, part.key);
          stack.push(child, this.copy(target, child, target.last, NONE));
        }
      }
    }
    return copy;
  }

  private wantedOf(list: Sequence): number[] {
    const { store, wanted } = this;
    const items: number[] = [];
    for (let item = list.first; item !== NONE; item = store.next[item]!) {
      if (wanted.has(item)) items.push(item);
    }
    return items;
  }

  private copy(list: Sequence, item: number, left: number, right: number): number {
    const { doc, store } = this;
    const { log } = doc;
    const kind = store.kind(item);
    const span = store.spanOf(item);
    store.replacements.add(span, log.index, log.next);
    if (kind === TYPE) this.replacedTypes.push(span);
    const source = store.logs[span.client]!;
    if (!source.isOwn || holds(this.foreignCopies, source, span.clock)) {
      addRange(this.foreignCopies, log, log.next, span.length);
    }
    const content = copyOf(kind, store.content[item]!);
    return this.insert(list, kind, content, span.length, left, right);
  }

  private insert(list: Sequence, kind: number, content: Content, length: number, left: number, right: number): number {
    const { doc, store } = this;
    const item = compose(store, doc.log, kind, content, length, left, right);
    integrate(store, list, item, left, right);
    this.hasChanged = true;
    return item;
  }

  /** Deletes an item that the step inserted, unless another replica has written into it. */
  private remove(item: number): void {
    const { store } = this;
    // Skip format marks. They become redundant once their text is gone, and `tidyMarks` deletes them then.
    if (store.isDeleted(item) || store.isMark(item)) return;
    const list = store.sequenceOf(item);
    if (list.key !== null || this.hasForeign(item)) return;
    if (list.marks > 0) {
      const attributes = attributesAfter(store, list, item);
      store.changes.deletedTexts.push({ span: store.spanOf(item), attributes });
      this.untidy.push(item);
    }
    erase(store, item);
    this.hasChanged = true;
  }

  /** Whether `item` is a shared type that still contains something written by another replica. */
  private hasForeign(item: number): boolean {
    const { store } = this;
    if (store.kind(item) !== TYPE) return false;
    const stack = [item];
    while (stack.length > 0) {
      const top = stack.pop()!;
      for (const list of listsOf(store.content[top] as Branch)) {
        for (let child = list.first; child !== NONE; child = store.next[child]!) {
          if (store.isDeleted(child) || store.isMark(child)) continue;
          if (this.isForeign(child)) return true;
          if (store.kind(child) === TYPE) stack.push(child);
        }
      }
    }
    return false;
  }

  private isForeign(item: number): boolean {
    const { store } = this;
    const { client, clock } = store.spanOf(item);
    const log = store.logs[client]!;
    if (!log.isOwn) return true;
    return holds(this.foreignCopies, log, clock) && !holds(this.inserted, log, clock);
  }

  // Keys

  /** Gives a key its former value, unless another replica has changed it since the step. */
  private revertKey(list: Sequence, former: number): void {
    const { store } = this;
    const { last } = list;
    const exists = last !== NONE && !store.isDeleted(last);
    if (exists) {
      const { client, clock } = store.spanOf(last);
      if (!holds(this.inserted, store.logs[client]!, clock) || this.hasForeign(last)) return;
    } else if (former === NONE || !this.isStillAbsent(list, former)) return;
    if (former !== NONE) this.insertCopy(list, former, last, NONE);
    else {
      erase(store, last);
      this.hasChanged = true;
    }
  }

  /** Whether this undo step is what deleted a map key's value. Returns false if another replica deleted it. */
  private isStillAbsent(list: Sequence, former: number): boolean {
    const { store, step } = this;
    const source = store.sequenceOf(former);
    for (let item = store.next[former]!; item !== NONE; item = store.next[item]!) {
      const { client, clock } = store.spanOf(item);
      const log = store.logs[client]!;
      if (!log.isOwn) return false;
      // The undone step set this value but did not delete it. So another replica must have deleted it.
      if (holds(step.inserted, log, clock) && !holds(step.deleted, log, clock)) return false;
    }
    if (source === list) return true;
    for (let item = list.first; item !== NONE; item = store.next[item]!) {
      if (!store.logs[store.client[item]!]!.isOwn) return false;
    }
    return true;
  }

  // Formatting

  /** Restores the former attributes of formatted text, wherever the text still has the values that the step set. */
  private revertFormatting({ attributes, runs }: Formatting): void {
    const { store } = this;
    const places: FormattedRange[] = [];
    for (const { span, former } of runs) {
      for (const now of store.replacements.current(span)) {
        for (const item of store.itemsIn(now)) {
          const units = store.visible(item);
          const list = store.sequenceOf(item);
          if (units > 0 && this.covers(list.branch)) {
            const start = store.positionOf(item);
            places.push({ list, start, end: start + units, former, last: item });
          }
        }
      }
    }
    for (const { list, start, end, former } of this.joined(places)) {
      for (const [key, value] of Object.entries(attributes)) {
        if (!former.has(key)) continue;
        const count = end - start;
        if (replaceAttribute(this.doc, list, start, count, key, value, former.get(key))) {
          this.hasChanged = true;
        }
      }
    }
  }

  /**
   * Merges adjacent formatted ranges. Text that other replicas have since inserted between two ranges has inherited the
   * first range's attributes, so it is included in that range.
   */
  private joined(places: readonly FormattedRange[]): readonly FormattedRange[] {
    const all: FormattedRange[] = [];
    for (const place of places) {
      const before = all.at(-1);
      if (before !== undefined && this.isContinued(before, place)) {
        before.end = place.start;
        if (sameAttributes(before.former, place.former)) {
          before.end = place.end;
          before.last = place.last;
          continue;
        }
      }
      all.push({ ...place });
    }
    return all;
  }

  /** Whether only other replicas' text lies between two ranges. */
  private isContinued({ list, end, last }: FormattedRange, after: FormattedRange): boolean {
    const { store } = this;
    if (list !== after.list || end > after.start) return false;
    for (let item = store.next[last]!; item !== NONE && item !== after.last; item = store.next[item]!) {
      if (store.visible(item) > 0 && store.logs[store.client[item]!]!.isOwn) return false;
    }
    return true;
  }

  private tidyMarks(): void {
    const { store } = this;
    for (const item of this.untidy) {
      const list = store.sequenceOf(item);
      if (list.marks === 0) continue;
      cleanBeside(store, list, store.prev[item]!);
      cleanBeside(store, list, item);
    }
  }
}

/** A part of a text that the step has formatted, with its former attributes. */
interface FormattedRange {
  readonly list: Sequence;
  readonly start: number;
  end: number;
  readonly former: AttributeMap;
  /** The last item in the range. */
  last: number;
}
