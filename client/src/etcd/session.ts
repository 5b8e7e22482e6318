/**
 * Implements a session as an etcd lease. Its locks are queues of keys under the lock's name, compatible with `etcdctl
 * lock`, `etcdctl elect` and etcd's Go library.
 */

import { type Limit, QuorateError } from "@quorate/calls";
import { METHODS } from "@quorate/etcd/wire";

import type { LockRequest, HeldLock, Session } from "../service.ts";
import { lostLease, Validity } from "../validity.ts";
import type { Endpoints } from "./endpoints.ts";
import { enterQueue } from "./lock-queue.ts";
import { putOf } from "./messages.ts";

const RENEWALS = 3;
const REVOKE_MS = 2000;

export async function openSession(
  endpoints: Endpoints,
  ttlSeconds: number,
  graceSeconds: number,
  limit?: Limit,
): Promise<Session> {
  let askedAt = 0;
  // The lease counts from the attempt that created it, because earlier attempts may have taken longer than its TTL.
  const options = { mayRepeat: true, limit, onSend: () => void (askedAt = performance.now()) };
  // Let the server choose the lease's id. A retry may then create a second lease, but the unused one is empty and
  // simply expires. If all attempts shared one id, a delayed attempt could revive the lease after it had ended.
  const { id } = await endpoints.call(METHODS.leaseGrant, { ttl: ttlSeconds + graceSeconds }, options);
  return new EtcdSession(endpoints, id, ttlSeconds * 1000, askedAt);
}

class EtcdSession implements Session {
  private readonly id: string;
  private readonly endpoints: Endpoints;
  private readonly ttlMs: number;
  private readonly validity = new Validity();
  private revoked: Promise<void> | undefined;
  private renewing: NodeJS.Timeout | undefined;

  constructor(endpoints: Endpoints, id: string, ttlMs: number, askedAt: number) {
    this.endpoints = endpoints;
    this.id = id;
    this.ttlMs = ttlMs;
    this.signal.addEventListener("abort", () => clearTimeout(this.renewing), { once: true });
    this.renewed(askedAt);
  }

  get signal(): AbortSignal {
    return this.validity.signal;
  }

  get isCertain(): boolean {
    return this.validity.isCertain;
  }

  async put(key: string, value: string | Uint8Array, limit?: Limit): Promise<number> {
    if (!this.isCertain) throw lostLease();
    const success = [putOf(key, value, this.id)];
    try {
      const fields = { compare: [], success, failure: [] };
      const { header } = await this.endpoints.call(METHODS.txn, fields, { limit });
      return header?.revision ?? 0;
    } catch (error) {
      if (!(error instanceof QuorateError && /lease not found/.test(error.message))) throw error;
      this.validity.end();
      throw lostLease();
    }
  }

  acquire(request: LockRequest): Promise<HeldLock> {
    return enterQueue(this.endpoints, request, this.id, this.validity);
  }

  end(): Promise<void> {
    this.validity.end();
    const options = { mayRepeat: true, timeoutMs: REVOKE_MS };
    this.revoked ??= this.endpoints.finish(this.endpoints.call(METHODS.leaseRevoke, { id: this.id }, options));
    return this.revoked;
  }

  private renewed(askedAt: number): void {
    this.validity.renew(askedAt, this.ttlMs);
    const next = askedAt + this.ttlMs / RENEWALS - performance.now();
    this.renewing = setTimeout(() => void this.renew(), next).unref();
  }

  private async renew(): Promise<void> {
    const askedAt = performance.now();
    try {
      const { ttl } = await this.endpoints.call(
        METHODS.leaseKeepAlive,
        { id: this.id },
        { mayRepeat: true, timeoutMs: this.validity.leftMs, isBackground: true },
      );
      if (this.signal.aborted) return;
      if (ttl === 0) this.validity.end();
      else this.renewed(askedAt);
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      this.validity.end();
    }
  }
}
