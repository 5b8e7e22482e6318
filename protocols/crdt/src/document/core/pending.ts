/**
 * Applies decoded updates, and buffers the structs that arrived before their dependencies. A struct depends on its
 * client's previous clock, its two origins and its parent.
 *
 * Buffered structs are encoded again as small updates, one per client, each with the single id that it waits for. When
 * that id arrives, the update is decoded and tried again. Deletions of unknown structs are buffered too. Everything
 * buffered is included when the document is encoded, and its size is bounded.
 */

import { NONE, UNSEEN } from "./items.ts";
import { encodeWaiting, writeDeleteSet, written } from "../wire/encode.ts";
import { type Section, stage, type Staged } from "../wire/decode.ts";
import { DocumentError } from "./errors.ts";
import { eraseRange, OF_PARENT, Placement } from "./integrate.ts";
import { addRange, contains, type Ranges, sortRanges } from "./changes.ts";
import { flagsOf, GC, TOMBSTONE } from "./content.ts";
import { keepUnseen, release } from "./retention.ts";
import type { Store } from "./store.ts";
import type { ClientLog } from "./client-log.ts";
import { mergeUpdates } from "../wire/updates.ts";
import { writeUint } from "../wire/wire.ts";

interface Waiting {
  readonly bytes: Uint8Array;
  /**
   * The clock of the missing content that this update depends on. The update is retried once that content has arrived.
   */
  readonly clock: number;
}

/**
 * Buffered updates may contain duplicates, so they are merged from time to time. The next merge is due when their size
 * exceeds twice the size after the last merge, plus this many bytes.
 */
const UNMERGED_BYTES = 256;

export class Pending {
  private readonly store: Store;
  private readonly placement: Placement;
  /**
   * The buffered updates, keyed by the index of the client whose struct is missing. Each queue has the highest awaited
   * clock first.
   */
  private readonly waiting = new Map<number, Waiting[]>();
  private bytes = 0;
  /** The size of the buffered updates after the last {@link merge}. */
  private mergedBytes = 0;
  private readonly limit: number;
  /**
   * When another replica deletes a shared type, it may not have received all content in it. If true, that content is
   * kept in case the replica undoes the deletion. See `retention.ts`.
   */
  private readonly keepsUnseen: boolean;
  /** Deletions of structs that have not arrived yet, as pairs of clock and length for each client index. */
  private readonly deletes = new Map<number, number[]>();

  constructor(store: Store, limit: number, keepsUnseen: boolean) {
    this.store = store;
    this.placement = new Placement(store);
    this.limit = limit;
    this.keepsUnseen = keepsUnseen;
  }

  get isEmpty(): boolean {
    return this.waiting.size === 0 && this.deletes.size === 0;
  }

  /**
   * Checks that an update may be applied without overfilling the buffer.
   * @throws DocumentError `pending-full` if the buffer has no room for an update of this size and none of its structs
   *   can be integrated.
   */
  checkCapacity(size: number, { sections }: Staged): void {
    if (this.bytes + size <= this.limit || this.bytes === 0 || sections.length === 0) return;
    for (const { log, at } of sections) {
      const isNext = this.store.clock[at]! <= log.next;
      if (isNext && dependency(this.store, at) === NONE) return;
    }
    throw new DocumentError(
      "pending-full",
      `${this.bytes} bytes are waiting for missing updates; synchronise before sending more`,
    );
  }

  /**
   * Integrates every struct of `staged` whose dependencies are present, and buffers the rest. Then retries the buffered
   * structs and deletions that were waiting for the new ones.
   */
  apply(staged: Staged): void {
    this.run(staged);
    while (this.retry());
    this.retryDeletes();
    this.mergedBytes = Math.min(this.mergedBytes, this.bytes);
    if (this.bytes > 2 * this.mergedBytes + UNMERGED_BYTES) this.merge();
    if (!this.keepsUnseen) return;
    const { erasedTypes, erasedAgain } = this.store.changes;
    if (erasedTypes.length > 0) keepUnseen(this.store, erasedTypes, this.listed(staged.deletes));
    if (erasedAgain.length > 0) {
      release(this.store, erasedAgain, UNSEEN, () => false);
    }
  }

  private listed(deletes: readonly number[]): Ranges {
    const listed: Ranges = new Map();
    for (let i = 0; i < deletes.length; i += 3) {
      addRange(listed, this.store.logs[deletes[i]!]!, deletes[i + 1]!, deletes[i + 2]!);
    }
    return listed;
  }

  private run(staged: Staged): void {
    const { sections, keys, deletes } = staged;
    this.placement.begin(keys);
    const blocked = place(this.store, this.placement, sections);
    for (const { section, client, clock } of blocked) {
      const bytes = encodeWaiting(this.store, section.log, section.at, section.end, keys);
      this.wait(client, { bytes, clock });
    }
    for (const { section } of blocked) {
      for (let item = section.end - 1; item >= section.at; item--) this.store.release(item);
    }
    for (let i = 0; i < deletes.length; i += 3) {
      this.erase(this.store.logs[deletes[i]!]!, deletes[i + 1]!, deletes[i + 2]!);
    }
  }

  private erase(log: ClientLog, clock: number, length: number): void {
    const end = clock + length;
    eraseRange(this.store, log, clock, end);
    if (end <= log.next) return;
    const from = Math.max(clock, log.next);
    const ranges = this.deletes.get(log.index);
    if (ranges === undefined) this.deletes.set(log.index, [from, end - from]);
    else {
      ranges.push(from, end - from);
      sortRanges(ranges);
    }
  }

  private wait(client: number, waiting: Waiting): void {
    this.bytes += waiting.bytes.length;
    const queue = this.waiting.get(client);
    if (queue === undefined) {
      this.waiting.set(client, [waiting]);
      return;
    }
    let [low, high] = [0, queue.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (queue[middle]!.clock >= waiting.clock) low = middle + 1;
      else high = middle;
    }
    queue.splice(low, 0, waiting);
  }

  /** Applies the buffered updates whose missing struct has arrived. Returns whether there were any. */
  private retry(): boolean {
    if (this.waiting.size === 0) return false;
    let isAny = false;
    for (const [client, queue] of this.waiting) {
      const log = this.store.logs[client]!;
      for (let last = queue.at(-1); last !== undefined; last = queue.at(-1)) {
        if (last.clock >= log.next) break;
        queue.pop();
        this.bytes -= last.bytes.length;
        isAny = true;
        this.run(stage(this.store, last.bytes));
      }
      if (queue.length === 0) this.waiting.delete(client);
    }
    return isAny;
  }

  /**
   * Merges all buffered updates to remove duplicates. They build up because a replica sends the same structs on every
   * connection until the missing ones arrive.
   */
  private merge(): void {
    this.replace(stage(this.store, mergeUpdates(this.updates())));
  }

  private replace(staged: Staged): void {
    this.waiting.clear();
    this.bytes = 0;
    this.run(staged);
    this.mergedBytes = this.bytes;
  }

  /**
   * Frees the content of buffered structs that are already deleted. Their ids stay as tombstones, so that an old copy
   * of the update cannot bring the content back.
   */
  freeDeleted(): void {
    if (this.waiting.size === 0) return;
    const { store } = this;
    const staged = stage(store, mergeUpdates(this.updates()));
    for (const { log, at, end } of staged.sections) {
      const deleted = this.deletes.get(log.index) ?? [];
      for (let item = at; item < end; item++) {
        const isDeleted = contains(deleted, store.clock[item]!, store.length[item]);
        if (!isDeleted || store.kind(item) === GC) continue;
        store.flags[item] = flagsOf(TOMBSTONE);
        store.content[item] = null;
      }
    }
    this.replace(staged);
  }

  /** Returns the lowest clock of this client that buffered structs are waiting for, or Infinity if there is none. */
  awaited({ index }: ClientLog): number {
    return this.waiting.get(index)?.at(-1)?.clock ?? Infinity;
  }

  private retryDeletes(): void {
    if (this.deletes.size === 0) return;
    for (const [index, ranges] of this.deletes) {
      const log = this.store.logs[index]!;
      if (log.next <= ranges[0]!) continue;
      this.deletes.delete(index);
      for (let i = 0; i < ranges.length; i += 2) this.erase(log, ranges[i]!, ranges[i + 1]!);
    }
  }

  /** The waiting structs, as updates. */
  updates(): readonly Uint8Array[] {
    return [...this.waiting.values()].flat().map(({ bytes }) => bytes);
  }

  /** The waiting deletions, as an update. */
  deletesUpdate(): Uint8Array {
    const { logs } = this.store;
    const deletes = new Map([...this.deletes].map(([index, ranges]) => [logs[index]!.id, ranges]));
    return written((writer) => {
      writeUint(writer, 0);
      writeDeleteSet(writer, deletes);
    });
  }
}

const NOTHING: readonly BlockedSection[] = [];

interface BlockedSection {
  readonly section: Section;
  readonly client: number;
  readonly clock: number;
}

/**
 * Integrates the items of an update in dependency order. Clients with high ids go first, which keeps the scans among
 * concurrent items short. Returns the sections (runs of one client's items) that are blocked, each with the id that it
 * waits for.
 */
function place(store: Store, placement: Placement, sections: Section[]): readonly BlockedSection[] {
  if (sections.length === 0) return NOTHING;
  if (sections.length === 1) {
    const section = sections[0]!;
    const missing = advance(store, placement, section, NONE, 0);
    return missing === NONE ? NOTHING : [{ section, client: missing, clock: store.offset }];
  }
  return placeMany(store, placement, sections);
}

function placeMany(store: Store, placement: Placement, sections: Section[]): readonly BlockedSection[] {
  sections.sort((a, b) => b.log.id - a.log.id);
  const byClient = new Map<number, Section>();
  const blocked: BlockedSection[] = [];
  for (const section of sections) {
    // An update may have several sections (runs of items) for one client. When an item depends on that client, only
    // the first of them is consulted. The loop below still integrates all of them.
    if (!byClient.has(section.log.index)) byClient.set(section.log.index, section);
  }
  const stack: Section[] = [];
  /**
   * Each section on the stack waits for the section above it. This holds the awaited ids, as pairs of client index and
   * clock.
   */
  const needs: number[] = [];
  const busy = new Set<Section>();
  for (const start of sections) {
    if (start.at === start.end || busy.has(start)) continue;
    stack.push(start);
    busy.add(start);
    while (stack.length > 0) {
      const top = stack[stack.length - 1]!;
      const depth = needs.length;
      const untilClient = depth === 0 ? NONE : needs[depth - 2]!;
      const until = depth === 0 ? 0 : needs[depth - 1]!;
      const missing = advance(store, placement, top, untilClient, until);
      if (missing === NONE) {
        busy.delete(top);
        stack.pop();
        needs.length = Math.max(0, depth - 2);
        continue;
      }
      const other = byClient.get(missing);
      if (other !== undefined && other.at < other.end && !busy.has(other)) {
        stack.push(other);
        busy.add(other);
        needs.push(missing, store.offset);
        continue;
      }
      // The dependency is not in this update. The section stays in `busy`, so that sections that depend on it also
      // wait.
      blocked.push({ section: top, client: missing, clock: store.offset });
      stack.pop();
      needs.length = Math.max(0, depth - 2);
    }
  }
  return blocked;
}

/**
 * Integrates the items of `section` in order. Returns {@link NONE} when the section is done, or when the log of client
 * `until` contains the clock `enough`. If an item lacks a dependency, returns that dependency's client index and leaves
 * its clock in `store.offset`.
 */
function advance(store: Store, placement: Placement, section: Section, until: number, enough: number): number {
  const { log, end } = section;
  const { logs } = store;
  while (section.at < end) {
    const item = section.at;
    const known = log.next - store.clock[item]!;
    if (known < 0) {
      store.offset = store.clock[item]! - 1;
      return log.index;
    }
    if (known >= store.length[item]!) {
      section.at++;
      store.release(item);
      continue;
    }
    const missing = dependency(store, item);
    if (missing !== NONE) return missing;
    section.at++;
    placement.place(item, known);
    if (until !== NONE && logs[until]!.next > enough) return NONE;
  }
  return NONE;
}

/**
 * Returns the client index of `item`'s first missing dependency and leaves its clock in `store.offset`. Returns {@link
 * NONE} if nothing is missing.
 */
function dependency(store: Store, item: number): number {
  const { logs, originClient, originClock, rightClient, rightClock } = store;
  const origin = originClient[item]!;
  if (origin !== NONE && originClock[item]! >= logs[origin]!.next) {
    store.offset = originClock[item]!;
    return origin;
  }
  const right = rightClient[item]!;
  if (right !== NONE && rightClock[item]! >= logs[right]!.next) {
    store.offset = rightClock[item]!;
    return right;
  }
  if (store.list[item] === OF_PARENT && store.prev[item]! >= logs[store.next[item]!]!.next) {
    store.offset = store.prev[item]!;
    return store.next[item]!;
  }
  return NONE;
}
