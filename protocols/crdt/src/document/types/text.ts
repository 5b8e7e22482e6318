/** Text with formatting and embeds. */

import { jsonValue, setOwn, type Value } from "../wire/any.ts";
import { type Sequence, TEXT } from "../core/branch.ts";
import { NONE, DELETED, KIND, type Mark } from "../core/items.ts";
import { EMBED, FORMAT, STRING } from "../core/content.ts";
import { DocumentError } from "../core/errors.ts";
import { type Delta, type DeltaItem, type DeltaStep, outputOf } from "../core/events.ts";
import { type Attributes, recordOf, TextCursor } from "./formatting.ts";
import { compose, integrate } from "../core/integrate.ts";
import { getKey, keysOf, removeKey, setKey } from "./keys.ts";
import {
  checkIndex,
  checkRange,
  continueText,
  deleteRange,
  sequenceOf,
  typedTo,
  appendTyped,
  typeText,
} from "../core/typing.ts";
import { Draft, type Input, placeOne } from "./draft.ts";
import { attached, change, type Output, SharedType } from "./view.ts";

/**
 * A collaborative text. Positions and lengths count UTF-16 code units, as JavaScript strings do, and an embed counts as
 * one. No edit splits a surrogate pair: a position inside a pair moves to after it, and a range grows to cover both
 * halves.
 * @example
 * const doc = new Doc({ client: 1 });
 * const text = doc.root("body", SharedText);
 * text.insert(0, "Hello");
 * text.format(0, 5, { bold: true });
 */
export class SharedText extends SharedType {
  static readonly kind: number = TEXT;

  /** A new text to be inserted into an array, a map or another text. */
  static draft(content: string | Delta = ""): Draft {
    return textDraft(TEXT, content);
  }

  get length(): number {
    const { peeked } = this;
    if (peeked !== undefined) return peeked.length;
    // The length is not available without decoding the saved document. Reading `store` triggers that decoding.
    void this.doc.store;
    return this.branch.children?.length ?? 0;
  }

  private get peeked(): string | undefined {
    return this.branch.isRoot ? this.doc.peek(this.branch.name) : undefined;
  }

  /** The characters, without formatting and embeds. */
  override toString(): string {
    const peeked = this.peeked;
    if (peeked !== undefined) return peeked;
    const { store } = this.doc;
    const parts: string[] = [];
    for (let item = this.branch.children?.first ?? NONE; item !== NONE; item = store.next[item]!) {
      if ((store.flags[item]! & (KIND | DELETED)) === STRING) parts.push(store.content[item] as string);
    }
    return parts.join("");
  }

  toJSON(): string {
    return this.toString();
  }

  /**
   * Inserts text at `index`. Without `attributes`, it takes the formatting of the text before it. With `attributes`, it
   * gets exactly those. Unpaired surrogates become U+FFFD.
   * @throws DocumentError `out-of-range`, `detached`.
   */
  insert(index: number, text: string, attributes?: Attributes): void {
    const { doc } = this;
    if (attributes === undefined && appendTyped(doc, this.branch, index, text.toWellFormed())) return;
    const list = this.open();
    try {
      checkIndex(index, list.length);
      if (text === "") return;
      const whole = text.toWellFormed();
      if (attributes === undefined && continueText(doc, list, index, whole)) return;
      if (list.marks === 0 && isBare(attributes)) typeText(doc, list, index, whole);
      else {
        const checked = checkedAttributes(attributes);
        const cursor = this.cursorAt(index);
        const wanted = checked ?? recordOf(cursor.attributes) ?? {};
        typedTo(doc, cursor.insert(whole, wanted), cursor.position);
      }
    } finally {
      doc.end();
    }
  }

  /**
   * Begins a transaction, which the caller must end with `doc.end()`. The usual helper, `change`, takes a closure, and
   * creating one for each key press is too slow.
   */
  private open(): Sequence {
    attached(this);
    this.doc.begin(null);
    return sequenceOf(this.doc, this.branch);
  }

  /**
   * Inserts a value or a shared type as one unit.
   *
   * @throws DocumentError `out-of-range`, `detached`, `unsupported-value`.
   */
  embed(index: number, input: Input, attributes: Attributes = {}): void {
    const checked = checkedEmbed(input);
    const wanted = checkedAttributes(attributes) ?? {};
    change(this, () => {
      checkIndex(index, this.length);
      this.insertEmbed(this.cursorAt(index), checked, wanted);
    });
  }

  private insertEmbed(cursor: TextCursor, input: Draft | Value, attributes: Attributes): void {
    const { doc, branch } = this;
    cursor.insert((left, right) => {
      const list = sequenceOf(doc, branch);
      if (input instanceof Draft) return placeOne(doc, list, input, left, right);
      const item = compose(doc.store, doc.log, EMBED, { embed: input }, 1, left, right);
      integrate(doc.store, list, item, left, right);
      return item;
    }, attributes);
  }

  /**
   * Deletes `count` units from `index` on.
   * @throws DocumentError `out-of-range`, `detached`.
   */
  delete(index: number, count: number): void {
    const { doc } = this;
    const list = this.open();
    try {
      checkRange(index, count, list.length);
      if (count === 0) return;
      if (list.marks === 0) deleteRange(doc, list, index, count);
      else this.cursorAt(index).delete(count);
    } finally {
      doc.end();
    }
  }

  /**
   * Sets formatting attributes on a range. A null value removes the attribute.
   * @throws DocumentError `out-of-range`, `detached`, `unsupported-value`.
   */
  format(index: number, count: number, attributes: Attributes): void {
    const checked = checkedAttributes(attributes) ?? {};
    change(this, () => {
      checkRange(index, count, this.length);
      if (count === 0) return;
      this.cursorAt(index).format(count, checked);
    });
  }

  /**
   * Applies a delta in Quill's format.
   *
   * @throws DocumentError `out-of-range` if it extends beyond the end, `detached`, `unsupported-value`.
   */
  applyDelta(delta: Delta): void {
    change(this, () => {
      checkDelta(delta, this.length);
      const cursor = this.cursorAt(0);
      for (const step of delta) this.applyStep(cursor, step);
    });
  }

  private applyStep(cursor: TextCursor, step: DeltaStep): void {
    if ("retain" in step) {
      if (step.attributes === undefined) cursor.advance(step.retain);
      else cursor.format(step.retain, checkedAttributes(step.attributes) ?? {});
    } else if ("delete" in step) cursor.delete(step.delete);
    else {
      const attributes = checkedAttributes(step.attributes) ?? {};
      const { insert } = step;
      if (typeof insert !== "string") this.insertEmbed(cursor, checkedEmbed(insert), attributes);
      else if (insert !== "") cursor.insert(insert.toWellFormed(), attributes);
    }
  }

  /** The whole text as a delta of insertions. */
  toDelta(): Delta {
    const { doc } = this;
    const { store } = doc;
    const steps: DeltaStep[] = [];
    const attributes = new Map<string, Value>();
    let text = "";
    const push = (insert: string | DeltaItem): void => {
      const record = recordOf(attributes);
      steps.push(record === undefined ? { insert } : { insert, attributes: record });
    };
    const flush = (): void => {
      if (text !== "") push(text);
      text = "";
    };
    const first = sequenceOf(doc, this.branch).first;
    for (let item = first; item !== NONE; item = store.next[item]!) {
      if (store.isDeleted(item)) continue;
      const kind = store.kind(item);
      if (kind === STRING) text += store.content[item] as string;
      else if (kind === FORMAT) {
        flush();
        const { key, value } = store.content[item] as Mark;
        if (value === null) attributes.delete(key);
        else attributes.set(key, value);
      } else {
        flush();
        for (let i = 0; i < store.length[item]!; i++) push(outputOf(doc, item, i));
      }
    }
    flush();
    return steps;
  }

  private cursorAt(index: number): TextCursor {
    const cursor = new TextCursor(this.doc, sequenceOf(this.doc, this.branch));
    cursor.advance(index);
    return cursor;
  }

  /** Sets an attribute of the text as a whole. */
  setAttribute(key: string, value: Input): void {
    setKey(this, key, value);
  }

  removeAttribute(key: string): void {
    removeKey(this, key);
  }

  attribute(key: string): Output {
    return getKey(this, key);
  }

  attributes(): Readonly<Record<string, Output>> {
    return keysOf(this);
  }
}

/**
 * Returns a draft of a text or an XML text. It checks and copies the content now, because by the time that a draft is
 * filled, it has already replaced the old value.
 */
export function textDraft(kind: number, content: string | Delta): Draft {
  if (typeof content === "string")
    return new Draft(kind, "", (doc, branch) => new SharedText(doc, branch).insert(0, content));
  checkDelta(content, 0);
  const inserts = content
    .filter((step) => "insert" in step)
    .map(({ insert, attributes }) => ({
      insert: checkedEmbed(insert) as typeof insert,
      attributes: checkedAttributes(attributes) ?? {},
    }));
  return new Draft(kind, "", (doc, branch) => new SharedText(doc, branch).applyDelta(inserts));
}

function isBare(attributes: Attributes | undefined): boolean {
  if (attributes === undefined) return true;
  for (const value of Object.values(attributes)) if (value !== null) return false;
  return true;
}

function checkedAttributes(attributes: Attributes | undefined): Attributes | undefined {
  if (attributes === undefined) return undefined;
  const checked: Record<string, Value> = {};
  for (const [key, value] of Object.entries(attributes)) {
    if (value !== undefined) setOwn(checked, key, jsonValue(value));
  }
  return checked;
}

function checkedEmbed(insert: unknown): Draft | Value {
  return insert instanceof Draft ? insert : jsonValue(insert);
}

/** Validates a delta before any of it is applied. */
function checkDelta(delta: Delta, length: number): void {
  let left = length;
  for (const step of delta) {
    if ("insert" in step) {
      if (typeof step.insert !== "string") checkedEmbed(step.insert);
      checkedAttributes(step.attributes);
      continue;
    }
    if ("retain" in step) checkedAttributes(step.attributes);
    const count = "retain" in step ? step.retain : step.delete;
    if (!Number.isInteger(count) || count < 0 || count > left) {
      throw new DocumentError("out-of-range", `the delta extends beyond the end by ${count - left}`);
    }
    left -= count;
  }
}
