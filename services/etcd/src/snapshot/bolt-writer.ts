/**
 * Writes a bbolt file from sorted rows, page by page, so that a file of any size needs little memory. The first pages
 * refer to the last ones, so the rows are read twice: a planning pass finds out where each page begins, and a second
 * pass writes them.
 */

import { isPause, type Pause } from "../state/walk.ts";
import { type Binary, binaryOf, bytesOf } from "../wire/binary.ts";
import { ELEMENT, fnv64, IS_BUCKET, MAGIC, META_BYTES, PAGE, PAGE_BYTES, PAGE_HEAD, VERSION } from "./bolt-format.ts";

export interface Row {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export interface BucketRows {
  readonly name: string;
  /**
   * Returns the rows in the order of their keys, and must return the same rows in each call. In the planning pass, only
   * the lengths of the values matter.
   */
  readonly rows: (isPlan: boolean) => Iterable<Row | Pause>;
}

/** The size and first key of a page, before it has an id in the file. */
interface PlannedPage {
  readonly firstKey: Binary;
  /** Number of elements on the page. */
  count: number;
  bytes: number;
}

/** The pages of a tree: the leaves, then each level of branches. The last level has one page, the root. */
interface PlannedTree {
  readonly bucket: BucketRows;
  readonly levels: readonly (readonly PlannedPage[])[];
  /** Id of the first page. */
  readonly start: number;
}

/** Number of pages at the start of every file: two meta pages, an empty list of free pages, and the root bucket. */
const FIXED_PAGES = 4;
const FREELIST_PAGE = 2;
const ROOT_PAGE = 3;
const TX_ID = 2n;

export class BoltWriter {
  private readonly buckets: readonly BucketRows[];
  private readonly trees: PlannedTree[] = [];
  private pages = FIXED_PAGES;

  /** @param buckets - The buckets to write, sorted by name. */
  constructor(buckets: readonly BucketRows[]) {
    this.buckets = buckets;
  }

  /** Size of the file in bytes, after {@link plan}. */
  get size(): number {
    return this.pages * PAGE_BYTES;
  }

  /** The planning pass: reads all rows and assigns them to pages. It yields regularly so that other work can run. */
  *plan(): Generator<Pause, void> {
    for (const bucket of this.buckets) {
      const leaves: PlannedPage[] = [];
      for (const row of bucket.rows(true)) {
        if (isPause(row)) yield row;
        else add(leaves, binaryOf(row.key), ELEMENT + row.key.length + row.value.length);
      }
      const levels = [leaves];
      while (levels.at(-1)!.length > 1) {
        const parents: PlannedPage[] = [];
        for (const { firstKey } of levels.at(-1)!) add(parents, firstKey, ELEMENT + firstKey.length);
        levels.push(parents);
      }
      this.trees.push({ bucket, levels, start: this.pages });
      for (const page of levels.flat()) this.pages += pagesOf(page);
    }
  }

  /** The content of the file after {@link plan}, in parts. */
  *write(): Generator<Uint8Array | Pause, void> {
    yield this.meta(0);
    yield this.meta(1);
    yield new PageBuilder(FREELIST_PAGE, PAGE.freelist, 0, PAGE_BYTES).bytes;
    yield this.root();
    for (const tree of this.trees) {
      yield* writeLeaves(tree);
      yield* writeBranches(tree);
    }
  }

  private meta(id: number): Uint8Array {
    const { bytes, view } = new PageBuilder(id, PAGE.meta, 0, PAGE_BYTES);
    const at = PAGE_HEAD;
    view.setUint32(at, MAGIC, true);
    view.setUint32(at + 4, VERSION, true);
    view.setUint32(at + 8, PAGE_BYTES, true);
    view.setBigUint64(at + 16, BigInt(ROOT_PAGE), true);
    view.setBigUint64(at + 32, BigInt(FREELIST_PAGE), true);
    view.setBigUint64(at + 40, BigInt(this.pages), true);
    // bbolt uses the meta page with the higher transaction id.
    view.setBigUint64(at + 48, TX_ID - BigInt(id), true);
    view.setBigUint64(at + META_BYTES, fnv64(bytes.subarray(at, at + META_BYTES)), true);
    return bytes;
  }

  private root(): Uint8Array {
    const page = new PageBuilder(ROOT_PAGE, PAGE.leaf, this.trees.length, PAGE_BYTES);
    for (const { bucket, levels, start } of this.trees) {
      const key = Buffer.from(bucket.name);
      // A bucket's value has two fields: the id of its root page, and a counter that etcd does not use. In an empty
      // bucket, the only page follows these fields inline.
      const isEmpty = levels[0]!.length === 0;
      const value = new Uint8Array(isEmpty ? 16 + PAGE_HEAD : 16);
      const view = new DataView(value.buffer);
      if (isEmpty) view.setUint16(16 + 8, PAGE.leaf, true);
      else view.setBigUint64(0, BigInt(lastPage(levels, start)), true);
      page.addRow({ key, value }, IS_BUCKET);
    }
    return page.bytes;
  }
}

/**
 * Adds an element to the last page, or to a new page if it does not fit. An element that is larger than a page gets an
 * oversized page of its own.
 */
function add(pages: PlannedPage[], key: Binary, bytes: number): void {
  const last = pages.at(-1);
  if (last !== undefined && last.bytes + bytes <= PAGE_BYTES) {
    last.count++;
    last.bytes += bytes;
  } else pages.push({ firstKey: key, count: 1, bytes: PAGE_HEAD + bytes });
}

function pagesOf({ bytes }: PlannedPage): number {
  return Math.ceil(bytes / PAGE_BYTES);
}

/** Returns the id of a tree's root page, which is written last. */
function lastPage(levels: PlannedTree["levels"], start: number): number {
  const all = levels.flat();
  return all.slice(0, -1).reduce((id, page) => id + pagesOf(page), start);
}

function* writeLeaves({ bucket, levels, start }: PlannedTree): Generator<Uint8Array | Pause, void> {
  const leaves = levels[0]!;
  let id = start;
  let at = 0;
  let page: PageBuilder | undefined;
  for (const row of bucket.rows(false)) {
    if (isPause(row)) {
      yield row;
      continue;
    }
    const planned = leaves[at]!;
    page ??= new PageBuilder(id, PAGE.leaf, planned.count, pagesOf(planned) * PAGE_BYTES);
    page.addRow(row, 0);
    if (!page.isFull) continue;
    yield page.bytes;
    id += pagesOf(planned);
    at++;
    page = undefined;
  }
}

function* writeBranches({ levels, start }: PlannedTree): Generator<Uint8Array | undefined, void> {
  let child = start;
  let id = levels[0]!.reduce((sum, page) => sum + pagesOf(page), start);
  for (const [depth, parents] of levels.slice(1).entries()) {
    const children = levels[depth]!;
    let first = 0;
    for (const planned of parents) {
      const page = new PageBuilder(id, PAGE.branch, planned.count, pagesOf(planned) * PAGE_BYTES);
      for (const each of children.slice(first, first + planned.count)) {
        page.addChild(bytesOf(each.firstKey), child);
        child += pagesOf(each);
      }
      first += planned.count;
      id += pagesOf(planned);
      yield page.bytes;
    }
  }
}

/** Fills a page: elements from its start, keys and values behind them. */
class PageBuilder {
  readonly bytes: Uint8Array;
  readonly view: DataView;
  private readonly count: number;
  private filled = 0;
  private end: number;

  constructor(id: number, flags: number, count: number, length: number) {
    this.bytes = new Uint8Array(length);
    this.view = new DataView(this.bytes.buffer);
    this.count = count;
    this.end = PAGE_HEAD + ELEMENT * count;
    this.view.setBigUint64(0, BigInt(id), true);
    this.view.setUint16(8, flags, true);
    this.view.setUint16(10, count, true);
    this.view.setUint32(12, length / PAGE_BYTES - 1, true);
  }

  get isFull(): boolean {
    return this.filled === this.count;
  }

  addRow({ key, value }: Row, flags: number): void {
    const { view, end } = this;
    const at = this.nextElement();
    view.setUint32(at, flags, true);
    view.setUint32(at + 4, end - at, true);
    view.setUint32(at + 8, key.length, true);
    view.setUint32(at + 12, value.length, true);
    this.append(key);
    this.append(value);
  }

  addChild(firstKey: Uint8Array, page: number): void {
    const { view, end } = this;
    const at = this.nextElement();
    view.setUint32(at, end - at, true);
    view.setUint32(at + 4, firstKey.length, true);
    view.setBigUint64(at + 8, BigInt(page), true);
    this.append(firstKey);
  }

  private nextElement(): number {
    return PAGE_HEAD + ELEMENT * this.filled++;
  }

  private append(bytes: Uint8Array): void {
    this.bytes.set(bytes, this.end);
    this.end += bytes.length;
  }
}
