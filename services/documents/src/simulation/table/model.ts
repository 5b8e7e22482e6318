/**
 * The model against which the instances are checked. Each document has a store of its own, which applies every
 * committed entry, and neither takes snapshots nor forgets anything.
 */

import { contentOf } from "@quorate/crdt/document";
import { decode } from "@quorate/kernel";

import type { Entry } from "../../log/table.ts";
import { commandCodec } from "../../state/commands.ts";
import { DocumentStore } from "../../state/document-store.ts";

export class Model {
  readonly stores: Map<string, DocumentStore> = new Map();
  /** The documents that have had a deletion, and no write or replacement since. */
  readonly deleted: Set<string> = new Set();
  private readonly states: (Entry & { readonly state: string })[] = [];

  /** Applies an entry, and returns the store of its document. */
  apply(entry: Entry): DocumentStore {
    const store = this.stores.getOrInsertComputed(entry.name, () => new DocumentStore());
    const result = store.apply(entry.command, entry);
    const command = decode(commandCodec, entry.command);
    const { type } = command.type === "awaited" ? command.command : command;
    if (type === "delete") this.deleted.add(entry.name);
    if ((type === "write" || type === "replace") && result.type === "done") this.deleted.delete(entry.name);
    this.states.push({ ...entry, state: stateOf(store, entry.name) });
    return store;
  }

  stateAt(name: string, position: number): string {
    return this.states.findLast((each) => each.name === name && each.position <= position)?.state ?? "nothing";
  }
}

/**
 * Describes all that a user or a later command can notice of a document. The oldest version is built from all the
 * others.
 */
export function stateOf(store: DocumentStore, name: string): string {
  const document = store.documents.get(name);
  if (document === undefined) return "nothing";
  const { stamp, schema, restores, isDeleted, authors, versions } = document;
  const docs = [store.read(name), ...versions.slice(0, 1).map((version) => store.readVersion(name, version))];
  const contents = docs.map((doc) => contentOf(doc)).map(({ title, text }) => [title, text]);
  const labels = versions.map(({ timeMs, label }) => `${timeMs} ${label}`);
  return JSON.stringify([
    contents,
    stamp,
    schema,
    restores,
    isDeleted,
    authors,
    labels,
    store.changes.pending.get(name),
  ]);
}
