/**
 * Where etcd and ZooKeeper store the entries of the locks' queues:
 *
 *     __quorate/locks/v1/NAME/MODE-[delayed-]ID
 *
 * Clients exclude each other only if they agree on this layout, so a release must never change it.
 * docs/reference/lock-keys.md describes it for users.
 */

import type { Keys } from "./keys.ts";
import type { Mode } from "./queue.ts";
import type { LockRequest } from "./backend.ts";

/** The key under which the client keeps its own data. An application cannot write there. */
export const RESERVED = "__quorate";
const LOCKS = `${RESERVED}/locks/v1/`;
/**
 * The beginning of a shared entry's name. It sorts after the other modes, and after the hexadecimal names of
 * `etcdctl lock`, so all entries that are not shared lie in one range.
 */
export const SHARED = "shared-";
const LABEL = /^(?:lock|permits-(\d+)|(shared))-(delayed-)?/;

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
  return LOCKS + name.replaceAll(ESCAPED, (text) => Array.from(new TextEncoder().encode(text), percent).join(""));
}

/** Returns the prefix of the entries of one lock, or of all locks whose names have a prefix. */
export function entriesPrefix(names: Keys): string {
  return typeof names === "string" ? `${queueKey(names)}/` : queueKey(names.prefix);
}

/** Returns the name of the lock to which an entry's key belongs. */
export function lockNameOf(key: string): string {
  return key
    .slice(LOCKS.length, key.lastIndexOf("/"))
    .replaceAll(/(?:%[\dA-F]{2})+/g, (text) => Buffer.from(text.replaceAll("%", ""), "hex").toString());
}

/** Returns the beginning of an entry's name, which tells other clients how to treat the entry. */
export function labelOf({ permits, isShared, lockDelayMs }: LockRequest): string {
  const mode = isShared ? SHARED : permits === 1 ? "lock-" : `permits-${permits}-`;
  return lockDelayMs > 0 ? `${mode}delayed-` : mode;
}

/**
 * Reads the label in an entry's key. The entry of another program, such as `etcdctl lock`, has none, and is exclusive.
 */
export function readLabel(key: string): Mode & { readonly hasDelay: boolean } {
  const [, permits = 1, shared, delayed] = LABEL.exec(key.slice(key.lastIndexOf("/") + 1)) ?? [];
  return { permits: Number(permits), isShared: shared !== undefined, hasDelay: delayed !== undefined };
}
