/**
 * Manages one group's value files while the group runs. They are stored as `values/<group>-<name>-<number>.mdb` in the
 * data directory, each with a lock file. No file is created, and `lmdb` is not loaded, until the group has a large
 * value.
 */

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import { join } from "node:path";

import type { ValueDisk, ValueFile, ValueOwner } from "@quorate/consensus";
import { messageOf } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";
import { type Disk, diskError, loadLmdb, nodeDisk, syncDirectorySync } from "@quorate/storage";

import { HostError } from "../../core/errors.ts";
import { Database, isDamage, LOCK_SUFFIX, setAside } from "./database.ts";
import { type FileOptions, LmdbFile } from "./lmdb-file.ts";

export interface ValueDirectoryOptions {
  readonly dataDir: string;
  readonly group: number;
  readonly logger?: Pick<Log, "warn">;
  /** Called when a write has failed. */
  readonly onFailure: (error: unknown) => void;
  /** The file system through which the files are scanned for read errors. Default: the local disk. */
  readonly disk?: Disk;
  /** Loads the `lmdb` package. Default: `loadLmdb`. */
  readonly load?: () => unknown;
}

/** Returns the function that opens a group's values in this data directory, for `Dependencies.valuesOf`. */
export function valuesIn(dataDir: string): (options: Omit<ValueDirectoryOptions, "dataDir">) => ValueDirectory {
  return (options) => new ValueDirectory({ ...options, dataDir });
}

export class ValueDirectory implements ValueDisk {
  private readonly options: ValueDirectoryOptions;
  private readonly path: string;
  private readonly files = new Map<string, LmdbFile>();

  constructor(options: ValueDirectoryOptions) {
    this.options = options;
    this.path = join(options.dataDir, "values");
  }

  create(owner: ValueOwner): ValueFile | undefined {
    const loadError = this.loadError();
    if (loadError === "") return this.add(randomBytes(8).toString("hex"), owner, undefined);
    this.options.logger?.warn(`large values stay in memory, since ${loadError}`);
    return undefined;
  }

  /**
   * Opens the existing value file with this name.
   * @throws HostError if `lmdb` cannot be loaded; StorageError.
   */
  open(name: string, owner: ValueOwner): ValueFile {
    const loadError = this.loadError();
    if (loadError !== "") {
      const reason = `the values in ${this.path} cannot be read, since ${loadError}; nothing was modified`;
      throw new HostError({ code: "unusableData", reason });
    }
    const [number, ...copies] = this.list()
      .flatMap((file) => (file.name === name && file.isDatabase ? [file.number] : []))
      .toSorted((a, b) => a - b);
    if (number === undefined) return this.add(name, owner, undefined);
    const path = this.pathOf(name, number);
    let database: Database | undefined;
    try {
      for (const copy of copies) {
        for (const end of ["", LOCK_SUFFIX]) fs.rmSync(this.pathOf(name, copy) + end, { force: true });
      }
      database = new Database(path);
      return this.add(name, owner, { database, number });
    } catch (error) {
      void database?.close();
      if (!isDamage(error)) throw diskError("open", path, error);
      this.options.logger?.warn({ err: error }, `${path} is damaged`);
      setAside(path);
      return this.add(name, owner, undefined);
    }
  }

  removeOthers(): void {
    for (const { name, path } of this.list()) if (!this.files.has(name)) fs.rmSync(path);
  }

  /** Closes all files, and resolves when none is in use any more. Never rejects. */
  async close(): Promise<void> {
    await Promise.allSettled(Array.from(this.files.values(), (file) => file.close()));
  }

  /** Returns the reason why `lmdb` cannot be used, or "" if it can. */
  private loadError(): string {
    try {
      (this.options.load ?? loadLmdb)();
      return "";
    } catch (error) {
      const [cause] = messageOf(error).trim().split("\n");
      return `the package lmdb cannot be loaded (${cause}): install Quorate with its optional dependencies, and keep it out of bundles`;
    }
  }

  private add(name: string, owner: ValueOwner, found: FileOptions["found"]): LmdbFile {
    const { onFailure, dataDir, logger, disk = nodeDisk } = this.options;
    const create = (number: number): Database => {
      const path = this.pathOf(name, number);
      try {
        fs.mkdirSync(this.path, { recursive: true, mode: 0o700 });
        syncDirectorySync(dataDir);
        return new Database(path);
      } catch (error) {
        throw diskError("create", path, error);
      }
    };
    const file = new LmdbFile({ name, owner, found, create, disk, logger, onFailure });
    this.files.set(name, file);
    return file;
  }

  private pathOf(name: string, number: number): string {
    return join(this.path, `${this.options.group}-${name}-${number}.mdb`);
  }

  private list(): { path: string; name: string; number: number; isDatabase: boolean }[] {
    const pattern = new RegExp(`^${this.options.group}-(\\w+)-(\\d+)\\.mdb(-\\w+)?$`);
    return (fs.existsSync(this.path) ? fs.readdirSync(this.path) : []).flatMap((entry) => {
      const [, name, number, suffix] = pattern.exec(entry) ?? [];
      if (name === undefined) return [];
      const path = join(this.path, entry);
      return { path, name, number: Number(number), isDatabase: suffix === undefined };
    });
  }
}
