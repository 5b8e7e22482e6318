/**
 * Stores all items of a document in columns. Where Yjs has one `Item` object with many fields, we have one typed array
 * per field, and an item is just an index into these arrays: its _item number_.
 *
 * A _unit_ is one UTF-16 code unit, array element or format mark, and has the permanent id (client, clock). An item is
 * a run of units that have consecutive clocks from one client, are adjacent in one list, and are in the same state. An
 * origin refers to the last unit of an item, and a right origin to the first.
 *
 * Item numbers are private to the store, and are reused after an item is joined to its neighbour, so undo steps and
 * cursors keep ids instead. Clients are interned: the columns hold a client's index in `logs`, while the wire format
 * and tie-breaks use its id.
 *
 * Allocating an item can replace the typed arrays with larger ones, so do not hold a column in a local variable across
 * a call that may add or split an item.
 */

import { INDEXED_FROM, BlockIndex } from "./block-index.ts";
import { Branch, Sequence, UNOPENED } from "./branch.ts";
import { NONE, DELETED, KIND, UNCOUNTED } from "./items.ts";
import { Changes, type Span } from "./changes.ts";
import { type Content, FORMAT, GC, headOf, splitText, STRING, tailOf } from "./content.ts";
import { Replacements } from "./replacements.ts";
import { ClientLog } from "./client-log.ts";

const START_CAPACITY = 8;

export class Store {
  /** The index in `logs` of the client that created the item. */
  client: Int32Array = new Int32Array(START_CAPACITY);
  /** The clock of the item's first unit. Together with the client, it is the item's id. */
  clock: Int32Array = new Int32Array(START_CAPACITY);
  /** The number of characters or elements in the item. Each of them takes one clock. */
  length: Int32Array = new Int32Array(START_CAPACITY);
  /** The item's kind of content and its state, such as `DELETED`. The bits are defined in `items.ts`. */
  flags: Uint8Array = new Uint8Array(START_CAPACITY);
  /**
   * With `originClock`, the id of the item's origin: the unit on its left when it was inserted. {@link NONE} at the
   * start of a list.
   */
  originClient: Int32Array = new Int32Array(START_CAPACITY);
  originClock: Int32Array = new Int32Array(START_CAPACITY);
  /**
   * With `rightClock`, the id of the item's right origin: the unit on its right when it was inserted. {@link NONE} at
   * the end of a list.
   */
  rightClient: Int32Array = new Int32Array(START_CAPACITY);
  rightClock: Int32Array = new Int32Array(START_CAPACITY);
  /**
   * With `prev`, the item's current neighbours in its doubly linked list, as item numbers. Deleted items stay linked.
   */
  next: Int32Array = new Int32Array(START_CAPACITY);
  prev: Int32Array = new Int32Array(START_CAPACITY);
  /** The index in `sequences` of the list that contains the item. */
  list: Int32Array = new Int32Array(START_CAPACITY);
  /** The number of the item's block, if its list has a `BlockIndex`. */
  block: Int32Array = new Int32Array(START_CAPACITY);
  /** The item's text, values or nested type. It is null once deleted content has been freed. */
  readonly content: Content[] = [];
  /**
   * Item numbers below this value are in use or have been. Released numbers form a free list, linked through the `next`
   * column.
   */
  used: number = 0;
  private free = NONE;

  readonly logs: ClientLog[] = [];
  private readonly logOf = new Map<number, ClientLog>();
  private recent: ClientLog | null = null;
  readonly roots: Map<string, Branch> = new Map();
  readonly sequences: (Sequence | null)[] = [];
  private readonly freeSequences: number[] = [];
  readonly replacements: Replacements = new Replacements();
  readonly changes: Changes = new Changes();
  /**
   * The item that the local user last typed into, and the position right after it (`typingAt`). Typing on at that
   * position needs no search. Any other change resets `typing` to {@link NONE}.
   */
  typing: number = NONE;
  typingAt: number = 0;
  /**
   * A work limit: how many more concurrent items the YATA conflict resolution may step over before it throws
   * `too-large`. Set a limit only on a document that can be discarded, because the error leaves it unusable.
   */
  scanSteps: number = Infinity;
  /**
   * A second return value of some methods, which avoids allocating a result object. After `seek`, it is the position's
   * offset within the found item. Other methods that set it document its meaning.
   */
  offset: number = 0;

  // Items

  private capacity(): number {
    return this.client.length;
  }

  private resize(capacity: number): void {
    const wider = (column: Int32Array): Int32Array => {
      const copy = new Int32Array(capacity);
      copy.set(column.length > capacity ? column.subarray(0, capacity) : column);
      return copy;
    };
    const flags = new Uint8Array(capacity);
    flags.set(this.flags.length > capacity ? this.flags.subarray(0, capacity) : this.flags);
    this.flags = flags;
    this.client = wider(this.client);
    this.clock = wider(this.clock);
    this.length = wider(this.length);
    this.originClient = wider(this.originClient);
    this.originClock = wider(this.originClock);
    this.rightClient = wider(this.rightClient);
    this.rightClock = wider(this.rightClock);
    this.next = wider(this.next);
    this.prev = wider(this.prev);
    this.list = wider(this.list);
    this.block = wider(this.block);
  }

  /**
   * Reserves room for `count` more items, and for a few that follow.
   * @param isLoading - Whether the store was empty, so that it is trimmed or discarded afterwards.
   *   The columns then double, because an update with thousands of
   *   clients would otherwise copy them hundreds of times.
   */
  reserve(count: number, isLoading: boolean = false): void {
    const needed = this.used + count;
    if (needed > this.capacity()) this.resize(needed + (isLoading ? this.used : needed >> 4));
  }

  /** Shrinks the columns to the items in use. This pays off after loading, because applications load many documents. */
  trim(): void {
    if (this.capacity() > this.used + (this.used >> 4)) this.resize(this.used);
    if (this.content.length > this.used) this.content.length = this.used;
    for (const log of this.logs) {
      if (log.items.length > log.count) log.items = log.items.slice(0, log.count);
    }
  }

  /**
   * Returns a new item number above all others, ignoring the free list. Decoding uses this, so that the items of an
   * update have consecutive numbers until they are integrated.
   */
  fresh(): number {
    // Grow by only a sixteenth, because servers keep many documents in memory.
    if (this.used === this.capacity()) this.resize(this.used + (this.used >> 4) + START_CAPACITY);
    this.content[this.used] = null;
    return this.used++;
  }

  allocate(): number {
    const item = this.free;
    if (item === NONE) return this.fresh();
    this.free = this.next[item]!;
    return item;
  }

  release(item: number): void {
    this.content[item] = null;
    if (item === this.used - 1) this.used--;
    else {
      this.next[item] = this.free;
      this.free = item;
    }
  }

  kind(item: number): number {
    return this.flags[item]! & KIND;
  }

  isDeleted(item: number): boolean {
    return (this.flags[item]! & DELETED) !== 0;
  }

  isMark(item: number): boolean {
    return (this.flags[item]! & KIND) === FORMAT;
  }

  /** Number of visible units of `item`. */
  visible(item: number): number {
    return (this.flags[item]! & (DELETED | UNCOUNTED)) === 0 ? this.length[item]! : 0;
  }

  // Clients

  /** The log of a client, created on demand. */
  logFor(id: number): ClientLog {
    const { recent } = this;
    if (recent !== null && recent.id === id) return recent;
    let log = this.logOf.get(id);
    if (log === undefined) {
      log = new ClientLog(id, this.logs.length);
      this.logs.push(log);
      this.logOf.set(id, log);
    }
    this.recent = log;
    return log;
  }

  knownLog(id: number): ClientLog | undefined {
    return this.logOf.get(id);
  }

  /** Forgets all clients after the first `count`. This is used when the update that introduced them is rejected. */
  forgetClients(count: number): void {
    while (this.logs.length > count) this.logOf.delete(this.logs.pop()!.id);
    this.recent = null;
  }

  /** Appends an item to its client's log. */
  append(item: number): void {
    const log = this.logs[this.client[item]!]!;
    this.changes.wrote(log, this.length[item]!);
    if (log.count === log.items.length) {
      const items = new Int32Array(log.count + (log.count >> 2) + 2);
      items.set(log.items);
      log.items = items;
    }
    log.items[log.count++] = item;
    log.next += this.length[item]!;
  }

  /** Returns the index in `log.items` of the item that contains `clock`, which must be below `log.next`. */
  at(log: ClientLog, clock: number): number {
    const { items, count, hint } = log;
    const { clock: clocks, length } = this;
    if (hint < count) {
      const item = items[hint]!;
      if (clocks[item]! <= clock) {
        if (clock < clocks[item]! + length[item]!) return hint;
        if (hint + 1 < count) {
          const after = items[hint + 1]!;
          if (clock < clocks[after]! + length[after]!) return (log.hint = hint + 1);
        }
      }
    }
    if (clock >= clocks[items[count - 1]!]!) return (log.hint = count - 1);
    let low = 0;
    let high = count - 1;
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (clocks[items[middle]!]! <= clock) low = middle;
      else high = middle - 1;
    }
    return (log.hint = low);
  }

  /** Returns the item that contains the unit with this id. The store must have that unit. */
  find(client: number, clock: number): number {
    const log = this.logs[client]!;
    return log.items[this.at(log, clock)]!;
  }

  // Shared types

  root(name: string): Branch {
    let branch = this.roots.get(name);
    if (branch === undefined) {
      branch = new Branch(UNOPENED, name);
      branch.isRoot = true;
      this.roots.set(name, branch);
    }
    return branch;
  }

  children(branch: Branch): Sequence {
    return (branch.children ??= this.newSequence(branch, null));
  }

  keyed(branch: Branch, key: string): Sequence {
    branch.keys ??= new Map();
    let sequence = branch.keys.get(key);
    if (sequence === undefined) {
      sequence = this.newSequence(branch, key);
      branch.keys.set(key, sequence);
    }
    return sequence;
  }

  private newSequence(branch: Branch, key: string | null): Sequence {
    const id = this.freeSequences.pop() ?? this.sequences.length;
    const sequence = new Sequence(id, branch, key);
    this.sequences[id] = sequence;
    return sequence;
  }

  /** Removes a list whose items are all gone, and frees its number for reuse. */
  dropSequence(sequence: Sequence): void {
    this.sequences[sequence.id] = null;
    this.freeSequences.push(sequence.id);
    if (sequence.key !== null) sequence.branch.keys?.delete(sequence.key);
    else sequence.branch.children = null;
  }

  /** Returns the list that contains an item. Do not pass a garbage-collected struct, which is in no list. */
  sequenceOf(item: number): Sequence {
    return this.sequences[this.list[item]!]!;
  }

  // The list

  /** Links `item` into `sequence` after `left`, or at the front. */
  link(sequence: Sequence, item: number, left: number): void {
    const right = left === NONE ? sequence.first : this.next[left]!;
    this.typing = NONE;
    this.prev[item] = left;
    this.next[item] = right;
    if (left === NONE) sequence.first = item;
    else this.next[left] = item;
    if (right === NONE) sequence.last = item;
    else this.prev[right] = item;
    this.list[item] = sequence.id;
    sequence.items++;
    sequence.length += this.visible(item);
    if (this.isMark(item)) sequence.marks++;
    if (sequence.index !== null) sequence.index.insert(this, item, left, this.changes.stamp);
    else if (sequence.items > INDEXED_FROM && sequence.key === null) {
      sequence.index = new BlockIndex(this, sequence, this.changes.stamp);
    }
    this.changes.touched(sequence);
  }

  /** Updates the list's length and index after the number of visible units in `item` has changed by `delta`. */
  resized(item: number, delta: number): void {
    const sequence = this.sequences[this.list[item]!]!;
    this.typing = NONE;
    sequence.length += delta;
    sequence.index?.resize(this, item, delta, this.changes.stamp);
    this.changes.touched(sequence);
  }

  /**
   * Returns the item that contains the character or element just before `position`, which must be between 1 and the
   * list's length. Sets `offset` to the position's offset within that item.
   */
  seek(sequence: Sequence, position: number): number {
    if (sequence.index !== null) return sequence.index.seek(this, position);
    let left = position;
    let item = sequence.first;
    for (;;) {
      const units = this.visible(item);
      if (left <= units) break;
      left -= units;
      item = this.next[item]!;
    }
    this.offset = left;
    return item;
  }

  /** Number of visible units of the list before `item`. */
  positionOf(item: number): number {
    const sequence = this.sequenceOf(item);
    if (sequence.index !== null) return sequence.index.positionOf(this, item);
    let position = 0;
    for (let at = sequence.first; at !== item; at = this.next[at]!) position += this.visible(at);
    return position;
  }

  /** Splits `item` before its unit `offset`, and returns the tail, which is a new item linked right after it. */
  split(item: number, offset: number): number {
    const log = this.logs[this.client[item]!]!;
    const at = this.at(log, this.clock[item]!);
    this.typing = NONE;
    const tail = this.allocate();
    const flags = this.flags[item]!;
    const content = this.content[item] ?? null;
    this.client[tail] = this.client[item]!;
    this.clock[tail] = this.clock[item]! + offset;
    this.length[tail] = this.length[item]! - offset;
    this.length[item] = offset;
    this.flags[tail] = flags;
    this.originClient[tail] = this.client[item]!;
    this.originClock[tail] = this.clock[tail] - 1;
    this.rightClient[tail] = this.rightClient[item]!;
    this.rightClock[tail] = this.rightClock[item]!;
    this.list[tail] = this.list[item]!;
    if ((flags & KIND) === STRING && content !== null) {
      [this.content[item], this.content[tail]] = splitText(content as string, offset);
    } else {
      this.content[tail] = tailOf(flags & KIND, content, offset);
      this.content[item] = headOf(flags & KIND, content, offset);
    }
    insertAt(log, at + 1, tail);
    const right = this.next[item]!;
    const sequence = this.sequenceOf(item);
    this.prev[tail] = item;
    this.next[tail] = right;
    this.next[item] = tail;
    if (right === NONE) sequence.last = tail;
    else this.prev[right] = tail;
    sequence.items++;
    sequence.index?.insertPart(this, tail, item);
    this.changes.splits.push(this.client[tail], this.clock[tail]);
    return tail;
  }

  spanOf(item: number): Span {
    return { client: this.client[item]!, clock: this.clock[item]!, length: this.length[item]! };
  }

  /**
   * Returns the items that make up a range of known clocks, after splitting items at both ends of the range.
   * Garbage-collected structs are left out.
   */
  itemsIn({ client, clock, length }: Span): number[] {
    const log = this.logs[client]!;
    const found: number[] = [];
    this.startingAt(client, clock);
    this.endingAt(client, clock + length - 1);
    for (let at = this.at(log, clock); at < log.count; at++) {
      const item = log.items[at]!;
      if (this.clock[item]! >= clock + length) break;
      if (this.kind(item) !== GC) found.push(item);
    }
    return found;
  }

  /**
   * Returns the item whose last unit has this id, splitting an item if necessary. Garbage-collected structs are not
   * split.
   */
  endingAt(client: number, clock: number): number {
    const item = this.find(client, clock);
    const offset = clock - this.clock[item]! + 1;
    if (offset !== this.length[item]! && this.kind(item) !== GC) this.split(item, offset);
    return item;
  }

  /** Returns the item whose first unit has this id, splitting an item if necessary. */
  startingAt(client: number, clock: number): number {
    const item = this.find(client, clock);
    const offset = clock - this.clock[item]!;
    return offset === 0 || this.kind(item) === GC ? item : this.split(item, offset);
  }

  /** Removes `item` from its list, after its left neighbour has taken over its units. */
  unlink(item: number): void {
    const sequence = this.sequenceOf(item);
    const left = this.prev[item]!;
    const right = this.next[item]!;
    if (this.typing === item) this.typing = NONE;
    sequence.index?.absorb(this, item, this.visible(item));
    this.next[left] = right;
    if (right === NONE) sequence.last = left;
    else this.prev[right] = left;
    sequence.items--;
  }
}

function insertAt(log: ClientLog, at: number, item: number): void {
  if (log.count === log.items.length) {
    const items = new Int32Array(log.count + (log.count >> 2) + 2);
    items.set(log.items.subarray(0, at));
    items.set(log.items.subarray(at, log.count), at + 1);
    log.items = items;
  } else log.items.copyWithin(at + 1, at, log.count);
  log.items[at] = item;
  log.count++;
}
