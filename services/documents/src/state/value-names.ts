/**
 * Names for the values of documents, by which members repair them (replica-S22).
 *
 * Each member stores a document when it suits that member, so there is no value that all of them have. A name therefore says
 * what a value stands for: a document after a certain edit, or the delta between two of its states. The member that is asked
 * produces an equivalent value, which need not have the same bytes.
 */

import type { ValueName, ValueRef } from "@quorate/consensus";

import type { StoredDocument } from "./stored-document.ts";

/** `state` is a {@link StoredDocument.stamp}, or for the delta of an older version the time of the next version. */
type Id = readonly [document: string, state: string | number, versionMs: number | null];

/** The names of the values of one document. Its base has none, because storing the document replaces the base. */
export function namesOf(document: StoredDocument): ReadonlyMap<ValueRef, ValueName> {
  const { name, stamp, storedRef, versions, base } = document;
  const names = new Map<ValueRef, ValueName>();
  const add = (ref: ValueRef, id: Id, label: string): void => {
    names.set(ref, { id: JSON.stringify(id), label: `${label} ${JSON.stringify(name)}` });
  };
  for (const [at, { content, timeMs }] of versions.entries()) {
    // While there is a base, the newest delta starts at a state that no other member knows.
    const start = versions[at + 1]?.timeMs ?? (base === undefined ? stamp : "");
    add(content.ref, [name, start, timeMs], `version ${timeMs} of document`);
  }
  if (storedRef !== undefined) add(storedRef, [name, stamp, null], "document");
  return names;
}

/** The name of the document in an id, which another member has sent. Undefined if that is not an id. */
export function documentOf(id: string): string | undefined {
  try {
    const [name] = JSON.parse(id) as unknown[]; // Any other JSON throws here, or fails the check below.
    return typeof name === "string" ? name : undefined;
  } catch {
    return undefined;
  }
}

/** The reference of the value with this id among the values of a document that is stored. */
export function refOf(document: StoredDocument, id: string): ValueRef | undefined {
  for (const [ref, name] of namesOf(document)) if (name.id === id) return ref;
  const { name, former } = document;
  const formerId: Id | undefined = former && [name, former.stamp, null];
  return JSON.stringify(formerId) === id ? former?.ref : undefined;
}
