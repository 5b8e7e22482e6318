/**
 * The model against which the instances are checked. Each document has a store of its own, which applies every
 * committed entry, and neither takes snapshots nor forgets anything.
 */

import { contentOf } from "@quorate/crdt/document";

import type { Entry } from "../../log/table.ts";
import { DocumentStore } from "../../state/document-store.ts";

export class Model {
  readonly stores: Map<string, DocumentStore> = new Map();
  private readonly states: (Entry & { readonly state: string })[] = [];

  /** Applies an entry, and returns the store of its document. */
  apply(entry: Entry): DocumentStore {
    const store = this.stores.get(entry.name) ?? new DocumentStore();
    this.stores.set(entry.name, store);
    store.apply(entry.command, entry);
    this.states.push({ ...entry, state: stateOf(store, entry.name) });
    return store;
  }

  stateAt(name: string, position: number): string {
    return this.states.findLast((each) => each.name === name && each.position <= position)?.state ?? "nothing";
  }
}

/** Describes all that a user or a later command can notice of a document. The oldest version is built from all the others. */
export function stateOf(store: DocumentStore, name: string): string {
  const document = store.documents.get(name);
  if (document === undefined) return "nothing";
  const { stamp, schema, restores, authors, versions } = document;
  const docs = [store.read(name), ...versions.slice(0, 1).map((version) => store.readVersion(name, version))];
  const contents = docs.map((doc) => contentOf(doc)).map(({ title, text }) => [title, text]);
  const labels = versions.map(({ timeMs, label }) => `${timeMs} ${label}`);
  return JSON.stringify([contents, stamp, schema, restores, authors, labels, store.changes.pending.get(name)]);
}
