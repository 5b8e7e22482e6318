/**
 * The leases that a client's locks share on etcd. There is one for each combination of TTL and lock-delay that is in
 * use.
 */

import { detached } from "@quorate/calls";

import type { Place } from "../queue.ts";
import type { LockRequest, OnFailure } from "../backend.ts";
import type { Endpoints } from "./endpoints.ts";
import { type EtcdSession, openSession } from "./session.ts";

export interface LockLease {
  readonly session: EtcdSession;
  /** The TTL and the lock-delay, as a text. */
  readonly kind: string;
  /** The places that have not been released. They are lost together with the lease. */
  readonly places: Set<Place>;
  /**
   * The number of entries, including those that are being created or deleted. The lease is never revoked while it has
   * any.
   */
  entries: number;
  /** Whether the lease has had no entry since {@link LockLeases.endIdle} was last called. */
  isIdle: boolean;
}

export class LockLeases {
  /** All leases that have not been ended, including those that take no new entries. */
  readonly all: Set<LockLease> = new Set();
  private readonly endpoints: Endpoints;
  /** For each kind, the lease that takes new entries. */
  private readonly current = new Map<string, LockLease>();
  private readonly opening = new Map<string, Promise<LockLease>>();

  constructor(endpoints: Endpoints) {
    this.endpoints = endpoints;
  }

  /**
   * Returns a lease for a new entry, and counts that entry until {@link leave} is called.
   * @throws QuorateError if no lease can be created.
   */
  async use({ ttlSeconds, lockDelayMs }: LockRequest, onFailure: OnFailure): Promise<LockLease> {
    const graceSeconds = Math.ceil(lockDelayMs / 1000);
    const kind = `${ttlSeconds}+${graceSeconds}`;
    let lease = this.current.get(kind);
    // A lease whose renewal is long overdue, as after a pause of the process, might end right after the lock was
    // granted.
    if (lease === undefined || !lease.session.isCertain || lease.session.validity.leftMs < (1000 * ttlSeconds) / 2) {
      if (!this.opening.has(kind)) {
        // The lease outlasts this call, so its timers must not keep the caller's async context.
        const opening = detached(() => openSession(this.endpoints, ttlSeconds, graceSeconds, { onFailure }));
        this.opening.set(
          kind,
          opening.then((session) => this.add(kind, session)).finally(() => this.opening.delete(kind)),
        );
      }
      lease = await this.opening.get(kind)!;
    }
    lease.entries++;
    lease.isIdle = false;
    return lease;
  }

  leave(lease: LockLease): void {
    // Revoking a lease that is no longer renewed also removes the entries whose deletion has failed.
    if (--lease.entries === 0 && lease.session.signal.aborted) this.end(lease);
  }

  /** Ends the leases that have had no entry since the last call. */
  endIdle(): void {
    for (const lease of this.all) {
      if (lease.isIdle) this.end(lease);
      lease.isIdle = lease.entries === 0;
    }
  }

  /** Ends all leases, except those under which work may still be running. They are no longer renewed, and so expire. */
  close(): void {
    for (const lease of this.all) if (![...lease.places].some(({ wasGranted }) => wasGranted)) this.end(lease);
    this.all.clear();
  }

  private add(kind: string, session: EtcdSession): LockLease {
    const lease = { session, kind, places: new Set<Place>(), entries: 0, isIdle: false };
    session.signal.addEventListener("abort", () => {
      for (const place of lease.places) place.lose();
    });
    this.all.add(lease);
    this.current.set(kind, lease);
    return lease;
  }

  private end(lease: LockLease): void {
    if (this.current.get(lease.kind) === lease) this.current.delete(lease.kind);
    this.all.delete(lease);
    void lease.session.end();
  }
}
