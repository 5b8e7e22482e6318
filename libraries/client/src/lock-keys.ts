/** Turns the names of locks into the keys of their queues, and back. `@quorate/kernel/lock-queue` has the layout. */

import { LOCKS, RESERVED } from "@quorate/kernel/lock-queue";

import type { Keys } from "./keys.ts";

const QUEUES = `${LOCKS}v1/`;

/** @throws TypeError for a key in the client's own range. Data there would be taken for a lock's entry. */
export function checkDataKey(key: string): void {
  if (key === RESERVED || key.startsWith(`${RESERVED}/`)) {
    throw new TypeError(`${key} cannot be written, because the keys below ${RESERVED}/ are reserved for locks`);
  }
}

/**
 * The characters of a name that are percent-encoded. Slashes are, so that no queue lies inside another one. The others
 * are those that ZooKeeper does not allow in a path, and the dot with which `.` and `..` begin.
 */
// oxlint-disable-next-line no-control-regex -- The expression matches these characters.
const ESCAPED = /^\.|[%/\0-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\uffff]+/g;

/** Returns the key below which a lock's entries lie. */
export function queueKey(name: string): string {
  const percent = (byte: number): string => `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  return QUEUES + name.replaceAll(ESCAPED, (text) => Array.from(new TextEncoder().encode(text), percent).join(""));
}

/** Returns the prefix of the entries of one lock, or of all locks whose names have a prefix. */
export function entriesPrefix(names: Keys): string {
  return typeof names === "string" ? `${queueKey(names)}/` : queueKey(names.prefix);
}

/** Returns the name of the lock to which an entry's key belongs. */
export function lockNameOf(key: string): string {
  return key
    .slice(QUEUES.length, key.lastIndexOf("/"))
    .replaceAll(/(?:%[\dA-F]{2})+/g, (text) => Buffer.from(text.replaceAll("%", ""), "hex").toString());
}
