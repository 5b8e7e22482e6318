/**
 * On etcd and ZooKeeper, a lock is a queue of keys below the lock's name. Each client that holds the lock or waits for
 * it has one key there.
 */

import { QuorateError } from "@quorate/calls";

import type { Keys } from "./keys.ts";
import type { LockStatus } from "./service.ts";

/** One client's key in a lock's queue. */
export interface Contender {
  readonly key: string;
  /** The revision at which the key was created, which is also its fencing token. */
  readonly token: number;
  readonly value: string;
}

const OWN = /\/quorate-lock-[^/]*$/;
const SHARED = /\/quorate-lock-shared-[^/]*$/;

/**
 * Returns the last path segment of a lock's key. Its `quorate-lock-` prefix distinguishes lock keys from application
 * data.
 */
export function lockKeyName(id: string, isShared: boolean): string {
  return `quorate-lock-${isShared ? "shared-" : ""}${id}`;
}

/** Whether a key holds application data rather than a lock. Lists, watches and live maps omit lock keys. */
export function isData({ key }: { readonly key: string }): boolean {
  return !OWN.test(key);
}

/** @throws TypeError if the key's name is reserved for locks, because reads would omit it. */
export function checkDataKey(key: string): void {
  if (!isData({ key })) throw new TypeError(`${key}: names that begin with quorate-lock- are reserved for locks`);
}

/** Whether a request has to wait for an earlier key in the queue. It does unless both are in shared mode. */
export function waitsFor(isShared: boolean, key: string): boolean {
  return !(isShared && SHARED.test(key));
}

export function busy(name: string): QuorateError {
  return new QuorateError("busy", `another process holds ${name}`);
}

/** The range that contains the queues of locks. */
export function queuesOf(names: Keys): Keys {
  return typeof names === "string" ? { prefix: `${names}/` } : names;
}

/** Computes the status of the named locks, sorted by name, from the keys in the range {@link queuesOf}. */
export function statusOf(names: Keys, contenders: readonly Contender[]): readonly LockStatus[] {
  const queues = new Map<string, Contender[]>();
  for (const contender of contenders.toSorted((a, b) => a.token - b.token)) {
    const name = contender.key.slice(0, contender.key.lastIndexOf("/"));
    if (typeof names === "string" ? name !== names : !name.startsWith(names.prefix)) continue;
    if (!queues.has(name)) queues.set(name, []);
    queues.get(name)!.push(contender);
  }
  return [...queues.keys()].toSorted().map((name) => {
    const queue = queues.get(name)!;
    const isShared = SHARED.test(queue[0]!.key);
    const end = queue.findIndex(({ key }, index) => index > 0 && waitsFor(isShared, key));
    const held = end < 0 ? queue : queue.slice(0, end);
    const holders = held.map(({ key, token, value }) => ({ id: key, token, value }));
    return { name, isShared, holders, waiting: queue.length - held.length };
  });
}
