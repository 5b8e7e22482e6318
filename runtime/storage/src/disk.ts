/**
 * The few file system operations that storage needs. Tests replace them with a simulated disk that has torn writes, a
 * limited size and power failures.
 *
 * The log writes its batches through the callback interface. The cold paths (opening, starting a new segment,
 * checkpoints) use `Files`, which returns promises and puts the operation and the path into its errors.
 */

import { isError } from "@quorate/kernel";
import { basename } from "node:path";

import { diskError, errnoOf } from "./errors.ts";

/** Called once, with an error or null. */
export type Done = (error: Error | null) => void;
/** Called once, with an error or null, and the result. */
export type Callback<T> = (error: Error | null, value: T | undefined) => void;

/**
 * Modes for opening a file: `create` creates a new file for reading and writing, and fails if it
 * exists; `read` only reads; `log` reads and overwrites an existing file, mostly with
 * `writeDurably`.
 */
export type OpenMode = "create" | "read" | "log";

/** An open file. Offsets and lengths are in bytes. There is at most one write to a file at a time. */
export interface DiskFile {
  /**
   * Reads up to `length` bytes at `position` into the start of `into`. The result is the number of
   * bytes read, 0 at the end of the file.
   */
  read(into: Uint8Array, length: number, position: number, done: Callback<number>): void;
  /** Writes the first `length` bytes of `from` completely at `position`. They are durable only after `sync`. */
  write(from: Uint8Array, length: number, position: number, done: Done): void;
  /** Like `write`, but the bytes are durable when it calls back. The file must have been opened in `log` mode. */
  writeDurably(from: Uint8Array, length: number, position: number, done: Done): void;
  /** Makes the file's content and size durable. */
  sync(done: Done): void;
  size(done: Callback<number>): void;
  close(done: Done): void;
}

/** A file system. Created, renamed and removed directory entries are durable after `syncDirectory`. */
export interface Disk {
  open(path: string, mode: OpenMode, done: Callback<DiskFile>): void;
  /** Replaces `to` if it exists. */
  rename(from: string, to: string, done: Done): void;
  unlink(path: string, done: Done): void;
  /** Creates one directory; fails with `EEXIST` if it exists. */
  makeDirectory(path: string, done: Done): void;
  /** The names in a directory, unordered. */
  list(path: string, done: Callback<readonly string[]>): void;
  syncDirectory(path: string, done: Done): void;
}

/**
 * A promise-based wrapper around `Disk`, for code that is not performance-critical. Its errors name the operation and
 * the path.
 */
export class Files {
  private readonly disk: Disk;

  constructor(disk: Disk) {
    this.disk = disk;
  }

  async open(path: string, mode: OpenMode): Promise<OpenFile> {
    const verb = mode === "create" ? "create" : "open";
    return new OpenFile(path, await resultOf<DiskFile>(verb, path, (done) => this.disk.open(path, mode, done)));
  }

  rename(from: string, to: string): Promise<void> {
    return completionOf("rename", from, (done) => this.disk.rename(from, to, done));
  }

  unlink(path: string): Promise<void> {
    return completionOf("delete", path, (done) => this.disk.unlink(path, done));
  }

  /** Creates a directory. Resolves to whether it is new. */
  makeDirectory(path: string): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.disk.makeDirectory(path, (error) => {
        if (error === null) resolve(true);
        else if (errnoOf(error) === "EEXIST") resolve(false);
        else reject(diskError("create", path, error));
      });
    });
  }

  list(path: string): Promise<readonly string[]> {
    return resultOf<readonly string[]>("list", path, (done) => this.disk.list(path, done));
  }

  syncDirectory(path: string): Promise<void> {
    return completionOf("sync", path, (done) => this.disk.syncDirectory(path, done));
  }

  /**
   * The content of a small file, or undefined if it does not exist.
   *
   * @param limit - Maximum number of bytes to read.
   */
  async readSmall(path: string, limit: number): Promise<Uint8Array | undefined> {
    let file: OpenFile;
    try {
      file = await this.open(path, "read");
    } catch (error) {
      if (isError(error) && errnoOf(error.cause) === "ENOENT") return undefined;
      throw error;
    }
    try {
      return await file.read(0, Math.min(limit, await file.size()));
    } finally {
      await file.close();
    }
  }

  /** Writes a small file under a temporary name, syncs it and renames it; `directory` contains both names. */
  async replaceSmall(directory: string, path: string, content: Uint8Array): Promise<void> {
    const aside = `${path}.tmp`;
    const names = await this.list(directory);
    if (names.includes(basename(aside))) await this.unlink(aside);
    const file = await this.open(aside, "create");
    try {
      await file.write(content, content.length, 0);
      await file.sync();
    } finally {
      await file.close();
    }
    await this.rename(aside, path);
    await this.syncDirectory(directory);
  }
}

/** A promise-based wrapper around an open file. Performance-critical code uses the callbacks of `raw` instead. */
export class OpenFile {
  /** The file's path, for error messages. Whoever renames the file must update it. */
  path: string;
  readonly raw: DiskFile;

  constructor(path: string, raw: DiskFile) {
    this.path = path;
    this.raw = raw;
  }

  /** Reads `length` bytes at `position` into a new buffer; fewer only at the end of the file. */
  read(position: number, length: number): Promise<Uint8Array> {
    return this.readInto(new Uint8Array(length), position);
  }

  /** As {@link read}, into `bytes`. Returns the part that was filled. */
  async readInto(bytes: Uint8Array, position: number): Promise<Uint8Array> {
    const { length } = bytes;
    let filled = 0;
    while (filled < length) {
      const rest = filled === 0 ? bytes : bytes.subarray(filled);
      const at = position + filled;
      const count = await resultOf<number>("read", this.path, (done) => this.raw.read(rest, rest.length, at, done));
      if (count === 0) break;
      filled += count;
    }
    return filled === length ? bytes : bytes.subarray(0, filled);
  }

  write(from: Uint8Array, length: number, position: number): Promise<void> {
    return completionOf("write", this.path, (done) => this.raw.write(from, length, position, done));
  }

  writeDurably(from: Uint8Array, length: number, position: number): Promise<void> {
    return completionOf("write", this.path, (done) => this.raw.writeDurably(from, length, position, done));
  }

  sync(): Promise<void> {
    return completionOf("sync", this.path, (done) => this.raw.sync(done));
  }

  size(): Promise<number> {
    return resultOf<number>("measure", this.path, (done) => this.raw.size(done));
  }

  close(): Promise<void> {
    return completionOf("close", this.path, (done) => this.raw.close(done));
  }
}

function completionOf(operation: string, path: string, run: (done: Done) => void): Promise<void> {
  return new Promise((resolve, reject) => {
    run((error) => {
      if (error === null) resolve();
      else reject(diskError(operation, path, error));
    });
  });
}

function resultOf<T>(operation: string, path: string, run: (done: Callback<T>) => void): Promise<T> {
  return new Promise((resolve, reject) => {
    run((error, value) => {
      if (error === null && value !== undefined) resolve(value);
      else reject(diskError(operation, path, error ?? new Error("no result")));
    });
  });
}
