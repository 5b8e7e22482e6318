/** Implements a session as an etcd lease. The client's locks use such leases too. */

import { type Limit, QuorateError } from "@quorate/calls";
import { METHODS } from "@quorate/etcd/wire";

import { bytesOfValue } from "../keys.ts";
import type { Session } from "../backend.ts";
import { lostLease, Validity } from "../validity.ts";
import type { CallOptions, Endpoints } from "./endpoints.ts";
import { binaryKey, TXN } from "./txn.ts";

const RENEWALS = 3;
const REVOKE_MS = 2000;

/** @param graceSeconds - Extra time for which the servers keep the lease after the client has given it up. */
export async function openSession(
  endpoints: Endpoints,
  ttlSeconds: number,
  graceSeconds: number,
  callOptions: CallOptions,
): Promise<EtcdSession> {
  let askedAt = 0;
  // The lease counts from the attempt that created it, because earlier attempts may have taken longer than its TTL.
  const options = { ...callOptions, mayRepeat: true, onSend: () => void (askedAt = performance.now()) };
  // Let the server choose the lease's id. A retry may then create a second lease, but the unused one is empty and
  // simply expires. If all attempts shared one id, a delayed attempt could revive the lease after it had ended.
  const { id } = await endpoints.call(METHODS.leaseGrant, { ttl: ttlSeconds + graceSeconds }, options);
  return new EtcdSession(endpoints, id, ttlSeconds * 1000, askedAt, graceSeconds * 1000);
}

/** Whether a server has refused a write because its lease does not exist. */
export function isLeaseGone(error: unknown): boolean {
  return error instanceof QuorateError && error.message.includes("lease not found");
}

export class EtcdSession implements Session {
  readonly id: string;
  private readonly endpoints: Endpoints;
  private readonly ttlMs: number;
  private readonly graceMs: number;
  readonly validity: Validity = new Validity();
  private revoked: Promise<void> | undefined;
  private renewing: NodeJS.Timeout | undefined;

  constructor(endpoints: Endpoints, id: string, ttlMs: number, askedAt: number, graceMs = 0) {
    this.endpoints = endpoints;
    this.id = id;
    this.ttlMs = ttlMs;
    this.graceMs = graceMs;
    this.signal.addEventListener("abort", () => clearTimeout(this.renewing), { once: true });
    this.renewed(askedAt, ttlMs);
  }

  get signal(): AbortSignal {
    return this.validity.signal;
  }

  get isCertain(): boolean {
    return this.validity.isCertain;
  }

  async put(key: string, value: string | Uint8Array, limit?: Limit): Promise<number> {
    if (!this.isCertain) throw lostLease();
    const put = { type: "put", key: binaryKey(key), value: bytesOfValue(value), lease: this.id } as const;
    try {
      return (await this.endpoints.call(TXN, { success: [put] }, { limit })).revision;
    } catch (error) {
      if (!isLeaseGone(error)) throw error;
      this.validity.end();
      throw lostLease();
    }
  }

  end(): Promise<void> {
    this.validity.end();
    const options = { mayRepeat: true, timeoutMs: REVOKE_MS };
    this.revoked ??= this.endpoints.finish(this.endpoints.call(METHODS.leaseRevoke, { id: this.id }, options));
    return this.revoked;
  }

  private renewed(askedAt: number, ttlMs: number): void {
    this.validity.renew(askedAt, ttlMs);
    const next = askedAt + ttlMs / RENEWALS - performance.now();
    this.renewing = setTimeout(() => void this.renew(), Math.max(0, next)).unref();
  }

  private async renew(): Promise<void> {
    const askedAt = performance.now();
    try {
      const { ttl } = await this.endpoints.call(
        METHODS.leaseKeepAlive,
        { id: this.id },
        { mayRepeat: true, timeoutMs: Math.max(1, this.validity.leftMs), isBackground: true },
      );
      if (this.signal.aborted) return;
      // If etcd's proxy could not renew the lease, it answers with the time that is left, which is -1 after its end.
      const ttlMs = Math.min(this.ttlMs, ttl * 1000 - this.graceMs);
      if (ttlMs <= 0) this.validity.end();
      else this.renewed(askedAt, ttlMs);
    } catch (error) {
      if (!(error instanceof QuorateError)) throw error;
      this.validity.end();
    }
  }
}
