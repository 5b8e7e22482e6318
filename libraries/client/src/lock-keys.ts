/** Turns the names of locks into the keys of their queues, and back. `@quorate/kernel/lock-queue` has the layout. */

import { LOCKS } from "@quorate/kernel/lock-queue";

import type { Keys } from "./keys.ts";
import { segmentOf } from "./own-keys.ts";

const QUEUES = `${LOCKS}v1/`;

/** Returns the key below which a lock's entries lie. */
export function queueKey(name: string): string {
  return QUEUES + segmentOf(name);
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
