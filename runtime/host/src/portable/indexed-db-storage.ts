/** A member's log in IndexedDB: one object store, with the index of a block as its key. */

import { QuorateError } from "@quorate/calls";
import { refuseOptions } from "@quorate/kernel";

import { browser, type Database, openDatabase, transact } from "./indexed-db.ts";
import type { Storage } from "./options.ts";

const STORE = "blocks";
/** Blocks are read in pages of this many, because the whole log may not fit in memory. */
const PAGE_BLOCKS = 64;
/** How long to wait for the lock. After a reload, the previous page may still hold it for a moment. */
const LOCK_MS = 3000;

/**
 * Keeps a member's log in the IndexedDB database `name`, so that it survives a reload and a restart of the browser.
 * Each member needs a database of its own. It works in pages and in workers.
 *
 * Opening it fails if another tab is using the same database. A browser may evict the data of a site when the disk is
 * full, unless you call `navigator.storage.persist()`.
 *
 * @example
 * const storage = indexedDbStorage("notes-a");
 */
export function indexedDbStorage(name: string, ...more: never[]): Storage {
  refuseOptions(more, "it needs only the name of a database");
  if (typeof name !== "string" || name === "") throw new TypeError("indexedDbStorage needs the name of a database");
  let database: Database | undefined;
  let unlock: (() => void) | undefined;
  return {
    async open() {
      if (browser.indexedDB === undefined)
        throw new TypeError("this runtime has no IndexedDB: use `dataDir` or another `storage`");
      unlock = await lock(name);
      database = await openDatabase(name, [STORE]).catch((error: unknown) => {
        unlock?.();
        throw error;
      });
    },
    async *read() {
      for (let last = 0; ;) {
        const range = browser.IDBKeyRange.lowerBound(last, true);
        const [indexes, blocks] = await transact(database!, STORE, "readonly", (store) => [
          store.getAllKeys(range, PAGE_BLOCKS),
          store.getAll<Uint8Array>(range, PAGE_BLOCKS),
        ]);
        if (indexes.length === 0) return;
        yield* indexes.map((index, i) => [index, blocks[i]!] as const);
        last = indexes.at(-1)!;
      }
    },
    // Unlike `put`, `add` fails if the key exists. That stops a second writer on pages that have no Web Locks.
    async write(index, block) {
      await transact(database!, STORE, "readwrite", (store) => [store.add(block, index)]);
    },
    async deleteBefore(index) {
      await transact(database!, STORE, "readwrite", (store) => [
        store.delete(browser.IDBKeyRange.upperBound(index, true)),
      ]);
    },
    close() {
      database?.close();
      unlock?.();
    },
  };
}

/**
 * Takes a Web Lock for the database, and resolves to the function that releases it. The browser also releases it when
 * the tab closes.
 */
function lock(name: string): Promise<() => void> {
  const locks = browser.navigator?.locks;
  // Only secure contexts have locks: HTTPS and localhost.
  if (locks === undefined) return Promise.resolve(() => {});
  return new Promise((resolve, reject) => {
    const hold = () => new Promise<void>((release) => resolve(release));
    locks.request(`quorate ${name}`, { signal: AbortSignal.timeout(LOCK_MS) }, hold).catch((cause: unknown) => {
      const advice = "close that one, or give each member a database of its own";
      reject(
        new QuorateError("storage", `another tab or worker is using the database ${name}: ${advice}`, "never", {
          cause,
        }),
      );
    });
  });
}
