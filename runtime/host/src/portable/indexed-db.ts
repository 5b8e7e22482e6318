/** Promises around IndexedDB, for a member's log, the stored replicas of `quorate/crdt`, and offline documents. */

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
  readonly readyState: "pending" | "done";
  readonly result: T;
  readonly error: Error | null;
  addEventListener(type: "success" | "error" | "upgradeneeded", listener: () => void): void;
}

type Results<Requests extends readonly Request<unknown>[]> = { [I in keyof Requests]: Requests[I]["result"] };

export interface Database {
  readonly name: string;
  createObjectStore(name: string, options: object): void;
  transaction(stores: string | readonly string[], mode: Mode, options: object): Transaction;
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
  delete(range: object): Request<undefined>;
  getAll<T>(range?: object, count?: number): Request<T[]>;
  getAllKeys(range?: object, count?: number): Request<number[]>;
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
      // Close the connection if somebody deletes the database, or the deletion would wait forever. Later transactions
      // fail.
      database.addEventListener("versionchange", () => database.close());
      resolve(database);
    });
  }).catch((cause: unknown) => fail(`the database ${name} cannot be opened`, cause));
}

/** Whether a connection still accepts transactions. A browser may close one without the `close` event. */
export function isConnected(database: Database): boolean {
  try {
    // We probe with a transaction that has no stores. The browser always refuses it, but with a different error if the
    // connection is closed. A valid transaction would make the next write wait, and if a waiting write fails, Chromium
    // does not say that a full quota was the cause.
    database.transaction([], "readonly", {});
  } catch (error) {
    if (asError(error).name === "InvalidStateError") return false;
  }
  return true;
}

/**
 * Runs one transaction, and resolves to its requests' results once it has committed. `action` makes and returns all the
 * requests at once. The browser can then finish without the page, so a frozen or closed tab does not hold up the
 * others.
 * @param durability - With `relaxed`, the commit does not wait for the disk, so a power cut can undo it.
 * @throws QuorateError `storage`
 */
export async function transact<const Requests extends readonly Request<unknown>[]>(
  database: Database,
  store: string,
  mode: Mode,
  action: (store: Store) => Requests,
  durability: "strict" | "relaxed" = "strict",
): Promise<Results<Requests>> {
  try {
    const transaction = database.transaction(store, mode, { durability });
    const requests = await commit(transaction, () => action(transaction.objectStore(store)));
    // Chromium reads values above 64 KiB from separate files, and may still be doing so after the transaction's end.
    // The cast is safe because `map` keeps the order.
    return (await Promise.all(requests.map(resultOf))) as Results<Requests>;
  } catch (cause) {
    return fail(`a transaction in the database ${database.name} has failed`, cause);
  }
}

function commit<T>(transaction: Transaction, action: () => T): Promise<T> {
  return new Promise((resolve, reject) => {
    transaction.addEventListener("abort", () => reject(transaction.error ?? new Error("it was aborted")));
    try {
      const result = action();
      transaction.addEventListener("complete", () => resolve(result));
      transaction.commit();
    } catch (error) {
      // Without this, the browser would commit the requests that `action` made before it threw.
      transaction.abort();
      throw error;
    }
  });
}

function resultOf<T>(request: Request<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    const settle = (): void => (request.error ? reject(request.error) : resolve(request.result));
    if (request.readyState === "done") return settle();
    request.addEventListener("success", settle);
    request.addEventListener("error", settle);
  });
}

function fail(what: string, cause: unknown): never {
  const { name, message } = asError(cause);
  throw new QuorateError("storage", `${what}: ${message || name}`, "never", { cause });
}
