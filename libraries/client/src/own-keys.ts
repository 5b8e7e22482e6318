/**
 * The keys that the client keeps for itself, apart from the application's: the queues of locks, the records of jobs,
 * and the members that divide work. docs/reference/lock-keys.md lists them. This file also loads in a browser.
 */

import { RESERVED } from "@quorate/kernel/lock-queue";

import type { Keys } from "./keys.ts";

export const OWN_KEYS: string = `${RESERVED}/`;
/** The only own keys that outlast their client. An application may write them, to copy its jobs to another store. */
export const JOB_KEYS: string = `${OWN_KEYS}jobs/`;

/** @throws TypeError for a key in the client's own range. Data there would be taken for a lock's entry. */
export function checkDataKey(key: string): void {
  if (key === RESERVED || (key.startsWith(OWN_KEYS) && !key.startsWith(JOB_KEYS))) {
    throw new TypeError(`${key} cannot be written, because the keys below ${OWN_KEYS} are reserved for locks and jobs`);
  }
}

/** Removes the client's own keys from the result of a read or a watch, unless it has asked for those. */
export function visible<Item extends { readonly key: string }>(keys: Keys, items: readonly Item[]): readonly Item[] {
  const isWider = typeof keys === "object" && RESERVED.startsWith(keys.prefix);
  return isWider ? items.filter(({ key }) => !key.startsWith(OWN_KEYS)) : items;
}

/**
 * The characters of a name that are percent-encoded. Slashes are, so that no name's keys lie inside another one's. The
 * others are those that ZooKeeper does not allow in a path, and the dot with which `.` and `..` begin.
 */
// oxlint-disable-next-line no-control-regex -- The expression matches these characters.
const ESCAPED = /^\.|[%/\0-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\uffff]+/g;

/** Returns a name as one segment of a key. */
export function segmentOf(name: string): string {
  const percent = (byte: number): string => `%${byte.toString(16).toUpperCase().padStart(2, "0")}`;
  return name.replaceAll(ESCAPED, (text) => Array.from(new TextEncoder().encode(text), percent).join(""));
}
