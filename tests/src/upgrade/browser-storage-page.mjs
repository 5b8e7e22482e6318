/** A page that stores a replica and a document in IndexedDB. */

import { Doc, flag, list, lww, map, openStoredReplica, SharedText } from "quorate/crdt";
import { indexedDbDocumentStorage } from "quorate/documents";

const schema = map({ todos: list(map({ title: lww.string, done: flag })) });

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

Object.assign(globalThis, { add });
