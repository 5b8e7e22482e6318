/**
 * Decodes a Yjs v1 update into _staged_ items: rows at the end of the store's columns that are in no list and no client
 * log yet.
 *
 * The whole update is decoded and validated before anything is integrated, so malformed bytes leave the document
 * unchanged. Integration later links the same rows into their lists, without copying them. Every length is checked
 * against the remaining input before memory is allocated.
 */

import { Reader } from "@quorate/kernel";

import { NONE } from "../core/items.ts";
import { flagsOf, GC, lengthOf, SKIP, takeContent, TOMBSTONE } from "../core/content.ts";
import { DocumentError, refusal } from "../core/errors.ts";
import { OF_NEIGHBOURS, OF_PARENT } from "../core/integrate.ts";
import type { Store } from "../core/store.ts";
import type { ClientLog } from "../core/client-log.ts";
import { MAX_CLOCK, takeCount, takeSmall, takeText, takeUint } from "./wire.ts";

/**
 * One client's items from an update, decoded but not integrated yet. They have the item numbers from `at` up to `end`,
 * and are in clock order, possibly with gaps. `at` advances as they are integrated.
 */
export interface Section {
  readonly log: ClientLog;
  at: number;
  readonly end: number;
}

export interface Staged {
  readonly sections: Section[];
  readonly keys: string[];
  /** The update's delete set, as triples of client index, clock and length. */
  readonly deletes: number[];
}

/**
 * Decodes an update into new rows of `store`, without integrating them. Map keys inside nested types cannot be resolved
 * yet, and are appended to `keys`.
 * @throws DocumentError; `store` is then unchanged.
 */
export function stage(
  store: Store,
  bytes: Uint8Array,
  keys: string[] = [],
  savepoint: Savepoint = savepointOf(store),
): Staged {
  try {
    const reader = new Reader(bytes);
    const staged: Staged = { sections: [], keys, deletes: [] };
    for (let left = takeCount(reader); left > 0; left--) takeSection(store, reader, staged, savepoint.used === 0);
    takeDeletes(store, reader, staged.deletes);
    if (reader.left > 0) throw new DocumentError("malformed", "bytes after the update");
    return staged;
  } catch (error) {
    rollBack(store, savepoint);
    throw refusal(error);
  }
}

/**
 * The sizes of a store before an update is decoded into it. `rollBack` shrinks the store back to them if the update is
 * rejected.
 */
export interface Savepoint {
  readonly used: number;
  readonly clients: number;
  readonly roots: number;
  readonly sequences: number;
}

export function savepointOf(store: Store): Savepoint {
  const { used, logs, roots, sequences } = store;
  return { used, clients: logs.length, roots: roots.size, sequences: sequences.length };
}

/** Removes everything that a rejected update has left in a store. */
export function rollBack(store: Store, { used, clients, roots, sequences }: Savepoint): void {
  while (store.used > used) store.release(store.used - 1);
  store.forgetClients(clients);
  for (let id = store.sequences.length - 1; id >= sequences; id--) {
    const sequence = store.sequences[id] ?? null;
    if (sequence !== null) store.dropSequence(sequence);
  }
  if (store.roots.size === roots) return;
  for (const name of [...store.roots.keys()].slice(roots)) store.roots.delete(name);
}

function takeSection(store: Store, reader: Reader, staged: Staged, isLoading: boolean): void {
  const count = takeCount(reader);
  const log = store.logFor(takeUint(reader));
  let clock = takeSmall(reader);
  const first = store.used;
  // `count` is untrusted, so let the length of the remaining input limit how much memory is reserved.
  if (count > 16) store.reserve(Math.min(count, reader.left >> 2), isLoading);
  for (let left = count; left > 0; left--) {
    clock += takeStruct(store, reader, log, clock, staged.keys);
    if (clock > MAX_CLOCK) throw new DocumentError("too-large", "a clock of more than 2^31");
  }
  if (store.used > first) staged.sections.push({ log, at: first, end: store.used });
}

/** Decodes one struct and returns the number of its clocks. */
function takeStruct(store: Store, reader: Reader, log: ClientLog, clock: number, keys: string[]): number {
  const info = reader.byte();
  const kind = info & 0x1f;
  if (kind === SKIP) return takeSmall(reader);
  const item = store.fresh();
  store.client[item] = log.index;
  store.clock[item] = clock;
  if (kind === GC) {
    store.originClient[item] = NONE;
    store.rightClient[item] = NONE;
    store.list[item] = NONE;
  } else takeOrigins(store, reader, item, info, keys);
  let length: number;
  if (kind === GC || kind === TOMBSTONE) length = takeSmall(reader);
  else {
    const content = takeContent(reader, kind);
    store.content[item] = content;
    length = lengthOf(kind, content);
  }
  store.flags[item] = flagsOf(kind);
  store.length[item] = length;
  // Discard a struct of length 0. It has no id, so nothing can depend on it.
  if (length === 0) store.release(item);
  return length;
}

function takeOrigins(store: Store, reader: Reader, item: number, info: number, keys: string[]): void {
  const client = store.client[item]!;
  const clock = store.clock[item]!;
  let from = NONE;
  let fromClock = NONE;
  if ((info & 0x80) !== 0) {
    from = store.logFor(takeUint(reader)).index;
    fromClock = takeSmall(reader);
    if (from === client && fromClock >= clock) throw fromFuture();
  }
  let right = NONE;
  let rightClock = NONE;
  if ((info & 0x40) !== 0) {
    right = store.logFor(takeUint(reader)).index;
    rightClock = takeSmall(reader);
    if (right === client && rightClock >= clock) throw fromFuture();
  }
  store.originClient[item] = from;
  store.originClock[item] = fromClock;
  store.rightClient[item] = right;
  store.rightClock[item] = rightClock;
  if (from === NONE && right === NONE) takeParent(store, reader, item, info, keys);
  else store.list[item] = OF_NEIGHBOURS;
}

function takeParent(store: Store, reader: Reader, item: number, info: number, keys: string[]): void {
  const isRoot = takeUint(reader);
  if (isRoot === 1) {
    const root = store.root(takeText(reader));
    const list = (info & 0x20) === 0 ? store.children(root) : store.keyed(root, takeText(reader));
    store.list[item] = list.id;
    return;
  }
  if (isRoot !== 0) throw new DocumentError("malformed", "a parent must be a root or an item");
  const client = store.logFor(takeUint(reader)).index;
  const clock = takeSmall(reader);
  if (client === store.client[item] && clock >= store.clock[item]!) throw fromFuture();
  store.list[item] = OF_PARENT;
  store.next[item] = client;
  store.prev[item] = clock;
  store.block[item] = (info & 0x20) === 0 ? NONE : keys.push(takeText(reader)) - 1;
}

function takeDeletes(store: Store, reader: Reader, deletes: number[]): void {
  for (let clients = takeCount(reader); clients > 0; clients--) {
    const { index } = store.logFor(takeUint(reader));
    for (let left = takeCount(reader); left > 0; left--) {
      const clock = takeSmall(reader);
      const length = takeSmall(reader);
      if (clock + length > MAX_CLOCK) throw new DocumentError("too-large", "a clock of more than 2^31");
      if (length > 0) deletes.push(index, clock, length);
    }
  }
}

function fromFuture(): DocumentError {
  return new DocumentError("malformed", "a struct depends on a later one of its own client");
}
