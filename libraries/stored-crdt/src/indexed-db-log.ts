/**
 * The log of a stored replica in IndexedDB. One object store has the updates, and another the names of the actors that
 * this browser has used. A tab owns an actor while it holds that actor's Web Lock, which the browser releases even if
 * the tab crashes.
 */

import { browser, type Database, isConnected, openDatabase, transact } from "@quorate/host/indexed-db";

import type { UpdateLog } from "./update-log.ts";

const UPDATES = "updates";
const ACTORS = "actors";

interface HeldActor {
  readonly actor: string;
  readonly release: () => void;
}

export async function openIndexedDbLog(name: string): Promise<UpdateLog> {
  if (browser.indexedDB === undefined || browser.navigator?.locks === undefined) {
    throw new TypeError(
      "a stored replica needs IndexedDB and Web Locks, which browsers offer over HTTPS and on localhost",
    );
  }
  const database = await openDatabase(`quorate-crdt/${name}`, [UPDATES, ACTORS], { autoIncrement: true });
  const { actor, release } = await takeActor(database).catch((error: unknown) => {
    database.close();
    throw error;
  });
  const tabs = new BroadcastChannel(database.name);
  let isOpen = true;
  let reportLoss: (() => void) | undefined;
  const tellTabs = (): void => {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no target origin
    if (isOpen) tabs.postMessage("appended");
  };
  return {
    actor,
    async exchange(afterKey, updates) {
      const isWrite = updates.length > 0;
      const range = browser.IDBKeyRange.lowerBound(afterKey, true);
      const transaction = transact(database, UPDATES, isWrite ? "readwrite" : "readonly", (store) => [
        // Read first. If a read follows a write that exceeds the quota, Chromium reports an error that hides this
        // cause.
        store.getAll<Uint8Array>(range),
        store.getAllKeys(range),
        ...updates.map((update) => store.add(update)),
      ]);
      // Tell the other tabs both now and after the commit. The first message is needed because this tab may be closed
      // before the commit, and the second because the first may arrive before the write is visible.
      if (isWrite) tellTabs();
      const [unread, keys, ...added] = await transaction.catch((error: unknown) => {
        if (!isConnected(database)) reportLoss?.();
        throw error;
      });
      if (isWrite) tellTabs();
      return { updates: unread, lastKey: added.at(-1) ?? keys.at(-1) ?? afterKey };
    },
    async compact(lastKey, state) {
      await transact(database, UPDATES, "readwrite", (store) => [
        store.delete(browser.IDBKeyRange.upperBound(lastKey, false)),
        store.add(state, lastKey),
      ]);
    },
    listen(onAppend, onLost) {
      reportLoss = onLost;
      tabs.addEventListener("message", onAppend);
      // The first event means that a page deletes the database, and the second that the user has cleared the site's
      // data.
      database.addEventListener("versionchange", onLost);
      database.addEventListener("close", onLost);
    },
    close() {
      isOpen = false;
      tabs.close();
      database.close();
      release();
    },
  };
}

/**
 * Takes the first actor that no tab is using, or else a new one. So there are only as many actors as simultaneous tabs.
 */
async function takeActor(database: Database): Promise<HeldActor> {
  for (;;) {
    const [actors] = await transact(database, ACTORS, "readonly", (store) => [store.getAll<string>()]);
    for (const actor of actors) {
      const held = await tryLock(actor);
      if (held !== undefined) return held;
    }
    // Each edit names its actor, so the name is short: 48 random bits in eight characters.
    const fresh = crypto.getRandomValues(new Uint8Array(6)).toBase64();
    await transact(database, ACTORS, "readwrite", (store) => [store.add(fresh)]);
  }
}

function tryLock(actor: string): Promise<HeldActor | undefined> {
  return new Promise((resolve, reject) => {
    const hold = async (lock: object | null): Promise<void> => {
      if (lock === null) resolve(undefined);
      else await new Promise<void>((release) => resolve({ actor, release }));
    };
    browser.navigator!.locks!.request(`quorate-crdt/${actor}`, { ifAvailable: true }, hold).catch(reject);
  });
}
