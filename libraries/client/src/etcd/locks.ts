/**
 * A client's own entries in the locks' queues on etcd.
 *
 * An entry is a key under a lease, and the revision that creates it is its token. One write creates the key and counts
 * the entries before it, which is all that a free lock needs. Another deletes it. Only an entry that has to wait, or
 * that is held for long, is watched (lock-watches.ts).
 *
 * All entries with the same TTL share a lease, so no single entry can be removed by letting its lease end. And a
 * request that got no answer may still be executed at any later time. Two rules make that harmless:
 * - After such a request, its key is never used again. So a late deletion cannot hit the entry of another call.
 * - Every few seconds, the client deletes the keys of its leases that no call owns. So a late or forgotten entry does
 *   not stay.
 */

import { atMost, detached, hasCode, pause, QuorateError } from "@quorate/calls";
import { type Binary, binaryOf, METHODS, prefixEnd } from "@quorate/etcd/wire";
import { labelOf, PERMITS, SHARED } from "@quorate/kernel/lock-queue";

import { entriesPrefix } from "../lock-keys.ts";
import { Place, RELEASE_MS, WATCH_AFTER_MS } from "../queue.ts";
import type { LockRequest, OnFailure } from "../backend.ts";
import { lostLock } from "../validity.ts";
import { Batches } from "./batches.ts";
import type { Endpoints } from "./endpoints.ts";
import { EntryKeys } from "./entry-keys.ts";
import { type LockLease, LockLeases } from "./lock-leases.ts";
import { QueueWatches } from "./lock-watches.ts";
import { isLeaseGone } from "./session.ts";
import { binaryKey, type Operation, type Result } from "./txn.ts";

/** Interval between two searches for entries that no call owns. */
const SWEEP_MS = 2000;
/** How often a release is tried before it is left to the sweep. */
const DELETIONS = 3;

export class EtcdLocks {
  private readonly endpoints: Endpoints;
  private readonly leases: LockLeases;
  private readonly batches: Batches;
  private readonly watches: QueueWatches;
  private readonly keys = new EntryKeys();
  private isCleaningUp = false;

  constructor(endpoints: Endpoints) {
    this.endpoints = endpoints;
    this.leases = new LockLeases(endpoints);
    this.batches = new Batches(endpoints);
    this.watches = new QueueWatches(endpoints);
  }

  async enqueue(request: LockRequest, onFailure: OnFailure): Promise<Place | undefined> {
    const lease = await this.leases.use(request, onFailure);
    if (!this.isCleaningUp) void detached(() => this.cleanUp());
    const queue = binaryKey(entriesPrefix(request.name));
    const key = this.keys.take(queue, labelOf(request));
    try {
      const operations = joinOperations(request, queue, key, lease.session.id);
      const { revision, results } = await this.batches.write({ operations, joins: queue, onFailure });
      const isHeld = holdsAtOnce(request, results);
      if (isHeld || !request.ifFree) return this.placeOf(lease, queue, key, revision, isHeld);
    } catch (error) {
      if (error instanceof QuorateError && error.outcome === "unknown") {
        this.keys.abandonAll();
        // Wait for the deletion, so that the call's next attempt does not find its own entry in the way.
        await this.remove(lease, key);
        throw error;
      }
      this.forget(lease, key);
      if (!isLeaseGone(error)) throw error;
      lease.session.validity.end();
      throw lostLock(request.name);
    }
    this.forget(lease, key);
    return undefined;
  }

  close(): void {
    this.leases.close();
    this.watches.close();
  }

  private placeOf(lease: LockLease, queue: Binary, key: Binary, token: number, isHeld: boolean): Place {
    const release = (): Promise<boolean> => {
      clearTimeout(timer);
      this.watches.remove(queue, place);
      lease.places.delete(place);
      return this.remove(lease, key);
    };
    const place = new Place({ id: key, token, lease: lease.session, release });
    lease.places.add(place);
    const watch = (): void => this.watches.add(queue, place);
    const timer = isHeld ? setTimeout(watch, WATCH_AFTER_MS).unref() : undefined;
    if (isHeld) place.grant();
    else watch();
    return place;
  }

  /** Deletes an entry, as {@link Place.release} describes. */
  private async remove(lease: LockLease, key: Binary): Promise<boolean> {
    let wasBroken = false;
    const deleteKey = async (): Promise<void> => {
      for (let attempt = 1; attempt <= DELETIONS; attempt++) {
        try {
          const { results } = await this.batches.write({ operations: [{ type: "delete", key }] });
          // A missing key proves nothing if an earlier attempt may have deleted it, or if it may have expired since the
          // work ended.
          wasBroken = results[0]!.count === 0 && attempt === 1 && lease.session.isCertain;
          break;
        } catch (error) {
          this.keys.abandonAll();
          // A full etcd accepts a deletion, but not one that shares its transaction with a new entry.
          const isUnknown = error instanceof QuorateError && error.outcome === "unknown";
          if (!isUnknown && !hasCode(error, "unavailable")) break;
        }
      }
      this.forget(lease, key);
    };
    await this.endpoints.finish(atMost(RELEASE_MS, deleteKey()));
    return !wasBroken;
  }

  private forget(lease: LockLease, key: Binary): void {
    this.keys.free(key);
    this.leases.leave(lease);
  }

  /** Looks after the leases and the stream of watches, for as long as there are leases. */
  private async cleanUp(): Promise<void> {
    this.isCleaningUp = true;
    while (this.leases.all.size > 0) {
      await pause(SWEEP_MS, { isBackground: true });
      this.leases.endIdle();
      this.watches.cleanUp();
      await Promise.all(Array.from(this.leases.all, (lease) => this.sweep(lease)));
    }
    this.watches.cleanUp();
    this.isCleaningUp = false;
  }

  /**
   * Deletes the keys of a lease that no call owns. Besides late requests, restoring the cluster from a backup can bring
   * them back. The list of keys also shows a distant waiter that its entry may be gone.
   */
  private async sweep({ session, places }: LockLease): Promise<void> {
    try {
      const options = { timeoutMs: SWEEP_MS, isBackground: true };
      const { header, keys } = await this.endpoints.call(
        METHODS.leaseTimeToLive,
        { id: session.id, keys: true },
        options,
      );
      const listed = new Set(keys.map((key) => binaryOf(key)));
      // The list may be older than a place, so only a read can prove that its entry is gone.
      this.watches.verify(new Set(places.values().filter(({ id }) => !listed.has(id))));
      const strays = [...listed].filter((key) => !this.keys.isTaken(key));
      const deletions = strays.map((key) => {
        // A new call may take the key before this deletion arrives. Its entry is then newer than the list.
        const compare = [{ key, is: "before", revision: (header?.revision ?? 0) + 1 } as const];
        return this.batches.write({ operations: [{ type: "txn", compare, success: [{ type: "delete", key }] }] });
      });
      await Promise.all(deletions);
    } catch (error) {
      // The next sweep tries again.
      if (!(error instanceof QuorateError)) throw error;
    }
  }
}

/** Returns the operations that add an entry to a queue, and tell whether it holds the lock. */
function joinOperations(request: LockRequest, queue: Binary, key: Binary, lease: string): readonly Operation[] {
  const put = { type: "put", key, value: Buffer.from(request.value), lease } as const;
  const rivals = { key: queue, rangeEnd: request.isShared ? queue + SHARED : prefixEnd(queue) };
  if (request.ifFree) return [{ type: "txn", compare: [{ ...rivals, is: "at", revision: 0 }], success: [put] }];
  const count = { type: "count", ...rivals } as const;
  if (request.permits === 1) return [put, count];
  return [put, count, { type: "count", key: queue + PERMITS, rangeEnd: prefixEnd(queue + PERMITS) }];
}

/** Reads the results of {@link joinOperations}. */
function holdsAtOnce(
  { ifFree, isShared, permits }: LockRequest,
  [first, rivals, ofSemaphore]: readonly Result[],
): boolean {
  if (ifFree) return first!.succeeded;
  // A semaphore's entry also waits for the entries of a lock with its name.
  if (ofSemaphore !== undefined && ofSemaphore.count < rivals!.count) return false;
  // The count includes the entry itself, unless it is shared.
  return rivals!.count + Number(isShared) <= permits;
}
