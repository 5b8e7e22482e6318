/**
 * Stores one state machine's large values on the node's disk. New values can wait in a buffer, because the write-ahead
 * log has them too. A single loop does all writes, in transactions of limited size. Each value is followed by a CRC-32
 * of its bytes, salted with its reference number.
 *
 * A file's LMDB databases are numbered. `defragment` copies the values to a new database with the next number, and then
 * deletes the old one. If a restart finds both, it uses the old one. A database whose tree is damaged cannot be
 * written, so its readable values are moved to a new one in the same way.
 */

import { crc32 } from "node:zlib";

import {
  type Scanned,
  type ValueFile,
  ValueLost,
  type ValueOwner,
  type ValueRef,
  type ValueSizes,
} from "@quorate/consensus";
import { budgetBytes } from "@quorate/net";
import type { Log } from "@quorate/net/log";
import { type Disk, scanBlocks, StorageError } from "@quorate/storage";

import { type Database, freeBytes, isDamage, setAside } from "./database.ts";
import { ValueCache } from "./value-cache.ts";
import { WriteBuffer } from "./write-buffer.ts";

/** A transaction starts once `FLUSH_BYTES` are buffered, and writers must wait once `FULL_BYTES` are. */
const FLUSH_BYTES = budgetBytes(2 << 20);
const FULL_BYTES = budgetBytes(16 << 20);
/** Maximum number of values that one transaction deletes. */
const DELETED_REFS = 2048;
/** How many values are read ahead or copied in one step. */
const STEP_REFS = 256;
/**
 * Before prefetching many values, we load one in every `SAMPLE_STRIDE` of them, to find out whether they are already in
 * memory.
 */
const SAMPLE_STRIDE = 16;
const CHECKSUM_BYTES = 4;
/** Disk space that defragmentation must leave free for the write-ahead log. */
const RESERVED_BYTES = 128 << 20;

const cache = new ValueCache(budgetBytes(16 << 20));

export interface FileOptions {
  readonly name: string;
  readonly owner: ValueOwner;
  readonly disk: Disk;
  readonly logger: Pick<Log, "warn"> | undefined;
  /** The existing database and its number, or undefined if the file is new. */
  readonly found: { readonly database: Database; readonly number: number } | undefined;
  /** Creates the database with the given number for this file. */
  readonly create: (number: number) => Database;
  /** Called when a write has failed. No further writes are made after that. */
  readonly onFailure: (error: unknown) => void;
}

interface Copy {
  readonly done: Promise<void>;
  readonly settle: (error?: unknown) => void;
  database?: Database;
  /** The reference of the last value that was copied. */
  lastRef: ValueRef;
}

export class LmdbFile implements ValueFile {
  readonly name: string;
  readonly lastRef: ValueRef;
  readonly undeleted: (readonly ValueRef[])[] = [];
  private readonly options: FileOptions;
  private database: Database | undefined;
  private number: number;
  private buffer = new WriteBuffer();
  /**
   * Repaired values with their checksums, held until they are durable. They cannot go into {@link buffer}, which only
   * accepts values in ascending order of their reference numbers.
   */
  private readonly replacements = new Map<ValueRef, Buffer>();
  /** Values with a reference number up to this one are written at once, without waiting for the buffer to fill. */
  private urgentRef: ValueRef = 0;
  /**
   * {@link undeleted} is a queue of lists of values to delete. This is how many values of its first list are already
   * deleted.
   */
  private deleted = 0;
  private copy: Copy | undefined;
  /** Work that must not overlap with a transaction, and so waits for its turn in the loop that does all writes. */
  private readonly exclusive: (() => Promise<void>)[] = [];
  private writing: Promise<void> | undefined;
  private hasFailed = false;
  /**
   * The latest prefetch of values from disk. Only one prefetch runs at a time, because the write-ahead log needs the
   * same thread pool.
   */
  private reading: Promise<void> = Promise.resolve();
  private closing: Promise<void> | undefined;

  constructor(options: FileOptions) {
    this.options = options;
    this.name = options.name;
    this.database = options.found?.database;
    this.number = options.found?.number ?? 1;
    this.lastRef = this.database?.lastRef() ?? 0;
  }

  get isFull(): boolean {
    return this.buffer.bytes >= FULL_BYTES;
  }

  write(ref: ValueRef, bytes: Uint8Array): void {
    fill(this.buffer.add(ref, bytes.length + CHECKSUM_BYTES), ref, bytes);
    if (this.buffer.bytes >= FLUSH_BYTES) this.wake();
  }

  replace(ref: ValueRef, bytes: Uint8Array): void {
    const stored = Buffer.allocUnsafe(bytes.length + CHECKSUM_BYTES);
    fill(stored, ref, bytes);
    this.replacements.set(ref, stored);
    this.wake();
  }

  read(ref: ValueRef): Uint8Array {
    const cached = cache.get(this.name, ref);
    if (cached !== undefined) return cached;
    const value = this.peek(ref).slice();
    cache.add(this.name, ref, value);
    return value;
  }

  peek(ref: ValueRef): Uint8Array {
    const buffered = this.buffer.get(ref) ?? this.replacements.get(ref);
    return buffered === undefined ? this.load(ref) : withoutChecksum(buffered);
  }

  prefetch(refs: readonly ValueRef[]): Promise<void> | undefined {
    const cold = refs.filter((ref) => !this.buffer.get(ref) && !cache.has(this.name, ref));
    return cold.length === 0 ? undefined : this.readAhead(cold);
  }

  async scan(offset: number, mayErase: boolean): Promise<Scanned> {
    const { database, options } = this;
    if (database === undefined) return { bytes: 0 };
    const { path } = database;
    const scan = (erases: boolean) => scanBlocks(options.disk, path, offset, erases);
    try {
      const { bytes, unreadableBytes } = await scan(false);
      if (unreadableBytes === 0) return { bytes };
      // The blocks are read once more before they are erased, because LMDB may have written new values to them.
      const erase = (): Promise<unknown> =>
        scan(true).catch((err: unknown) =>
          options.logger?.warn({ err }, `cannot erase the unreadable blocks of ${path}`),
        );
      if (mayErase) await this.exclusively(erase);
      return { bytes, unreadable: { path, isErased: mayErase && (await scan(false)).unreadableBytes === 0 } };
    } catch (error) {
      // A database that has been replaced or closed in the meantime needs no scan.
      if (database !== this.database || !this.isOpen) return { bytes: 0 };
      throw error;
    }
  }

  sync(ref: ValueRef): boolean {
    this.urgentRef = Math.max(this.urgentRef, ref);
    this.wake();
    return this.buffer.firstRef > ref;
  }

  delete(refs: readonly ValueRef[]): void {
    this.undeleted.push(refs);
    this.wake();
  }

  defragment(): Promise<void> | undefined {
    if (this.database === undefined || !this.isOpen) return undefined;
    if (this.copy !== undefined) return this.copy.done;
    let settle!: Copy["settle"];
    const done = new Promise<void>((resolve, reject) => {
      settle = (error) => (error === undefined ? resolve() : reject(error));
    });
    this.copy = { done, settle, lastRef: 0 };
    this.wake();
    return done;
  }

  remove(): void {
    this.closing ??= this.finish(true).catch(this.options.onFailure);
  }

  /**
   * Closes the file and drops the values that are not written yet, as a crash would. Resolves when the files are no
   * longer in use.
   */
  close(): Promise<void> {
    return (this.closing ??= this.finish(false));
  }

  sizes(): ValueSizes {
    const { diskBytes = 0, usedBytes = 0 } = (this.isOpen && this.database?.sizes()) || {};
    return { memoryBytes: this.buffer.bytes + cache.bytesOf(this.name), diskBytes, usedBytes };
  }

  private get isOpen(): boolean {
    return this.closing === undefined && !this.hasFailed;
  }

  private load(ref: ValueRef): Uint8Array {
    if (this.closing !== undefined) throw this.lost(ref, "is no longer available");
    let stored: Uint8Array | undefined;
    try {
      stored = this.database?.get(ref);
    } catch (error) {
      throw this.lost(ref, `cannot be read (${String(error)})`, error);
    }
    if (stored === undefined || stored.length < CHECKSUM_BYTES) throw this.lost(ref, "is missing");
    const value = withoutChecksum(stored);
    if (checksumOf(stored) !== crc32(value, ref >>> 0)) throw this.lost(ref, "is damaged");
    return value;
  }

  private lost(ref: ValueRef, how: string, cause?: unknown): ValueLost {
    return new ValueLost(`value ${ref} in ${this.database?.path ?? this.name} ${how}`, { cause });
  }

  /**
   * Makes the operating system load these values into its page cache, so that reading them does not block the thread.
   * They are usually cached already, and prefetching each one would make a long list about 50% more expensive. So for
   * many values, we prefetch a sample first. If the sample causes no disk access, we skip the rest, because few of them
   * can be on disk.
   */
  private async readAhead(refs: readonly ValueRef[]): Promise<void> {
    if (refs.length > STEP_REFS) {
      const faults = process.resourceUsage().majorPageFault;
      await this.pageIn(refs.filter((_, index) => index % SAMPLE_STRIDE === 0));
      if (process.resourceUsage().majorPageFault === faults) return;
    }
    await this.pageIn(refs);
  }

  private async pageIn(refs: readonly ValueRef[]): Promise<void> {
    for (let at = 0; at < refs.length; at += STEP_REFS) {
      const step = () => this.database?.prefetch(refs.slice(at, at + STEP_REFS));
      // Ignore errors here, because the real read that follows will report them.
      await (this.reading = this.reading.then(step).catch(() => {}));
    }
  }

  private get isCommitDue(): boolean {
    return this.buffer.bytes >= FLUSH_BYTES || this.buffer.firstRef <= this.urgentRef || this.mayChange;
  }

  /**
   * Whether there are pending deletions or repairs that may be written now. They are held back while defragmentation
   * copies the values, because the copy would miss changes to values that it already contains.
   */
  private get mayChange(): boolean {
    return this.undeleted.length + this.replacements.size > 0 && this.copy?.database === undefined;
  }

  private get hasWork(): boolean {
    return this.isOpen && (this.isCommitDue || this.copy !== undefined || this.exclusive.length > 0);
  }

  /** Runs `work`, which must not reject, between two transactions. It is dropped if the file closes first. */
  private exclusively(work: () => Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      this.exclusive.push(() => work().then(() => resolve()));
      this.wake();
      // The loop ends only when no work is left, or the file has closed.
      void (this.writing ?? Promise.resolve()).then(resolve);
    });
  }

  private wake(): void {
    if (this.writing === undefined && this.hasWork) this.writing = this.run();
  }

  private async run(): Promise<void> {
    // Yield first, so that the write does not run inside a protocol handler.
    await Promise.resolve();
    try {
      while (this.hasWork) {
        for (const work of this.exclusive.splice(0)) await work();
        const writtenBytes = this.isCommitDue ? await this.commit() : 0;
        if (this.copy === undefined || this.mayChange) continue;
        if (await this.copyMore(this.copy, FLUSH_BYTES + writtenBytes)) await this.switchToCopy();
      }
    } catch (error) {
      this.hasFailed = true;
      this.copy?.settle(error);
      this.options.onFailure(error);
    }
    this.writing = undefined;
  }

  /** Writes the buffer, the replacements and some deletions. Returns the bytes written. */
  private async commit(): Promise<number> {
    const written = this.buffer.take();
    const replaced = this.mayChange ? [...this.replacements] : [];
    const deleted: ValueRef[] = [];
    let [lists, offset] = [0, this.deleted];
    while (this.mayChange && lists < this.undeleted.length && deleted.length < DELETED_REFS) {
      const list = this.undeleted[lists]!;
      const part = list.slice(offset, offset + DELETED_REFS - deleted.length);
      deleted.push(...part);
      offset += part.length;
      if (offset === list.length) [lists, offset] = [lists + 1, 0];
    }
    this.database ??= this.options.create(this.number);
    const values = written.values.concat(replaced);
    try {
      await this.database.commit(values, deleted);
    } catch (error) {
      if (!(error instanceof StorageError) || !isDamage(error.cause)) throw error;
      await this.salvage(error);
      await this.database.commit(values, deleted);
    }
    for (const [ref] of replaced) this.replacements.delete(ref);
    this.buffer.free(written);
    this.undeleted.splice(0, lists);
    this.deleted = offset;
    return written.bytes;
  }

  /**
   * Moves the values that can still be read from a damaged database to a new one. The others are then missing, and the
   * replica fetches them from other members.
   */
  private async salvage(damage: StorageError): Promise<void> {
    const { options, copy } = this;
    const from = this.database!;
    this.copy = undefined;
    copy?.settle(damage);
    await copy?.database?.remove();
    const refs = options.owner.keptRefs().filter((ref) => ref < this.buffer.firstRef);
    const to = options.create(this.number + 1);
    let lost = 0;
    try {
      for (let at = 0; at < refs.length;) {
        if (!this.isOpen) throw damage;
        const written: [ValueRef, Buffer][] = [];
        for (let bytes = 0; bytes < FLUSH_BYTES && at < refs.length; at++) {
          const stored = from.tryCopy(refs[at]!);
          if (stored === undefined) lost++;
          else written.push([refs[at]!, stored]);
          bytes += stored?.length ?? 0;
        }
        await to.commit(written);
      }
    } catch (error) {
      await to.remove();
      throw error;
    }
    this.database = to;
    this.number++;
    // If most values are lost, then only the way to them is damaged. Their bytes are kept, as they may be the only
    // copy.
    if (2 * lost > refs.length) setAside(from.path);
    await from.remove();
    const text = `${from.path} was damaged, and has been replaced by a file that lacks ${lost} of its ${refs.length} values`;
    options.logger?.warn({ err: damage }, text);
  }

  /**
   * Copies the next values for defragmentation, and returns whether the copy is complete. If this fails, the copy is
   * abandoned and the file stays as it was.
   */
  private async copyMore(copy: Copy, maxBytes: number): Promise<boolean> {
    const from = this.database!;
    try {
      if (!copy.database && freeBytes(from.path) < from.sizes().usedBytes + RESERVED_BYTES) {
        throw new StorageError({ code: "diskFull", operation: "copy", path: from.path });
      }
      copy.database ??= this.options.create(this.number + 1);
      const written: [ValueRef, Buffer][] = [];
      for (let bytes = 0; bytes < maxBytes;) {
        const refs = from.refsAfter(copy.lastRef, STEP_REFS);
        if (refs.length === 0) break;
        await this.readAhead(refs);
        for (const ref of refs) {
          if (bytes >= maxBytes) break;
          const shared = from.get(ref)!;
          const stored = Buffer.copyBytesFrom(shared, 0, shared.length);
          written.push([ref, stored]);
          bytes += stored.length;
          copy.lastRef = ref;
        }
      }
      await copy.database.commit(written);
      return from.refsAfter(copy.lastRef, 1).length === 0;
    } catch (error) {
      await copy.database?.remove();
      this.copy = undefined;
      copy.settle(error);
      return false;
    }
  }

  /**
   * Switches to the defragmented database. Nothing is written until the old database is deleted, because a restart
   * would still open the old one.
   */
  private async switchToCopy(): Promise<void> {
    const [former, copy] = [this.database!, this.copy!];
    this.database = copy.database;
    this.number++;
    await former.remove();
    this.copy = undefined;
    copy.settle();
  }

  private async finish(isRemoved: boolean): Promise<void> {
    await this.writing;
    const { copy, database } = this;
    cache.forget(this.name);
    this.buffer = new WriteBuffer();
    copy?.settle(new StorageError({ code: "closed", path: database?.path ?? this.name }));
    if (copy?.database !== database) await copy?.database?.remove();
    await (isRemoved ? database?.remove() : database?.close());
  }
}

/** Writes a value and its checksum. */
function fill(stored: Buffer, ref: ValueRef, bytes: Uint8Array): void {
  stored.set(bytes);
  stored.writeUInt32LE(crc32(bytes, ref >>> 0), bytes.length);
}

/** Reads the little-endian checksum at the end of a stored value. */
function checksumOf(stored: Uint8Array): number {
  const at = stored.length - CHECKSUM_BYTES;
  const low = stored[at]! | (stored[at + 1]! << 8) | (stored[at + 2]! << 16);
  return low + stored[at + 3]! * 2 ** 24;
}

function withoutChecksum({ buffer, byteOffset, length }: Uint8Array): Uint8Array {
  return new Uint8Array(buffer, byteOffset, length - CHECKSUM_BYTES);
}
