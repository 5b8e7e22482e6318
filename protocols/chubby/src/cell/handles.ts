/** The open handles of all sessions. They also record who holds each lock and who waits for it. */

import { checksumOf, MultiMap } from "@quorate/kernel";

import { type Handle, handleCodec } from "./records.ts";

interface Entry {
  readonly handle: Handle;
  /** The handle's checksum. It is kept, so that replacing or deleting the handle does not have to encode it again. */
  readonly checksum: number;
}

export class Handles {
  /** The sum of the checksums of all handles, modulo 2^32. */
  checksum = 0;
  /** Approximate memory of all handles. */
  bytes = 0;
  private readonly all: Map<string, Entry> = new Map();
  private readonly bySession: MultiMap<string, string> = new MultiMap();
  /** The valid handles of each path. A handle becomes invalid when its file is deleted. */
  private readonly byPath: MultiMap<string, string> = new MultiMap();
  private readonly holders: MultiMap<string, string> = new MultiMap();
  /** The handles that wait for each path's lock, in the order in which they will get it. */
  private readonly waiting: MultiMap<string, string> = new MultiMap();

  get size(): number {
    return this.all.size;
  }

  get(session: string, number: number): Handle | undefined {
    return this.all.get(keyOf(session, number))?.handle;
  }

  values(): readonly Handle[] {
    return Array.from(this.all.values(), ({ handle }) => handle);
  }

  /** Returns a session's handles, sorted by number so that the order is the same on every replica. */
  ofSession(session: string): readonly Handle[] {
    return this.found(this.bySession.get(session)).toSorted((a, b) => a.number - b.number);
  }

  countOf(session: string): number {
    return this.bySession.get(session).size;
  }

  /** The valid handles of a file. */
  at(path: string): readonly Handle[] {
    return this.found(this.byPath.get(path));
  }

  isOpen(path: string): boolean {
    return this.byPath.get(path).size > 0;
  }

  /** Returns any one holder of a lock. That is enough to know the lock's mode, since all holders have the same. */
  firstHolder(path: string): Handle | undefined {
    return this.first(this.holders.get(path));
  }

  holdersOf(path: string): readonly Handle[] {
    return this.found(this.holders.get(path));
  }

  /** Returns up to `count` handles of a lock, holders first and then waiters, along with the total number of both. */
  queueOf(path: string, count: number): { readonly first: readonly Handle[]; readonly length: number } {
    const [holders, waiting] = [this.holders.get(path), this.waiting.get(path)];
    const first: Handle[] = [];
    for (const keys of [holders, waiting]) {
      for (const key of keys) {
        if (first.length === count) break;
        first.push(this.all.get(key)!.handle);
      }
    }
    return { first, length: holders.size + waiting.size };
  }

  waitingCount(path: string): number {
    return this.waiting.get(path).size;
  }

  /** The files with held locks. */
  lockedPaths(): Iterable<string> {
    return this.holders.keys();
  }

  firstWaiting(path: string): Handle | undefined {
    return this.first(this.waiting.get(path));
  }

  /** Adds a handle, or replaces its record. */
  put(handle: Handle): void {
    const { session, number, path, lock, instance } = handle;
    const key = keyOf(session, number);
    const known = this.all.get(key);
    const before = known?.handle;
    const entry = { handle, checksum: checksumOf(handleCodec, handle) };
    this.all.set(key, entry);
    this.count(known, entry);
    if (before === undefined) this.bySession.add(session, key);
    if (instance === 0) this.byPath.delete(path, key);
    else if (before === undefined) this.byPath.add(path, key);
    if (before?.lock === lock) return;
    this.unlist(before, key);
    if (lock === "held") this.holders.add(path, key);
    if (lock === "waiting") this.waiting.add(path, key);
  }

  delete(handle: Handle): void {
    const { session, number, path } = handle;
    const key = keyOf(session, number);
    const known = this.all.get(key);
    this.unlist(known?.handle, key);
    this.count(known, undefined);
    this.all.delete(key);
    this.bySession.delete(session, key);
    this.byPath.delete(path, key);
  }

  private count(before: Entry | undefined, after: Entry | undefined): void {
    this.bytes += sizeOf(after?.handle) - sizeOf(before?.handle);
    this.checksum = (this.checksum + (after?.checksum ?? 0) - (before?.checksum ?? 0)) >>> 0;
  }

  private unlist(handle: Handle | undefined, key: string): void {
    if (handle?.lock === "held") this.holders.delete(handle.path, key);
    if (handle?.lock === "waiting") this.waiting.delete(handle.path, key);
  }

  private first(keys: ReadonlySet<string>): Handle | undefined {
    for (const key of keys) return this.all.get(key)?.handle;
    return undefined;
  }

  private found(keys: ReadonlySet<string>): readonly Handle[] {
    // A loop is several times faster than `Array.from`, and the master comes here for every lock.
    const handles: Handle[] = [];
    for (const key of keys) handles.push(this.all.get(key)!.handle);
    return handles;
  }
}

export function keyOf(session: string, number: number): string {
  return `${session}/${number}`;
}

/** Approximate memory overhead of one handle, including its entries in the maps. */
const HANDLE_BYTES = 1400;

/**
 * Estimates a handle's memory in bytes. Each character of its strings counts as four bytes. A character takes up to two
 * bytes, and the handle may hold the string twice, because the result of its last change may repeat it.
 */
function sizeOf(handle: Handle | undefined): number {
  if (handle === undefined) return 0;
  return HANDLE_BYTES + 4 * (handle.path.length + handle.sequencer.length);
}
