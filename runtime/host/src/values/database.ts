/**
 * One LMDB database, from references to bytes. Reads are synchronous; writes and read-ahead use the pool of threads.
 *
 * LMDB maps its files into memory, where an access that the file system cannot serve ends the process. So the lock file gets
 * its blocks before it is mapped, and a file that has lost its end is extended with zeros.
 */

import fs from "node:fs";
import { dirname } from "node:path";
import { promisify } from "node:util";

import type { ValueRef, ValueSizes } from "@quorate/consensus";
import { diskError, loadLmdb, nodeDisk, StorageError, syncDirectorySync } from "@quorate/storage";

export const LOCK_SUFFIX = "-lock";
/** Enough for the default number of readers. */
const LOCK_BYTES = 16 << 10;
/** LMDB reports a write that fits only in part as EIO. With less space than this, that was the cause. */
const FULL_BYTES = 1 << 20;
/** LMDB prints a failed write into the node's log. So none begins without this much room for the write-ahead log beside it. */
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

  /** The highest reference; 0 if there is none. */
  lastRef(): ValueRef {
    const [last = 0] = this.lmdb.getKeys({ reverse: true, limit: 1 });
    return last;
  }

  refsAfter(ref: ValueRef, limit: number): ValueRef[] {
    return [...this.lmdb.getKeys({ start: ref + 1, limit })];
  }

  /** The bytes are valid until the next read of any database, or the end of the turn. */
  get(ref: ValueRef): Buffer | undefined {
    const bytes = this.lmdb.getBinaryFast(ref);
    // The library shortens its shared buffer only by a property.
    return bytes && Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Has the operating system read the pages of these values. */
  async prefetch(refs: ValueRef[]): Promise<void> {
    if (!this.isClosed) await this.lmdb.prefetch(refs);
  }

  /** Writes and then deletes, in one durable transaction. @throws StorageError */
  async commit(
    written: readonly (readonly [ValueRef, Buffer])[],
    deleted: readonly ValueRef[] = [],
  ): Promise<void> {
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
      // The cause is the rejection of a second promise, which must be handled.
      const { commitError } = error as { commitError?: Promise<unknown> };
      const cause = (await commitError?.catch((reason: unknown) => reason)) ?? error;
      if (isDamage(cause)) setAside(path);
      if (freeBytes(dirname(path)) >= FULL_BYTES) throw diskError("write", path, cause);
      throw new StorageError({ code: "diskFull", operation: "write", path });
    }
  }

  sizes(): Omit<ValueSizes, "memoryBytes"> {
    // The library declares no fields.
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
    // After a large file, this may take long.
    await promisify(nodeDisk.syncDirectory.bind(nodeDisk))(dirname(this.path));
  }
}

/** Whether LMDB has found bytes that it did not write: MDB_PAGE_NOTFOUND, MDB_CORRUPTED, MDB_VERSION_MISMATCH, MDB_INVALID, or MDB_BAD_TXN after one of them. */
export function isDamage(error: unknown): boolean {
  const code = error instanceof Error && "code" in error ? error.code : undefined;
  return [-30_797, -30_796, -30_794, -30_793, -30_782].some((each) => each === code);
}

/** The values of a damaged database are missing in the next run. It is deleted at a start at which no state has its name. */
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
    // A commit resolves when it is durable, not before.
    overlappingSync: false,
    // Its transactions have a promise that nothing can handle when they fail.
    eventTurnBatching: false,
  });
}
