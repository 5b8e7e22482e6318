/**
 * Stores the tree's nodes as rows of a table. Their numeric fields are in two typed arrays, so a node needs no object
 * of its own. A million nodes take 92 MB plus paths and data, and cost the garbage collector nothing.
 *
 * A node is identified by its row, which is reused after the node is deleted. A node's children form a linked list of
 * rows.
 *
 * The table's checksum is a sum with one term for each field of each node, so a change only replaces one term. It does
 * not depend on row numbers or links, because those differ between replicas.
 */

import { type Data, dataChecksum } from "./node-data.ts";
import type { SessionId } from "./session-id.ts";
import { crcOf } from "./short-crc.ts";

/** A node's `Stat`, as clients receive it. Times are milliseconds since 1970. */
export interface Stat {
  readonly czxid: number;
  readonly mzxid: number;
  readonly ctime: number;
  readonly mtime: number;
  readonly version: number;
  readonly cversion: number;
  readonly aversion: number;
  readonly ephemeralOwner: SessionId;
  readonly dataLength: number;
  readonly numChildren: number;
  readonly pzxid: number;
}

/** Columns with numbers beyond 32 bits. */
export const Long = { czxid: 0, mzxid: 1, pzxid: 2, ctime: 3, mtime: 4 } as const;
const LONGS = 5;
/**
 * Columns with 32-bit numbers. `created` counts all children that a node has ever had, and `below` counts its current
 * descendants.
 */
export const Int = {
  version: 0,
  aversion: 1,
  created: 2,
  dataChecksum: 3,
  /** Checksum of the node's access control list and lifetime. */
  accessChecksum: 4,
  pathChecksum: 5,
  children: 6,
  acl: 7,
  parent: 8,
  first: 9,
  next: 10,
  previous: 11,
  below: 12,
} as const;
const INTS = 13;
/** The first five `Int` columns are equal on all replicas, and only those are part of the checksum. */
const SUMMED_INTS = 5;

/** Stands for "no row", as at the end of a list of children. */
export const NONE = -1;

/** A node without its links, as snapshots and rollbacks need it. */
export interface NodeRecord {
  readonly path: string;
  readonly data: Data;
  readonly longs: readonly number[];
  /** The node's `version`, `aversion` and `created`, in this order. */
  readonly ints: readonly number[];
}

const FIRST_ROWS = 1024;

export class NodeTable {
  /** Number of rows that were ever in use. */
  size = 0;
  /** Checksum over all nodes' paths, data, access control lists and stats, as a signed 32-bit number. */
  checksum = 0;
  private longs: Float64Array = new Float64Array(FIRST_ROWS * LONGS);
  private ints: Int32Array = new Int32Array(FIRST_ROWS * INTS);
  private readonly paths: (string | undefined)[] = [];
  private readonly data: Data[] = [];
  private readonly free: number[] = [];

  long(row: number, column: number): number {
    return this.longs[row * LONGS + column]!;
  }

  setLong(row: number, column: number, value: number): void {
    this.checksum -= this.longTerm(row, column);
    this.longs[row * LONGS + column] = value;
    this.checksum = (this.checksum + this.longTerm(row, column)) | 0;
  }

  int(row: number, column: number): number {
    return this.ints[row * INTS + column]!;
  }

  setInt(row: number, column: number, value: number): void {
    const isSummed = column < SUMMED_INTS;
    if (isSummed) this.checksum -= this.intTerm(row, column);
    this.ints[row * INTS + column] = value;
    if (isSummed) this.checksum = (this.checksum + this.intTerm(row, column)) | 0;
  }

  /** The path of a node; undefined for a free row. */
  pathAt(row: number): string | undefined {
    return this.paths[row];
  }

  dataAt(row: number): Data {
    return this.data[row];
  }

  setData(row: number, data: Data): void {
    this.data[row] = data;
    this.setInt(row, Int.dataChecksum, dataChecksum(data));
  }

  /** The row that the next {@link add} will use. */
  get nextRow(): number {
    return this.free.at(-1) ?? this.size;
  }

  /** Adds a node without parent and children. Returns its row. */
  add({ path, longs, ints }: Omit<NodeRecord, "data">, data: Data): number {
    const row = this.free.pop() ?? this.size++;
    if (row * LONGS >= this.longs.length) this.grow();
    this.paths[row] = path;
    this.data[row] = data;
    // These loops are faster than `set` and `fill`, which call into the runtime.
    for (let column = 0; column < LONGS; column++) this.longs[row * LONGS + column] = longs[column] ?? 0;
    const at = row * INTS;
    for (let column = 0; column < INTS; column++) {
      this.ints[at + column] = column < ints.length ? ints[column]! : 0;
    }
    this.ints[at + Int.pathChecksum] = crcOf(path, "utf8");
    this.ints[at + Int.dataChecksum] = dataChecksum(data);
    this.ints[at + Int.parent] = NONE;
    this.ints[at + Int.first] = NONE;
    this.checksum = (this.checksum + this.termsOf(row)) | 0;
    return row;
  }

  remove(row: number): void {
    this.checksum = (this.checksum - this.termsOf(row)) | 0;
    this.paths[row] = undefined;
    this.data[row] = undefined;
    this.free.push(row);
  }

  record(row: number): NodeRecord {
    const { longs } = this;
    const at = row * LONGS;
    return {
      path: this.paths[row]!,
      data: this.data[row],
      longs: [longs[at]!, longs[at + 1]!, longs[at + 2]!, longs[at + 3]!, longs[at + 4]!],
      ints: [this.int(row, Int.version), this.int(row, Int.aversion), this.int(row, Int.created)],
    };
  }

  /** Inserts `child` before its siblings. */
  link(parent: number, child: number): void {
    const first = this.int(parent, Int.first);
    this.setInt(child, Int.parent, parent);
    this.setInt(child, Int.next, first);
    this.setInt(child, Int.previous, NONE);
    if (first !== NONE) this.setInt(first, Int.previous, child);
    this.setInt(parent, Int.first, child);
    this.setInt(parent, Int.children, this.int(parent, Int.children) + 1);
    this.count(parent, 1 + this.int(child, Int.below));
  }

  unlink(child: number): void {
    const parent = this.int(child, Int.parent);
    if (parent === NONE) return;
    const next = this.int(child, Int.next);
    const previous = this.int(child, Int.previous);
    if (next !== NONE) this.setInt(next, Int.previous, previous);
    if (previous === NONE) this.setInt(parent, Int.first, next);
    else this.setInt(previous, Int.next, next);
    this.setInt(parent, Int.children, this.int(parent, Int.children) - 1);
    this.count(parent, -1 - this.int(child, Int.below));
  }

  /** Adds `more` to the count of descendants of a node, and of each of its ancestors. */
  private count(row: number, more: number): void {
    for (let at = row; at !== NONE; at = this.int(at, Int.parent)) {
      this.setInt(at, Int.below, this.int(at, Int.below) + more);
    }
  }

  private termsOf(row: number): number {
    let sum = 0;
    for (let column = 0; column < LONGS; column++) sum += this.longTerm(row, column);
    for (let column = 0; column < SUMMED_INTS; column++) sum += this.intTerm(row, column);
    return sum;
  }

  private longTerm(row: number, column: number): number {
    const value = this.long(row, column);
    return mix(mix(this.int(row, Int.pathChecksum) + ~column, value / 2 ** 32), value);
  }

  private intTerm(row: number, column: number): number {
    return mix(mix(this.int(row, Int.pathChecksum), column), this.int(row, column));
  }

  private grow(): void {
    const longs = new Float64Array(this.longs.length * 2);
    longs.set(this.longs);
    this.longs = longs;
    const ints = new Int32Array(this.ints.length * 2);
    ints.set(this.ints);
    this.ints = ints;
  }
}

/**
 * A hash of the lowest 32 bits of two numbers. Unlike a CRC it is not linear, so changes of two fields do not cancel.
 */
function mix(hash: number, value: number): number {
  const product = Math.imul(Math.imul(hash, 0x85ebca6b) ^ value, 0x9e3779b1);
  return Math.imul(product ^ (product >>> 15), 0xc2b2ae35) ^ (product >>> 13);
}
