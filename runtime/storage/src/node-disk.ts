/**
 * The real file system. A batch is made durable by *one* system call, a write
 * to a file opened with O_DSYNC, instead of a write and an fdatasync: one hop
 * through the thread pool less. Measured here (Node 20.20, 2 shared cores,
 * virtual disk, ext4, overwriting a preallocated file; p50/p99 in µs):
 *
 *     bytes      write+fdatasync   O_DSYNC write
 *     512        206/318           137/254
 *     4,096      138/252           133/227
 *     32,768     144/239           146/250
 *     131,072    193/325           172/271
 *     1,048,576  425/550           457/577
 *
 * So it is faster for small writes and not measurably slower for large ones. It is used on Linux
 * only: elsewhere (macOS flushes the drive's cache only on F_FULLFSYNC, which is what libuv's
 * fdatasync does there) a write is followed by fdatasync.
 */

import fs from "node:fs";

import { type Disk, type DiskFile, type Done, type Callback, type OpenMode } from "./disk.ts";

const ONE_CALL: boolean = process.platform === "linux";

/** The disk of this machine, through `node:fs`. */
export const nodeDisk: Disk = diskWith(true);

/**
 * The local disk without fsync, for tests. A killed process loses nothing, because the operating system has the data,
 * but a power failure loses the last writes.
 */
export const unsyncedDisk: Disk = diskWith(false);

function diskWith(isSynced: boolean): Disk {
  return {
    open(path: string, mode: OpenMode, done: Callback<DiskFile>): void {
      fs.open(path, flagsOf(mode, isSynced), 0o600, (error, descriptor) => {
        if (!error) done(null, new NodeFile(descriptor, isSynced));
        else done(error, undefined);
      });
    },
    rename(from: string, to: string, done: Done): void {
      fs.rename(from, to, orNull(done));
    },
    unlink(path: string, done: Done): void {
      fs.unlink(path, orNull(done));
    },
    makeDirectory(path: string, done: Done): void {
      fs.mkdir(path, 0o700, orNull(done));
    },
    list(path: string, done: Callback<readonly string[]>): void {
      fs.readdir(path, orNull(done));
    },
    syncDirectory(path: string, done: Done): void {
      // Windows cannot open a directory, and makes entries durable without a sync.
      if (isSynced && process.platform !== "win32") syncDirectory(path, done);
      else setImmediate(done, null);
    },
  };
}

/** Wraps a callback so that success is always reported as `null`. Deno reports some successes as `undefined`. */
function orNull<Result extends unknown[]>(done: (error: Error | null, ...result: Result) => void): typeof done {
  return (error, ...result) => done(error ?? null, ...result);
}

function syncDirectory(path: string, done: Done): void {
  fs.open(path, fs.constants.O_RDONLY, (error, descriptor) => {
    if (error) return done(error);
    fs.fsync(descriptor, (failure) => {
      fs.close(descriptor, (closing) => done(failure ?? closing ?? null));
    });
  });
}

function flagsOf(mode: OpenMode, isSynced: boolean): number {
  const { O_CREAT, O_EXCL, O_RDONLY, O_RDWR, O_DSYNC } = fs.constants;
  if (mode === "create") return O_CREAT | O_EXCL | O_RDWR;
  if (mode === "read") return O_RDONLY;
  return ONE_CALL && isSynced ? O_RDWR | O_DSYNC : O_RDWR;
}

/**
 * An open file on the local disk. There is only one write at a time, so its state is kept in fields, and writing a
 * batch needs no closure.
 */
class NodeFile implements DiskFile {
  private readonly descriptor: number;
  private readonly isSynced: boolean;
  private from: Uint8Array = new Uint8Array(0);
  /** Bytes of the current write that are done so far. `length` is its total size. */
  private written = 0;
  private length = 0;
  private position = 0;
  private durable = false;
  private done: Done | undefined;

  constructor(descriptor: number, isSynced: boolean) {
    this.descriptor = descriptor;
    this.isSynced = isSynced;
  }

  read(into: Uint8Array, length: number, position: number, done: Callback<number>): void {
    fs.read(this.descriptor, into, 0, length, position, orNull(done));
  }

  write(from: Uint8Array, length: number, position: number, done: Done): void {
    this.begin(from, length, position, false, done);
  }

  writeDurably(from: Uint8Array, length: number, position: number, done: Done): void {
    this.begin(from, length, position, true, done);
  }

  sync(done: Done): void {
    if (this.isSynced) fs.fsync(this.descriptor, orNull(done));
    else setImmediate(done, null);
  }

  size(done: Callback<number>): void {
    fs.fstat(this.descriptor, (error, stats) => {
      if (!error) done(null, stats.size);
      else done(error, undefined);
    });
  }

  close(done: Done): void {
    fs.close(this.descriptor, orNull(done));
  }

  private begin(from: Uint8Array, length: number, position: number, durable: boolean, done: Done): void {
    this.from = from;
    this.written = 0;
    this.length = length;
    this.position = position;
    this.durable = durable;
    this.done = done;
    this.step();
  }

  private step(): void {
    const { descriptor, from, written, length, position, onWritten } = this;
    fs.write(descriptor, from, written, length - written, position + written, onWritten);
  }

  /**
   * Continues after a partial write. The system may write fewer bytes than requested, so this repeats until all are
   * written or an error occurs.
   */
  private readonly onWritten = (error: Error | null, count: number): void => {
    if (error) return this.finish(error);
    this.written += count;
    if (this.written < this.length) {
      if (count === 0) return this.finish(new Error("the disk accepted no more bytes"));
      return this.step();
    }
    if (this.durable && this.isSynced && !ONE_CALL) fs.fdatasync(this.descriptor, this.onSynced);
    else this.finish(null);
  };

  private readonly onSynced = (error: Error | null): void => this.finish(error ?? null);

  private finish(error: Error | null): void {
    const { done } = this;
    this.done = undefined;
    this.from = new Uint8Array(0);
    done?.(error);
  }
}
