/**
 * The replicated state of leases: ids, TTLs, number of renewals, and attached keys.
 *
 * This state contains no clock. Each member's gateway measures the time since the renewals that it
 * has applied, and the leader proposes to expire leases. A keep-alive is a command that increments
 * the number of *renewals*. An expiry contains the number that the leader has seen, and has no
 * effect after a later renewal. So no leader, deposed or slow, can expire a lease after its client
 * got a response to a keep-alive.
 */

import { LOCKS } from "@quorate/kernel/lock-queue";
import { LockQueues } from "@quorate/service";

import { type Binary } from "../wire/binary.ts";
import { hashText, mix } from "./checksum.ts";

const LEASE_BYTES = 400;
const KEY_BYTES = 64;

/** A lease. The object is immutable, and a renewal replaces it, because open snapshots share it. */
export interface Lease {
  /** The lease's id, in lower-case hexadecimal without leading zeros. */
  readonly id: string;
  /** TTL in seconds. */
  readonly ttl: number;
  /**
   * How often the lease has been renewed. A command to expire the lease carries this count, and is ignored if the count
   * has changed.
   */
  readonly renewals: number;
  /** Keys attached to the lease. */
  readonly keys: Set<Binary>;
}

export class LeaseTable {
  /** Sum of the hashes of all leases. */
  hash = 0;
  /** The queues of locks and elections. etcd's client libraries implement both as keys that are attached to leases. */
  readonly locks: LockQueues = new LockQueues();
  private readonly byId: Map<string, Lease> = new Map();
  /** Estimated memory of all attached keys. */
  private keyBytes = 0;

  get size(): number {
    return this.byId.size;
  }

  /** Estimated memory of all leases in bytes, including each lease's set of keys and its timer. */
  get footprint(): number {
    return this.byId.size * LEASE_BYTES + this.keyBytes;
  }

  get(id: string): Lease | undefined {
    return this.byId.get(id);
  }

  /** All leases, unordered. */
  list(): Lease[] {
    return Array.from(this.byId.values());
  }

  /** Adds a lease with an unused id. */
  grant(id: string, ttl: number, renewals: number = 0): void {
    const lease: Lease = { id, ttl, renewals, keys: new Set() };
    this.byId.set(id, lease);
    this.hash = (this.hash + hashLease(lease)) | 0;
  }

  /** Renews a lease for its full TTL. */
  renew(lease: Lease): void {
    this.replace(lease, { ...lease, renewals: lease.renewals + 1 });
  }

  /** Removes a lease. The caller must delete its keys. */
  remove(lease: Lease): void {
    this.byId.delete(lease.id);
    this.hash = (this.hash - hashLease(lease)) | 0;
  }

  /**
   * Attaches a key to a lease.
   * @param create - The revision that created the key.
   */
  attach(id: string, key: Binary, create: number): void {
    this.byId.get(id)?.keys.add(key);
    this.keyBytes += KEY_BYTES + key.length;
    const lock = lockOf(id, key);
    if (lock !== undefined) this.locks.enter(lock, key, create);
  }

  detach(id: string, key: Binary): void {
    this.byId.get(id)?.keys.delete(key);
    this.keyBytes -= KEY_BYTES + key.length;
    const lock = lockOf(id, key);
    if (lock !== undefined) this.locks.leave(lock, key);
  }

  private replace(lease: Lease, by: Lease): void {
    this.byId.set(lease.id, by);
    this.hash = (this.hash - hashLease(lease) + hashLease(by)) | 0;
  }
}

/**
 * Returns the name of the lock or election in which a key takes part, or undefined if it is an ordinary key. etcd's
 * clients use the key `NAME/LEASE`, where `LEASE` is the key's own lease. Our client's queues have a range of their own
 * (docs/reference/lock-keys.md).
 */
function lockOf(lease: string, key: Binary): Binary | undefined {
  const slash = key.lastIndexOf("/");
  const isOfEtcd = slash >= 0 && key.length === slash + 1 + lease.length && key.endsWith(lease);
  return isOfEtcd || key.startsWith(LOCKS) ? key.slice(0, slash) : undefined;
}

/** Orders binary strings by their bytes. */
export function byteOrder(a: Binary, b: Binary): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

function hashLease(lease: Lease): number {
  return mix(mix(hashText(lease.id), lease.ttl), lease.renewals);
}
