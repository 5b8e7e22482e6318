/**
 * Keeps a document in the browser's IndexedDB, so that it is available as soon as the page opens and can be edited
 * offline.
 */

import { mergeUpdates } from "@quorate/crdt/document";
import { browser, type Database, openDatabase, transact } from "@quorate/host/indexed-db";

/**
 * Where a program keeps its documents locally between runs.
 * @example
 * const storage = { open: async (name) => copyInFile(`${name}.bin`) };
 */
export interface DocumentStorage {
  /** Opens the locally stored copy of a document. */
  open(name: string): Promise<StoredCopy>;
}

/**
 * The updates of one document in a {@link DocumentStorage}.
 * @example
 * const copyInFile = (file) => ({
 *   load: async () => (existsSync(file) ? readFileSync(file) : undefined),
 *   add: async (update) => {
 *     const all = existsSync(file) ? Y.mergeUpdates([readFileSync(file), update]) : update;
 *     writeFileSync(`${file}.new`, all);
 *     renameSync(`${file}.new`, file);
 *   },
 *   close: () => {},
 * });
 */
export interface StoredCopy {
  /** Everything that is stored, as one update; undefined if there is nothing. */
  load(): Promise<Uint8Array | undefined>;
  add(update: Uint8Array): Promise<void>;
  close(): void;
}

const RECORDS = "updates";
/** If a document has more records than this, loading it merges them into one. */
const MERGED = 100;

/**
 * Creates a storage that keeps each document in an IndexedDB database.
 * @param prefix - The prefix of the database names. It separates applications that share an origin.
 * @throws TypeError if there is no IndexedDB here.
 * @example
 * const shared = new SharedDocument({ endpoints, name: "notes", doc, storage: indexedDbDocumentStorage() });
 */
export function indexedDbDocumentStorage(prefix: string = "quorate-documents"): DocumentStorage {
  if (typeof prefix !== "string") throw new TypeError("the prefix must be a string");
  if (browser.indexedDB === undefined)
    throw new TypeError("IndexedDB is not available here: indexedDbDocumentStorage works only in browsers");
  return {
    open: async (name) =>
      new IndexedDbCopy(await openDatabase(`${prefix}/${name}`, [RECORDS], { autoIncrement: true })),
  };
}

class IndexedDbCopy implements StoredCopy {
  private readonly database: Database;

  constructor(database: Database) {
    this.database = database;
  }

  async load(): Promise<Uint8Array | undefined> {
    const [updates, keys] = await transact(this.database, RECORDS, "readonly", (records) => [
      records.getAll<Uint8Array>(),
      records.getAllKeys(),
    ]);
    if (updates.length === 0) return undefined;
    const merged = updates.length === 1 ? updates[0]! : mergeUpdates(updates);
    if (updates.length > MERGED) {
      // Replace only the records that were read, because another tab may have added more since. If this fails, as on a
      // full disk, the records stay as they are, and the next load tries again.
      const lastKey = keys.at(-1)!;
      await transact(this.database, RECORDS, "readwrite", (records) => [
        records.delete(browser.IDBKeyRange.upperBound(lastKey, false)),
        records.add(merged, lastKey),
      ]).catch(() => {});
    }
    return merged;
  }

  async add(update: Uint8Array): Promise<void> {
    // Each keystroke is a transaction, so they would queue up if each waited for the disk.
    await transact(this.database, RECORDS, "readwrite", (records) => [records.add(update)], "relaxed");
  }

  close(): void {
    this.database.close();
  }
}
