/** A store on disk: a LevelDB database in one directory. */

import { HostError } from "@quorate/host";
import { ClassicLevel } from "classic-level";

import type { Change, Store } from "./store.ts";

export class LevelStore implements Store {
  private readonly database: ClassicLevel<string, Uint8Array>;

  private constructor(database: ClassicLevel<string, Uint8Array>) {
    this.database = database;
  }

  /**
   * Opens the database in `path`, or creates it.
   * @throws HostError if the directory is in use or damaged.
   */
  static async open(path: string): Promise<LevelStore> {
    const encodings = { keyEncoding: "utf8", valueEncoding: "view" } as const;
    const database = new ClassicLevel<string, Uint8Array>(path, encodings);
    try {
      await database.open();
    } catch (error) {
      // Report the underlying cause, because the error itself only says that the database failed to open.
      const { cause = error } = error as Error;
      const reason = cause instanceof Error ? cause.message : String(cause);
      throw new HostError({
        code: "configuration",
        reason:
          `the chain in ${path} cannot be opened: ${reason}. ` +
          "If it is damaged, replace that directory by a copy from another member, which is stopped while it is copied",
      });
    }
    return new LevelStore(database);
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.database.get(key);
  }

  keysAfter(key: string, count: number): Promise<readonly string[]> {
    return this.database.keys({ gt: key, limit: count }).all();
  }

  /** Writes the changes atomically. They are synced to disk when the promise resolves. */
  write(changes: readonly Change[]): Promise<void> {
    const operations = changes.map(([key, value]) => {
      return value === undefined
        ? ({ type: "del", key } as const)
        : ({ type: "put", key, value } as const);
    });
    return this.database.batch(operations, { sync: true });
  }

  close(): Promise<void> {
    return this.database.close();
  }
}
