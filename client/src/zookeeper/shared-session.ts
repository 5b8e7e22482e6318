/**
 * Sessions that the locks and leases of a client share. A session needs a connection of its own, and servers limit the connections
 * of a host, by default to 60. So there is one session for each timeout.
 */

import { setMaxListeners } from "node:events";

import { closed } from "@quorate/calls";
import { OneAtATime } from "@quorate/kernel";
import { ROOT, sync } from "@quorate/zookeeper/client";

import { Validity } from "../validity.ts";
import { type EnsembleOptions, EnsembleSession } from "./session.ts";

export class SharedSession {
  readonly ensemble: EnsembleSession;
  /** Once it has ended, the session takes no further lease, and is closed after the last one. */
  readonly validity: Validity = new Validity();
  /** The lease that has written an ephemeral node last, by path. */
  readonly owners: Map<string, object> = new Map();
  /** Conditional deletions in one directory would conflict with each other. */
  readonly deletions: OneAtATime = new OneAtATime();
  private readonly ttlMs: number;
  private leases = 0;
  /** Closes a session without leases. */
  private idle: NodeJS.Timeout | undefined;

  constructor(options: EnsembleOptions, ttlSeconds: number, graceSeconds: number) {
    this.ttlMs = ttlSeconds * 1000;
    this.ensemble = new EnsembleSession(
      options,
      this.ttlMs,
      {
        onRenewed: (askedAt, sessionMs) => this.validity.renew(askedAt, sessionMs),
        onExpired: () => void this.close(),
      },
      graceSeconds * 1000,
    );
    setMaxListeners(0, this.validity.signal);
    this.validity.signal.addEventListener("abort", () => this.closeIfUnused(), { once: true });
  }

  /** Counts a lease, until {@link leave}. False if the validity has ended. @throws QuorateError */
  async join(): Promise<boolean> {
    this.leases++;
    clearTimeout(this.idle);
    let hasJoined = false;
    try {
      await this.ensemble.call(sync(ROOT), { mayRepeat: true });
      hasJoined = this.validity.isCertain;
    } catch (error) {
      if (!this.ensemble.isClosed) throw error;
    } finally {
      if (!hasJoined) this.leave();
    }
    return hasJoined;
  }

  leave(): void {
    this.leases--;
    this.closeIfUnused();
  }

  close(): Promise<void> {
    this.validity.end();
    clearTimeout(this.idle);
    return this.ensemble.close();
  }

  private closeIfUnused(): void {
    if (this.leases > 0) return;
    if (this.validity.signal.aborted) void this.close();
    else this.idle = setTimeout(() => void this.close(), this.ttlMs).unref();
  }
}

export class SharedSessions {
  private readonly options: EnsembleOptions;
  /** The sessions that take further leases, by timeout and grace period. */
  private readonly current = new Map<string, SharedSession>();
  private isClosed = false;

  constructor(options: EnsembleOptions) {
    this.options = options;
  }

  /** A valid session that has counted a further lease. @throws QuorateError */
  async join(ttlSeconds: number, graceSeconds: number): Promise<SharedSession> {
    const key = `${ttlSeconds}+${graceSeconds}`;
    while (!this.isClosed) {
      let session = this.current.get(key);
      if (session === undefined || session.validity.signal.aborted) {
        session = new SharedSession(this.options, ttlSeconds, graceSeconds);
        this.current.set(key, session);
      }
      if (await session.join()) return session;
    }
    throw closed();
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all(Array.from(this.current.values(), (session) => session.close()));
  }
}
