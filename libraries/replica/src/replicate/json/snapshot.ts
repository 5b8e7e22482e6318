/**
 * The snapshot of a stored value. It is written and read in small pieces, so that a large state never blocks the event
 * loop.
 *
 * A snapshot has one JSON row on each line. A large container is opened by one row, filled by further ones, and closed:
 *
 *     ["object"]                        the value itself
 *     ["items", [["count", 1, 7]]]      some of its entries, each with its key, its order and its value
 *     ["array", "jobs", 0]              its entry `jobs`, which is too large for one row
 *     ["items", [{ "id": 1 }, …]]
 *     ["end"]
 *     ["end"]
 *
 * Both classes are plain data without generators, because the model checker copies them (kernel K2).
 */

import type { SnapshotSink, SnapshotSource } from "@quorate/consensus";
import { demand, MalformedInput } from "@quorate/kernel";

import { type Sequence, slice, splice } from "./sequence.ts";
import {
  arrayOf,
  asLarge,
  type Container,
  type Entry,
  isArray,
  isContainer,
  itemsOf,
  LargeArray,
  LargeObject,
  objectOf,
} from "./stored.ts";

/** A row that opens an array or object. It has a key and an order if that container is a property of an object. */
type Opening = readonly [type: "array" | "object", key?: string, order?: number];
type Row = Opening | readonly [type: "items", items: readonly unknown[]] | readonly [type: "end"];

/** The usual size of a row, and the largest size of a piece. */
const PIECE_BYTES = 64 << 10;
/** The maximum number of items in a row. */
const ROW_ITEMS = 512;
/** Upper bound on the bytes that a number, or the punctuation around any other value, adds to a row. */
const VALUE_BYTES = 24;

export class JsonSource implements SnapshotSource {
  /** The containers that are open, outermost first, each with the index of its next item or entry. */
  private open: { readonly isArray: boolean; readonly items: Sequence<unknown>; next: number }[] = [];
  /** The bytes that are encoded but not returned yet. */
  private rest: Uint8Array;

  constructor(value: Container) {
    this.rest = new TextEncoder().encode(lineOf(this.enter(value, [])));
  }

  next(): Uint8Array | undefined {
    if (this.rest.length === 0) {
      let text = "";
      while (this.open.length > 0 && text.length < PIECE_BYTES / 2) text += lineOf(this.nextRow());
      this.rest = new TextEncoder().encode(text);
    }
    const piece = this.rest.subarray(0, PIECE_BYTES);
    this.rest = this.rest.subarray(PIECE_BYTES);
    return piece.length === 0 ? undefined : piece;
  }

  close(): void {
    this.open = [];
    this.rest = new Uint8Array(0);
  }

  private nextRow(): Row {
    const current = this.open.at(-1)!;
    const items: unknown[] = [];
    let bytes = 0;
    for (const item of slice(current.items, current.next, current.next + ROW_ITEMS)) {
      // The items of an object are its entries.
      const [key, order, value] = current.isArray ? ["", 0, item] : (item as Entry);
      bytes += key.length + sizeOf(value, PIECE_BYTES);
      if (bytes > PIECE_BYTES && items.length > 0) break;
      current.next++;
      if (bytes > PIECE_BYTES && isContainer(value)) return this.enter(value, current.isArray ? [] : [key, order]);
      items.push(item);
    }
    if (items.length > 0) return ["items", items];
    this.open.pop();
    return ["end"];
  }

  private enter(value: Container, entry: readonly [key?: string, order?: number]): Opening {
    const items = isArray(value) ? itemsOf(value) : asLarge(value).entries;
    this.open.push({ isArray: isArray(value), items, next: 0 });
    return [isArray(value) ? "array" : "object", ...entry];
  }
}

export class JsonSink implements SnapshotSink {
  /** The stored value, once its last row was written. */
  value: Container | undefined;
  /** The containers that are open, outermost first. */
  private readonly open: { readonly row: Opening; items: Sequence<unknown>; nextOrder: number }[] = [];
  /** The beginning of a line whose end is in a later piece. */
  private line: Uint8Array[] = [];

  write(piece: Uint8Array): void {
    let start = 0;
    for (let end = piece.indexOf(10); end >= 0; end = piece.indexOf(10, start)) {
      this.add(parseRow([...this.line, piece.subarray(start, end)]));
      this.line = [];
      start = end + 1;
    }
    // Copy the incomplete line, because the caller may reuse its buffer.
    if (start < piece.length) this.line.push(new Uint8Array(piece.subarray(start)));
  }

  finish(): void {
    demand(this.value !== undefined && this.line.length === 0, "the snapshot is incomplete");
  }

  private add(row: Row): void {
    if (row[0] === "items") return this.append(row[1]);
    if (row[0] !== "end") return void this.open.push({ row, items: [], nextOrder: 0 });
    const closed = this.open.pop();
    demand(closed !== undefined, "the snapshot closes a container that it has not opened");
    const [type, key, order] = closed.row;
    // The items of an object are its entries.
    const value =
      type === "array" ? arrayOf(closed.items) : objectOf(closed.items as Sequence<Entry>, closed.nextOrder);
    if (this.open.length === 0) this.value = value;
    else this.append([key === undefined ? value : [key, order, value]]);
  }

  private append(items: readonly unknown[]): void {
    const current = this.open.at(-1);
    demand(current !== undefined, "the snapshot has items outside a container");
    current.items = splice(current.items, current.items.length, 0, items);
    if (current.row[0] === "array") return;
    for (const entry of items) current.nextOrder = Math.max(current.nextOrder, (entry as Entry)[1] + 1);
  }
}

/**
 * Estimates a value's size as JSON, and stops counting above `limit`. A large array or object is stored as a B-tree,
 * which `JSON.stringify` cannot handle. It therefore counts as infinite, so that it is never inlined in a row of the
 * snapshot.
 */
function sizeOf(value: unknown, limit: number): number {
  if (!isContainer(value)) return VALUE_BYTES + (typeof value === "string" ? value.length : 0);
  if (value instanceof LargeArray || value instanceof LargeObject) return Infinity;
  if (limit < 0) return Infinity;
  let bytes = VALUE_BYTES;
  if (isArray(value)) for (const item of value) bytes += sizeOf(item, limit - bytes);
  else for (const key of Object.keys(value)) bytes += key.length + sizeOf(value[key], limit - bytes);
  return bytes;
}

function lineOf(row: Row): string {
  return `${JSON.stringify(row)}\n`;
}

function parseRow(parts: readonly Uint8Array[]): Row {
  // A character may be divided between two parts, so they are joined before they are decoded.
  const bytes = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let offset = 0;
  for (const part of parts) {
    bytes.set(part, offset);
    offset += part.length;
  }
  let row: unknown;
  try {
    row = JSON.parse(new TextDecoder().decode(bytes));
  } catch {
    throw new MalformedInput("a snapshot that is not JSON");
  }
  const isRow =
    Array.isArray(row) && (row[0] === "items" ? Array.isArray(row[1]) : /^(array|object|end)$/.test(String(row[0])));
  demand(isRow, "the snapshot contains something other than rows");
  // We do not validate the row's contents, because checksums have protected them.
  return row as Row;
}
