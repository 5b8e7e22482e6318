/**
 * Names by which a member asks other members for document data that is damaged on its disk (replica-S22).
 *
 * Each member writes a document to disk at a time of its own choosing, so members do not hold the same bytes. A name
 * therefore describes the data: a document after a certain edit, or the delta between two of its states. The member
 * that is asked produces equivalent data.
 */

import type { ValueName, ValueRef } from "@quorate/consensus";

import type { StoredDocument } from "./stored-document.ts";

/**
 * Identifies a document's data on disk to other members. For the document itself, `state` is its {@link
 * StoredDocument.stamp}. For a version's delta, `state` says where the delta starts: at the time of the next newer
 * version, or for the newest version at the document's stamp.
 */
type Id = readonly [document: string, state: string | number, versionMs: number | null];

/**
 * Returns the names by which other members can be asked for a document's values on disk. `StoredDocument.base` needs no
 * name, because it is dropped when the document is written again.
 */
export function namesOf(document: StoredDocument): ReadonlyMap<ValueRef, ValueName> {
  const { name, stamp, storedRef, versions, base } = document;
  const names = new Map<ValueRef, ValueName>();
  const add = (ref: ValueRef, id: Id, label: string): void => {
    names.set(ref, { id: JSON.stringify(id), label: `${label} ${JSON.stringify(name)}` });
  };
  for (const [at, { content, timeMs }] of versions.entries()) {
    // If `base` is set, the newest version's delta starts at a state that only this member has on disk, so no other
    // member can supply that delta.
    const start = versions[at + 1]?.timeMs ?? (base === undefined ? stamp : "");
    add(content.ref, [name, start, timeMs], `version ${timeMs} of document`);
  }
  if (storedRef !== undefined) add(storedRef, [name, stamp, null], "document");
  return names;
}

/**
 * Extracts the document's name from a value id that another member has sent. Returns undefined if the id is malformed.
 */
export function documentOf(id: string): string | undefined {
  try {
    const [name] = JSON.parse(id) as unknown[]; // Any other JSON throws here, or fails the check below.
    return typeof name === "string" ? name : undefined;
  } catch {
    return undefined;
  }
}

/** Finds the on-disk value that has this id among a document's values, and returns its reference. */
export function refOf(document: StoredDocument, id: string): ValueRef | undefined {
  for (const [ref, name] of namesOf(document)) if (name.id === id) return ref;
  const { name, former } = document;
  const formerId: Id | undefined = former && [name, former.stamp, null];
  return JSON.stringify(formerId) === id ? former?.ref : undefined;
}
