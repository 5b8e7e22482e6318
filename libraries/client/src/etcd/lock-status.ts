/** Lists and breaks the locks of all clients on etcd. */

import type { Limit } from "@quorate/calls";
import { binaryOf, type KeyValueMessage } from "@quorate/etcd/wire";
import { readLabel } from "@quorate/kernel/lock-queue";

import { type Keys, textOf } from "../keys.ts";
import { entriesPrefix, lockNameOf } from "../lock-keys.ts";
import { type LockStatus, type QueueEntry, statusOf } from "../queue.ts";
import type { Endpoints } from "./endpoints.ts";
import { rangeOf } from "./messages.ts";
import { RANGE } from "./range.ts";
import { type Operation, TXN } from "./txn.ts";

export async function readLocks(endpoints: Endpoints, names: Keys, limit?: Limit): Promise<readonly LockStatus[]> {
  return statusOf((await readEntries(endpoints, names, limit)).map(entryOf));
}

/**
 * Deletes the holders' entries. It must not revoke their leases, which also hold their other locks. An entry with a
 * lock-delay is written again instead. That fences its holder, and keeps the next one waiting until the holder has
 * deleted it, or it has expired.
 */
export async function breakLock(endpoints: Endpoints, name: string, limit?: Limit): Promise<number> {
  const kvs = await readEntries(endpoints, name, limit);
  const holders = new Set(statusOf(kvs.map(entryOf))[0]?.holders.map(({ id }) => id));
  const breaking = kvs
    .filter(({ key }) => holders.has(textOf(key)))
    .map(async ({ value, lease, modRevision, ...kv }) => {
      const key = binaryOf(kv.key);
      const change: Operation = readLabel(key).hasDelay ? { type: "put", key, value, lease } : { type: "delete", key };
      // The holder may have released the lock meanwhile, and may use the same key for its next call.
      const compare = [{ key, is: "at", revision: modRevision } as const];
      return (await endpoints.call(TXN, { compare, success: [change] }, { limit })).succeeded;
    });
  return (await Promise.all(breaking)).filter(Boolean).length;
}

async function readEntries(endpoints: Endpoints, names: Keys, limit?: Limit): Promise<readonly KeyValueMessage[]> {
  return (await endpoints.call(RANGE, rangeOf({ prefix: entriesPrefix(names) }), { limit })).kvs;
}

function entryOf({ key, value, createRevision: token, modRevision }: KeyValueMessage): QueueEntry {
  const id = textOf(key);
  const { hasDelay, ...mode } = readLabel(id);
  return {
    ...mode,
    name: lockNameOf(id),
    id,
    token,
    value: textOf(value),
    isBroken: hasDelay && modRevision !== token,
  };
}
