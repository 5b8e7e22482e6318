/** Reads the buckets of a bbolt file that no program has open, such as a snapshot of etcd. */

import { demand, MalformedInput } from "@quorate/kernel";

import { ELEMENT, fnv64, IS_BUCKET, MAGIC, META_BYTES, PAGE, PAGE_HEAD, VERSION } from "./bolt-format.ts";
import type { Row } from "./bolt-writer.ts";

export interface BoltSource {
  /** Size of the file in bytes. */
  readonly size: number;
  /** Reads `length` bytes at `offset`. The range always lies within the file. */
  readonly read: (offset: number, length: number) => Uint8Array;
}

interface Page {
  readonly flags: number;
  readonly count: number;
  readonly view: DataView;
}

interface FlaggedRow extends Row {
  readonly flags: number;
}

const LARGEST_PAGE = 1 << 16;
/** Limit for the depth of a tree. A tree with more levels would have more pages than any disk can hold. */
const MAX_LEVELS = 32;

export class BoltReader {
  private readonly source: BoltSource;
  private readonly pageBytes: number;
  /** The buckets and their content, by name. */
  private readonly buckets: Map<string, Uint8Array> = new Map();
  /**
   * How many more pages may be read. A valid file refers to each page only once, so running out means that a damaged
   * file has led the reader into a loop.
   */
  private left: number;

  /**
   * Reads the meta pages and the root bucket.
   * @throws MalformedInput for a file that bbolt has not written. The other methods throw it too.
   */
  constructor(source: BoltSource) {
    this.source = source;
    demand(source.size >= PAGE_HEAD + META_BYTES + 8, "the file is too short");
    const first = metaAt(source, 0);
    this.pageBytes = first.getUint32(8, true);
    const isPossible = this.pageBytes >= 1024 && this.pageBytes <= LARGEST_PAGE;
    demand(isPossible && source.size % this.pageBytes === 0, "the file's length is not a multiple of the page size");
    this.left = source.size / this.pageBytes;
    demand(this.left >= 2, "the file is too short");
    // bbolt's transactions write the two meta pages alternately, so use the one with the higher transaction id.
    const second = metaAt(source, this.pageBytes);
    const meta = second.getBigUint64(48, true) > first.getBigUint64(48, true) ? second : first;
    for (const { key, value, flags } of this.walk(pageId(meta, 16), MAX_LEVELS)) {
      demand(flags === IS_BUCKET && value.length >= 16, "the root must contain only buckets");
      this.buckets.set(Buffer.from(key).toString(), value.slice());
    }
  }

  /**
   * Yields a bucket's rows in the order of their keys, or nothing if the bucket does not exist. A row is only valid
   * until the next one is read.
   */
  *rows(bucket: string): Generator<Row, void> {
    const header = this.buckets.get(bucket);
    if (header === undefined) return;
    const root = pageId(viewOf(header), 0);
    // A root of 0 marks an inline bucket, whose only page is stored in the bucket's own value.
    const rows = root === 0 ? elements(pageIn(header.subarray(16))) : this.walk(root, MAX_LEVELS);
    for (const row of rows) {
      demand(row.flags === 0, "the bucket must not contain other buckets");
      yield row;
    }
  }

  private *walk(id: number, levels: number): Generator<FlaggedRow, void> {
    demand(levels > 0, "the tree is too deep");
    const page = this.page(id);
    if (page.flags === PAGE.leaf) return yield* elements(page);
    demand(page.flags === PAGE.branch, "the page is neither a branch nor a leaf of a tree");
    for (let i = 0; i < page.count; i++) {
      yield* this.walk(pageId(page.view, PAGE_HEAD + ELEMENT * i + 8), levels - 1);
    }
  }

  private page(id: number): Page {
    const { source, pageBytes } = this;
    const offset = id * pageBytes;
    demand(offset + pageBytes <= source.size, "the page is outside the file");
    const length = (viewOf(source.read(offset, PAGE_HEAD)).getUint32(12, true) + 1) * pageBytes;
    demand(offset + length <= source.size, "the page extends beyond the end of the file");
    this.left -= length / pageBytes;
    demand(this.left >= 0, "a page is referenced twice");
    const bytes = source.read(offset, length);
    demand(pageId(viewOf(bytes), 0) === id, "the page has a different id than its position");
    return pageIn(bytes);
  }
}

function metaAt(source: BoltSource, offset: number): DataView {
  const meta = viewOf(source.read(offset + PAGE_HEAD, META_BYTES + 8));
  demand(meta.getUint32(0, true) === MAGIC, "the file is not a bbolt database");
  demand(meta.getUint32(4, true) === VERSION, "the database has an unsupported format");
  const checksum = fnv64(new Uint8Array(meta.buffer, meta.byteOffset, META_BYTES));
  demand(meta.getBigUint64(META_BYTES, true) === checksum, "one of the first two pages is damaged");
  return meta;
}

function pageIn(bytes: Uint8Array): Page {
  demand(bytes.length >= PAGE_HEAD, "the page is incomplete");
  const view = viewOf(bytes);
  const count = view.getUint16(10, true);
  demand(PAGE_HEAD + ELEMENT * count <= bytes.length, "the elements extend beyond the page");
  return { flags: view.getUint16(8, true), count, view };
}

function* elements({ count, view }: Page): Generator<FlaggedRow, void> {
  for (let at = PAGE_HEAD; at < PAGE_HEAD + ELEMENT * count; at += ELEMENT) {
    const start = at + view.getUint32(at + 4, true);
    const middle = start + view.getUint32(at + 8, true);
    const end = middle + view.getUint32(at + 12, true);
    demand(end <= view.byteLength, "the row extends beyond the page");
    const part = (from: number, to: number): Uint8Array => {
      return new Uint8Array(view.buffer, view.byteOffset + from, to - from);
    };
    yield { flags: view.getUint32(at, true), key: part(start, middle), value: part(middle, end) };
  }
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function pageId(view: DataView, at: number): number {
  const id = view.getBigUint64(at, true);
  if (id > BigInt(Number.MAX_SAFE_INTEGER)) throw new MalformedInput("a page number is impossibly large");
  return Number(id);
}
