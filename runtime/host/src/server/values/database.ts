/**
 * One LMDB database that maps value references to bytes. Reads are synchronous, while writes and read-ahead use Node's
 * thread pool.
 *
 * LMDB maps its files into memory, and the process is killed if it touches a page that the file system cannot provide.
 * So the lock file's blocks are allocated before it is mapped, and a truncated database file is extended with zeros.
 */

import { isError } from "@quorate/kernel";
import fs from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";

import type { ValueRef, ValueSizes } from "@quorate/consensus";
import { diskError, loadLmdb, nodeDisk, StorageError, syncDirectorySync } from "@quorate/storage";

export const LOCK_SUFFIX = "-lock";
/** Size of the lock file, which is enough for LMDB's default number of readers. */
const LOCK_BYTES = 16 << 10;
/**
 * If the disk fills up during a write, LMDB only reports a general I/O error (EIO). So after an error, the disk counts
 * as full if fewer than this many bytes are free.
 */
const FULL_BYTES = 1 << 20;
/**
 * A write to LMDB only begins if it leaves this much disk space for the write-ahead log. Checking first also keeps LMDB
 * from printing an error of its own into the node's output.
 */
const SPARE_BYTES = 4 << 20;

interface Statistics {
  readonly pageSize: number;
  readonly lastPageNumber: number;
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
}

export class Database {
  readonly path: string;
  private readonly lmdb: ReturnType<typeof openLmdb>;
  private isClosed = false;

  /**
   * Opens or creates a database.
   * @throws Error of the file system or of LMDB; see {@link isDamage}.
   */
  constructor(path: string) {
    this.path = path;
    const lock = path + LOCK_SUFFIX;
    const lockBytes = fs.statSync(lock, { throwIfNoEntry: false })?.size ?? 0;
    if (lockBytes < LOCK_BYTES) fs.writeFileSync(lock, new Uint8Array(LOCK_BYTES));
    this.lmdb = openLmdb(path);
    const { diskBytes } = this.sizes();
    if (fs.statSync(path).size < diskBytes) fs.truncateSync(path, diskBytes);
    syncDirectorySync(dirname(path));
  }

  /** Returns the highest reference in the database, or 0 if it is empty. */
  lastRef(): ValueRef {
    const [last = 0] = this.lmdb.getKeys({ reverse: true, limit: 1 });
    return last;
  }

  /** Lists references in ascending order. LMDB aborts the process if this passes a damaged page of its tree. */
  refsAfter(ref: ValueRef, limit: number): ValueRef[] {
    return [...this.lmdb.getKeys({ start: ref + 1, limit })];
  }

  /**
   * Reads a value without copying it. The bytes are valid only until the next read from any database, or until the end
   * of this turn of the event loop. The result may be the library's shared buffer with only its `length` property
   * changed, so make a view of that length before passing it on.
   */
  get(ref: ValueRef): Uint8Array | undefined {
    try {
      return this.lmdb.getBinaryFast(ref);
    } catch (error) {
      // After a damaged page, LMDB fails all further reads of the same transaction, also those of intact values.
      this.lmdb.resetReadTxn();
      throw error;
    }
  }

  /** Returns a copy of a value's stored bytes, or undefined if it is missing or lies behind a damaged page. */
  tryCopy(ref: ValueRef): Buffer | undefined {
    try {
      const shared = this.get(ref);
      return shared && Buffer.copyBytesFrom(shared, 0, shared.length);
    } catch (error) {
      if (isDamage(error)) return undefined;
      throw error;
    }
  }

  /** Makes the operating system load the pages that hold these values. */
  async prefetch(refs: ValueRef[]): Promise<void> {
    if (!this.isClosed) await this.lmdb.prefetch(refs);
  }

  /** Writes and then deletes, in one durable transaction. @throws StorageError */
  async commit(written: readonly (readonly [ValueRef, Buffer])[], deleted: readonly ValueRef[] = []): Promise<void> {
    const { lmdb, path } = this;
    const bytes = written.reduce((sum, [, { length }]) => sum + length, 0);
    if (bytes > 0 && freeBytes(dirname(path)) < 2 * bytes + SPARE_BYTES) {
      throw new StorageError({ code: "diskFull", operation: "write", path });
    }
    try {
      await lmdb.batch(() => {
        for (const [ref, bytes] of written) void lmdb.put(ref, bytes);
        for (const ref of deleted) void lmdb.remove(ref);
      });
    } catch (error) {
      // The real cause is in a second promise, `commitError`, whose rejection must be handled.
      const { commitError } = error as { commitError?: Promise<unknown> };
      const cause = (await commitError?.catch((reason: unknown) => reason)) ?? error;
      if (freeBytes(dirname(path)) >= FULL_BYTES) throw diskError("write", path, cause);
      throw new StorageError({ code: "diskFull", operation: "write", path });
    }
  }

  sizes(): Omit<ValueSizes, "memoryBytes"> {
    // The library's types do not declare the fields of its statistics.
    const counts = this.lmdb.getStats() as Statistics;
    const used = counts.treeBranchPageCount + counts.treeLeafPageCount + counts.overflowPages;
    const diskBytes = (counts.lastPageNumber + 1) * counts.pageSize;
    return { diskBytes, usedBytes: used * counts.pageSize };
  }

  async close(): Promise<void> {
    if (this.isClosed) return;
    this.isClosed = true;
    await this.lmdb.close();
  }

  /** Closes the database, and deletes its files durably. */
  async remove(): Promise<void> {
    await this.close();
    await fs.promises.rm(this.path, { force: true });
    await fs.promises.rm(this.path + LOCK_SUFFIX, { force: true });
    // Sync asynchronously, because it can take long after a large file was deleted.
    await promisify(nodeDisk.syncDirectory.bind(nodeDisk))(dirname(this.path));
  }
}

/**
 * Whether an LMDB error means that the file is corrupt: MDB_PAGE_NOTFOUND, MDB_CORRUPTED, MDB_VERSION_MISMATCH,
 * MDB_INVALID, or the MDB_BAD_TXN that follows one of them.
 */
export function isDamage(error: unknown): boolean {
  const code = isError(error) && "code" in error ? error.code : undefined;
  return [-30_797, -30_796, -30_794, -30_793, -30_782].some((each) => each === code);
}

/**
 * Renames a damaged database, so that its values count as missing from the next start on. The renamed file is deleted
 * at a later start, once no state refers to it.
 */
export function setAside(path: string): void {
  fs.renameSync(path, `${path}-damaged`);
  fs.rmSync(path + LOCK_SUFFIX);
}

export function freeBytes(path: string): number {
  const { bavail, bsize } = fs.statfsSync(path);
  return bavail * bsize;
}

function openLmdb(path: string) {
  return loadLmdb().open<Buffer, ValueRef>({
    path,
    noSubdir: true,
    encoding: "binary",
    // Make a commit resolve only when it is durable.
    overlappingSync: false,
    // Turn off automatic batching, because its transactions create a promise whose rejection nothing can handle.
    eventTurnBatching: false,
  });
}
