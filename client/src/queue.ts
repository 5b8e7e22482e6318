/** The queue of a lock on etcd and ZooKeeper: a key below the lock's name for each client that holds it or waits. */

import { QuorateError } from "@quorate/calls";

import type { Keys } from "./keys.ts";
import type { LockStatus } from "./service.ts";

/** A key in a queue. */
export interface Contender {
  readonly key: string;
  /** The revision of its creation. */
  readonly token: number;
  readonly value: string;
}

const OWN = /\/quorate-lock-[^/]*$/;
const SHARED = /\/quorate-lock-shared-[^/]*$/;

/** The last part of a key that belongs to a lock. Its beginning distinguishes the key from data. */
export function lockKeyName(id: string, isShared: boolean): string {
  return `quorate-lock-${isShared ? "shared-" : ""}${id}`;
}

/** False for the keys of locks, which lists, watches and live maps omit. */
export function isData({ key }: { readonly key: string }): boolean {
  return !OWN.test(key);
}

/** @throws TypeError for a key that reads would omit */
export function checkDataKey(key: string): void {
  if (!isData({ key }))
    throw new TypeError(`${key}: names that begin with quorate-lock- are reserved for locks`);
}

/** Whether a request waits for the client of an earlier key. */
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

/** The locks with these names, in their order, from the keys in {@link queuesOf}. */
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
