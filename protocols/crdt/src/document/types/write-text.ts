/**
 * The part of `write-json.ts` that edits formatted text and the children of XML nodes. Both are lists of characters and
 * embeds (values or child nodes), with formatting marks in between.
 */

import type { Branch } from "../core/branch.ts";
import { FORMAT, STRING } from "../core/content.ts";
import type { Mark } from "../core/items.ts";
import type { Store } from "../core/store.ts";
import type { Value } from "../wire/any.ts";
import type { Input } from "./draft.ts";
import { type JsonObject, markOf } from "./export.ts";
import { canonical, commonEnds, isObject, type Piece, wordsOf } from "./json-pieces.ts";
import { live } from "./json.ts";
import type { SharedText } from "./text.ts";

type Formats = Readonly<Record<string, Value>>;

/**
 * The marks that one character or embed should get. `undefined` keeps its current formatting, and is used when the new
 * content is a plain string.
 */
export type Marks = readonly JsonObject[] | undefined;

/** A word or an embed in the existing document. */
export interface OldPiece extends Piece {
  readonly word?: string;
  /** For an embed, the item that holds it. */
  readonly item?: number;
}

/**
 * Splits a list into pieces, and returns them with the formatting of each unit.
 * @param describe - Describes one unit of an item that is not text.
 */
export function piecesOf(
  store: Store,
  branch: Branch,
  describe: (item: number, offset: number) => Piece,
): { readonly pieces: readonly OldPiece[]; readonly formats: readonly Formats[] } {
  const parts: (readonly OldPiece[])[] = [];
  const formats: Formats[] = [];
  const current = new Map<string, Value>();
  let record: Formats = {};
  let text = "";
  for (const item of live(store, branch)) {
    const kind = store.kind(item);
    if (kind === FORMAT) {
      const { key, value } = store.content[item] as Mark;
      if (value === null) current.delete(key);
      else current.set(key, value);
      record = Object.fromEntries(current);
    } else if (kind === STRING) text += store.content[item] as string;
    for (let offset = 0; offset < store.visible(item); offset++) {
      formats.push(record);
      if (kind === STRING) continue;
      parts.push(wordsOf(text), [{ item, ...describe(item, offset) }]);
      text = "";
    }
  }
  return { pieces: [...parts, wordsOf(text)].flat(), formats };
}

/** Edits one list from left to right. Adjacent steps of the same kind become one edit. */
export class TextEditor {
  private readonly view: SharedText;
  /** The formatting of each old unit, and the marks of each new one. */
  private readonly formats: readonly Formats[];
  private readonly marks: readonly Marks[];
  /** Whether all formats are objects, as in ProseMirror. Other editors also have formats such as `bold: true`. */
  private readonly hasOnlyObjects: boolean;
  /** How many old units have been kept or deleted. */
  private passed = 0;
  /** How many new units are in place. This is also the position of the next edit. */
  private at = 0;
  /** The edits that are buffered until `flush`: the number of units to keep, and the text to insert. */
  private kept = 0;
  private inserted = "";

  constructor(view: SharedText, formats: readonly Formats[], marks: readonly Marks[], hasOnlyObjects: boolean) {
    this.view = view;
    this.formats = formats;
    this.marks = marks;
    this.hasOnlyObjects = hasOnlyObjects;
  }

  keep(units: number): void {
    if (units === 0) return;
    if (this.inserted !== "") this.flush();
    this.kept += units;
  }

  delete(units: number): void {
    if (units === 0) return;
    this.flush();
    this.view.delete(this.at, units);
    this.passed += units;
  }

  /** Turns one word into another, and keeps the letters that they share at their start and their end. */
  replace(old: string, wanted: string): void {
    if (old === wanted) return this.keep(old.length);
    // Compare code points, so that no edit splits a surrogate pair.
    const [from, to] = [Array.from(old), Array.from(wanted)];
    const [start, end] = commonEnds(from, to);
    const [head, tail] = [from.slice(0, start).join(""), from.slice(from.length - end).join("")];
    this.keep(head.length);
    if (start + end < to.length) {
      if (this.kept > 0) this.flush();
      this.inserted += to.slice(start, to.length - end).join("");
    }
    this.delete(old.length - head.length - tail.length);
    this.keep(tail.length);
  }

  embed(input: Input): void {
    this.flush();
    this.view.embed(this.at, input, this.changeOf({}, this.marks[this.at] ?? []));
    this.at++;
  }

  /** Applies the buffered edits, with one operation for each stretch that has the same formatting. */
  flush(): void {
    const { view, formats, marks } = this;
    while (this.kept > 0 || this.inserted !== "") {
      const { at, passed, kept, inserted } = this;
      const [old, wanted] = [formats[passed], marks[at]];
      const isSame = (offset: number): boolean =>
        marks[at + offset] === wanted && (kept === 0 || formats[passed + offset] === old);
      let units = 1;
      while (units < kept + inserted.length && isSame(units)) units++;
      if (kept > 0) {
        const change = wanted === undefined ? {} : this.changeOf(old!, wanted);
        if (Object.keys(change).length > 0) view.format(at, units, change);
        this.kept -= units;
        this.passed += units;
      } else {
        view.insert(at, inserted.slice(0, units), wanted && this.changeOf({}, wanted));
        this.inserted = inserted.slice(units);
      }
      this.at += units;
    }
  }

  /** Returns the attributes that turn one formatting into another. A null value removes a format. */
  private changeOf(old: Formats, wanted: readonly JsonObject[]): Formats {
    const missing = new Map(wanted.map((mark) => [canonical(withoutEmptyAttrs(mark)), mark]));
    const change = new Map<string, Value>();
    const taken = new Set<string>();
    for (const [key, value] of Object.entries(old)) {
      if (missing.delete(canonical(markOf(key, value)))) taken.add(key);
      else change.set(key, null);
    }
    for (const { type, attrs = {} } of missing.values()) {
      // Marks of one type may overlap, as comments do. y-prosemirror tells them apart by eight characters after "--".
      let key = type as string;
      for (let n = 0; taken.has(key); n++) key = `${type as string}--${`${n}`.padStart(8, "0")}`;
      taken.add(key);
      const { value, ...others } = attrs as JsonObject;
      const isBare = typeof value !== "object" && Object.keys(others).length === 0;
      change.set(key, isBare && !this.hasOnlyObjects ? (value ?? attrs) : attrs);
    }
    return Object.fromEntries(change);
  }
}

function withoutEmptyAttrs({ type, attrs }: JsonObject): JsonObject {
  return { type: type!, ...(isObject(attrs) && Object.keys(attrs).length > 0 && { attrs }) };
}
