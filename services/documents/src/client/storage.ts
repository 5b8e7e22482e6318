/**
 * Keeps a document in a browser, in IndexedDB: it is there at once when the page opens, and can be edited without a
 * connection.
 */

import { mergeUpdates } from "@quorate/crdt/document";

/**
 * Where a program keeps its copies between two runs.
 * @example
 * const storage = { open: async (name) => copyInFile(`${name}.bin`) };
 */
export interface Storage {
  /** Opens the copy of a document. */
  open(name: string): Promise<StoredCopy>;
}

/**
 * The updates of one document in a {@link Storage}.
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

/** The parts of IndexedDB that are used here: the types of browsers are not available to programs for Node. */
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
/** With more records than this, loading replaces them by one. */
const MERGED = 100;

/**
 * @param prefix - Of the databases' names, to separate applications of one origin.
 * @throws Error if there is no IndexedDB here.
 * @example
 * const shared = new SharedDocument({ endpoints, name: "notes", doc, storage: indexedDbStorage() });
 */
export function indexedDbStorage(prefix: string = "quorate-documents"): Storage {
  const { indexedDB } = globalThis as { readonly indexedDB?: Factory };
  if (indexedDB === undefined)
    throw new Error("IndexedDB is not available here: indexedDbStorage works only in browsers");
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
      // Both in the transaction that has read them, so that another tab's update is not lost.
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
      reject(request.error instanceof Error ? request.error : new Error(String(request.error)));
    });
  });
}
