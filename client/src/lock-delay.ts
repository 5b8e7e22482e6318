/**
 * Implements Chubby's lock-delay (Burrows 2006, §2.4) on etcd and ZooKeeper.
 *
 * Before it starts working, a holder writes a marker key under a second session, which outlives the lock by the delay.
 * Later holders wait until the earlier holders' markers are gone. Markers are stored outside the lock's queue, so they
 * work even if the queue is deleted.
 */

import { hasCode, pause } from "@quorate/calls";

import { busy, lockKeyName, waitsFor } from "./queue.ts";
import type { LockRequest, HeldLock, Service, Session } from "./service.ts";
import { lostLock } from "./validity.ts";

const POLL_MS = 100;
const MARKER = /\/quorate-lock-(?:shared-)?(\d+)-running$/;

/** Resolves when no earlier holder can be working, or when the signal of the request aborts. */
export async function awaitMarkers(service: Service, request: LockRequest, place: HeldLock): Promise<void> {
  const { name, isShared, ifFree, lockDelayMs, signal } = request;
  const isEarlier = ({ key }: { readonly key: string }): boolean => {
    return Number(MARKER.exec(key)?.[1]) < place.token && waitsFor(isShared, key);
  };
  while (!signal.aborted) {
    try {
      const { entries } = await service.read({ prefix: prefixOf(name) });
      if (!entries.some(isEarlier)) return;
    } catch (error) {
      // An etcd role that was set up for `etcdctl lock` may access the lock's queue, but not the marker keys that
      // implement the lock-delay. If such a user asked for no delay, we take the lock without waiting for earlier
      // holders' delays.
      if (lockDelayMs === 0 && hasCode(error, "refused")) return;
      throw error;
    }
    if (ifFree) throw busy(name);
    request.onBusy?.();
    await pause(POLL_MS, { signal });
  }
}

/**
 * Writes the marker key that makes later holders wait for this one, and then checks that the lock is still held.
 * @throws QuorateError `lost` if the lock is gone, because the next holder may have missed the marker.
 */
export async function putMarker(
  service: Service,
  session: Session,
  { name, isShared }: LockRequest,
  place: HeldLock,
): Promise<void> {
  await session.put(prefixOf(name) + lockKeyName(`${place.token}-running`, isShared), "");
  const { type } = await service.commit({ changes: [], place });
  if (type !== "committed") throw lostLock(name);
}

function prefixOf(name: string): string {
  return `${name}.lock-delay/`;
}
