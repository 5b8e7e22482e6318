/** Promises around IndexedDB, for a member's log and for the stored replicas of `quorate/crdt`. */

import { QuorateError } from "@quorate/calls";
import { asError } from "@quorate/kernel";

/** The parts of IndexedDB and Web Locks that we use. The packages are compiled without the types of the DOM. */
interface Browser {
  readonly indexedDB?: { open(name: string, version: number): Request<Database> };
  readonly IDBKeyRange: Record<"lowerBound" | "upperBound", (key: number, isOpen: boolean) => object>;
  readonly navigator?: {
    readonly locks?: {
      request(name: string, options: object, hold: (lock: object | null) => Promise<void>): Promise<void>;
    };
  };
}

interface Request<T> {
  readonly result: T;
  readonly error: Error | null;
  addEventListener(type: "success" | "error" | "upgradeneeded", listener: () => void): void;
}

export interface Database {
  readonly name: string;
  createObjectStore(name: string, options: object): void;
  transaction(store: string, mode: Mode, options: object): Transaction;
  addEventListener(type: "versionchange" | "close", listener: () => void): void;
  close(): void;
}

type Mode = "readonly" | "readwrite";

interface Transaction {
  readonly error: Error | null;
  objectStore(name: string): Store;
  addEventListener(type: "complete" | "abort", listener: () => void): void;
  commit(): void;
  abort(): void;
}

interface Store {
  add(value: unknown, key?: number): Request<number>;
  delete(range: object): void;
  getAll<T>(range?: object, count?: number): Request<T[]>;
  getAllKeys(range: object, count?: number): Request<number[]>;
}

// The cast is safe because callers check that IndexedDB and Web Locks exist before they use them.
export const browser = globalThis as unknown as Browser;

/**
 * Opens a database. If it is new, it gets these object stores, each with `storeOptions`.
 * @throws QuorateError `storage`
 */
export function openDatabase(name: string, stores: readonly string[], storeOptions: object = {}): Promise<Database> {
  return new Promise<Database>((resolve, reject) => {
    const request = browser.indexedDB!.open(name, 1);
    request.addEventListener("upgradeneeded", () => {
      for (const store of stores) request.result.createObjectStore(store, storeOptions);
    });
    request.addEventListener("error", () => reject(request.error));
    request.addEventListener("success", () => {
      const database = request.result;
      // Close the connection if somebody deletes the database, or the deletion would wait forever. Later transactions fail.
      database.addEventListener("versionchange", () => database.close());
      resolve(database);
    });
  }).catch((cause: unknown) => fail(`the database ${name} cannot be opened`, cause));
}

/**
 * Runs one transaction, and resolves to the result of `action` once it is durable. `action` makes all its requests at
 * once. The browser can then finish without the page, so a tab that is frozen or closed does not hold up the others.
 * @throws QuorateError `storage`
 */
export function transact<T>(database: Database, store: string, mode: Mode, action: (store: Store) => T): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    // By default a browser may report success before the data is on disk, where a power cut would lose it.
    const transaction = database.transaction(store, mode, { durability: "strict" });
    transaction.addEventListener("abort", () => reject(transaction.error ?? new Error("it was aborted")));
    try {
      const result = action(transaction.objectStore(store));
      transaction.addEventListener("complete", () => resolve(result));
      transaction.commit();
    } catch (error) {
      // Without this, the browser would commit the requests that `action` made before it threw.
      transaction.abort();
      throw error;
    }
  }).catch((cause: unknown) => fail(`a transaction in the database ${database.name} has failed`, cause));
}

function fail(what: string, cause: unknown): never {
  const { name, message } = asError(cause);
  throw new QuorateError("storage", `${what}: ${message || name}`, "never", { cause });
}
