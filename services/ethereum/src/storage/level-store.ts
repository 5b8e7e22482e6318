/** A store on disk: a LevelDB database in one directory. */

import { messageOf } from "@quorate/kernel";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { HostError } from "@quorate/host";
import { ClassicLevel } from "classic-level";

import type { Change, KeyRange, Store } from "./store.ts";

/** Reads all entries of a store in batches, as they were when this object was created. */
export interface Entries {
  /** Resolves to the next batch, which is empty after the last one. */
  next(): Promise<readonly { readonly key: string; readonly value: Uint8Array }[]>;
  close(): Promise<void>;
}

/** A batch of {@link Entries} ends at this many entries or bytes, whichever comes first. */
const BATCH_ENTRIES = 5000;
const BATCH_BYTES = 1 << 20;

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
    mendCurrent(path);
    const database = new ClassicLevel<string, Uint8Array>(path, encodings);
    try {
      await database.open();
    } catch (error) {
      // Report the underlying cause, because the error itself only says that the database failed to open.
      const { cause = error } = error as Error;
      const reason = messageOf(cause);
      throw new HostError({
        code: "configuration",
        reason:
          `the chain in ${path} cannot be opened: ${reason}. ` +
          "If it is damaged, keep the data directory, and start with another --data-dir, into which the node downloads the chain from its peers",
      });
    }
    return new LevelStore(database);
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.database.get(key);
  }

  keys(range: KeyRange): Promise<readonly string[]> {
    return this.database.keys(range).all();
  }

  /** Writes the changes atomically. They are synced to disk when the promise resolves. */
  write(changes: readonly Change[]): Promise<void> {
    const operations = changes.map(([key, value]) => {
      return value === undefined ? ({ type: "del", key } as const) : ({ type: "put", key, value } as const);
    });
    return this.database.batch(operations, { sync: true });
  }

  /** Opens a snapshot of all entries. Later writes continue meanwhile, and do not appear in it. */
  entries(): Entries {
    const iterator = this.database.iterator({ highWaterMarkBytes: BATCH_BYTES, fillCache: false });
    return {
      next: async () => (await iterator.nextv(BATCH_ENTRIES)).map(([key, value]) => ({ key, value })),
      close: () => iterator.close(),
    };
  }

  /**
   * LevelDB only marks a key as deleted. Its space is freed when the file that holds it is rewritten, which this
   * forces.
   */
  compact(prefix: string): Promise<void> {
    return this.database.compactRange(prefix, `${prefix}\uFFFF`);
  }

  close(): Promise<void> {
    return this.database.close();
  }
}

/**
 * Writes LevelDB's file `CURRENT` again if it is damaged. It only names the manifest, and a store has a single manifest
 * unless it crashed while it was being opened.
 */
function mendCurrent(directory: string): void {
  const current = join(directory, "CURRENT");
  if (!existsSync(current)) return;
  const manifests = readdirSync(directory).filter((name) => /^MANIFEST-\d+$/.test(name));
  const content = `${manifests.join()}\n`;
  if (manifests.length !== 1 || readFileSync(current, "utf8") === content) return;
  writeFileSync(current, content, { flush: true });
}
