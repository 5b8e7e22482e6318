/** A page that stores a replica and a document in IndexedDB, and that can dump and restore all of its databases. */

import { Doc, flag, list, lww, map, openStoredReplica, SharedText } from "quorate/crdt";
import { indexedDbDocumentStorage } from "quorate/documents";

const schema = map({ todos: list(map({ title: lww.string, done: flag })) });

const resultOf = (request) =>
  new Promise((resolve, reject) => {
    request.addEventListener("success", () => resolve(request.result));
    request.addEventListener("error", () => reject(request.error));
  });

/** Adds a word to the list and to the document, and returns what both have then. */
async function add(word) {
  const replica = await openStoredReplica(schema, "todos");
  replica.mutate(({ todos }) => todos.push().title.set(word));
  await replica.saved();
  const [copy, doc] = [await indexedDbDocumentStorage().open("notes"), new Doc({ client: word.length })];
  const stored = await copy.load();
  if (stored !== undefined) doc.apply(stored);
  const [known, text] = [doc.stateVector(), doc.root("text", SharedText)];
  text.insert(text.length, ` ${word}`);
  await copy.add(doc.encode(known));
  const found = { titles: replica.value.todos.map(({ title }) => title), text: text.toString(), actor: replica.actor };
  copy.close();
  await replica.close();
  return found;
}

async function dump() {
  const databases = [];
  for (const { name, version } of await indexedDB.databases()) {
    const [database, stores] = [await resultOf(indexedDB.open(name)), {}];
    for (const storeName of database.objectStoreNames) {
      const store = database.transaction(storeName).objectStore(storeName);
      const [keys, values] = await Promise.all([resultOf(store.getAllKeys()), resultOf(store.getAll())]);
      const records = values.map((value, at) =>
        value instanceof Uint8Array ? { key: keys[at], hex: value.toHex() } : { key: keys[at], value },
      );
      stores[storeName] = { autoIncrement: store.autoIncrement, records };
    }
    databases.push({ name, version, stores });
  }
  return databases;
}

async function restore(databases) {
  for (const { name, version, stores } of databases) {
    const request = indexedDB.open(name, version);
    request.addEventListener("upgradeneeded", () => {
      for (const [storeName, { autoIncrement, records }] of Object.entries(stores)) {
        const store = request.result.createObjectStore(storeName, { autoIncrement });
        for (const { key, hex, value } of records) store.add(hex === undefined ? value : Uint8Array.fromHex(hex), key);
      }
    });
    (await resultOf(request)).close();
  }
}

Object.assign(globalThis, { add, dump, restore });
