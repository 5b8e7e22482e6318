/**
 * Keeps a document in the browser's IndexedDB, so that it is available as soon as the page opens and can be edited
 * offline.
 */

import { asError } from "@quorate/kernel";
import { mergeUpdates } from "@quorate/crdt/document";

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

/**
 * The parts of IndexedDB that this file uses. They are declared here because Node programs lack the browser's type
 * definitions.
 */
interface Request<T> {
  readonly result: T;
  readonly error: unknown;
  addEventListener(event: "success" | "error" | "upgradeneeded", listener: () => void): void;
}

interface Records {
  getAll(): Request<Uint8Array[]>;
  add(value: Uint8Array): Request<unknown>;
  clear(): Request<unknown>;
}

interface Database {
  createObjectStore(name: string, options: { readonly autoIncrement: boolean }): unknown;
  transaction(
    stores: string,
    mode: "readwrite",
    options?: { readonly durability: "strict" },
  ): { objectStore(name: string): Records };
  close(): void;
}

interface Factory {
  open(name: string, version: number): Request<Database>;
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
  const { indexedDB } = globalThis as { readonly indexedDB?: Factory };
  if (typeof prefix !== "string") throw new TypeError("the prefix must be a string");
  if (indexedDB === undefined)
    throw new TypeError("IndexedDB is not available here: indexedDbDocumentStorage works only in browsers");
  return {
    open: async (name) => {
      const request = indexedDB.open(`${prefix}/${name}`, 1);
      request.addEventListener("upgradeneeded", () => {
        request.result.createObjectStore(RECORDS, { autoIncrement: true });
      });
      return new IndexedDbCopy(await resultOf(request));
    },
  };
}

class IndexedDbCopy implements StoredCopy {
  private readonly database: Database;

  constructor(database: Database) {
    this.database = database;
  }

  async load(): Promise<Uint8Array | undefined> {
    const records = this.records();
    const updates = await resultOf(records.getAll());
    if (updates.length === 0) return undefined;
    const merged = updates.length === 1 ? updates[0]! : mergeUpdates(updates);
    if (updates.length > MERGED) {
      // Clear and add in the same transaction that read the records, so that an update from another tab is not lost.
      void records.clear();
      await resultOf(records.add(merged));
    }
    return merged;
  }

  async add(update: Uint8Array): Promise<void> {
    await resultOf(this.records().add(update));
  }

  close(): void {
    this.database.close();
  }

  private records(): Records {
    return this.database.transaction(RECORDS, "readwrite").objectStore(RECORDS);
  }
}

function resultOf<T>(request: Request<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.addEventListener("success", () => resolve(request.result));
    request.addEventListener("error", () => {
      reject(asError(request.error));
    });
  });
}
