/**
 * ZooKeeper sessions that a client's locks and leases share. Each session needs its own connection, and servers allow
 * only 60 connections per host by default. So we use one session for each distinct timeout.
 */

import { setMaxListeners } from "node:events";

import { closed } from "@quorate/calls";
import { OneAtATime } from "@quorate/kernel";
import { ROOT, sync } from "@quorate/zookeeper/client";

import { Validity } from "../validity.ts";
import { type CallOptions, type EnsembleOptions, EnsembleSession } from "./session.ts";

type JoinOptions = Pick<CallOptions, "limit" | "onFailure">;

export class SharedSession {
  readonly ensemble: EnsembleSession;
  /**
   * Tracks whether the session is certainly still alive. Once that is in doubt, the session accepts no new leases, and
   * it closes when its last lease ends.
   */
  readonly validity: Validity = new Validity();
  /** For each ephemeral node's path, the lease that wrote it last. */
  readonly owners: Map<string, object> = new Map();
  /**
   * Runs deletions one at a time, because conditional deletions in the same directory would conflict with each other.
   */
  readonly deletions: OneAtATime = new OneAtATime();
  private readonly ttlMs: number;
  /** Number of leases and entries of locks that use the session or are about to. */
  private leases = 0;
  /** Number of those that are still waiting in {@link join}. */
  private joining = 0;
  /** The leases that have ended, while they are still deleting their nodes. */
  private readonly ending = new Set<Promise<unknown>>();
  /** Timer that closes the session once it has had no leases for one TTL. */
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

  /**
   * Adds a lease to the session's count until {@link leave} is called. Returns false if the session is no longer valid.
   * @throws QuorateError if no server answers.
   */
  async join(options: JoinOptions): Promise<boolean> {
    this.leases++;
    this.joining++;
    clearTimeout(this.idle);
    let hasJoined = false;
    try {
      // A session that is not open yet has no time left. The `sync` opens it, or finds out that it has expired.
      const isFresh = this.validity.leftMs > this.ttlMs / 3;
      if (!isFresh) await this.ensemble.call(sync(ROOT), { ...options, mayRepeat: true });
      hasJoined = this.validity.isCertain;
    } catch (error) {
      if (!this.ensemble.isClosed) throw error;
    } finally {
      this.joining--;
      if (!hasJoined) this.leave();
    }
    return hasJoined;
  }

  /** @param ending - Resolves when the lease has deleted its nodes, or has stopped waiting for that. */
  leave(ending?: Promise<unknown>): void {
    if (ending !== undefined) {
      this.ending.add(ending);
      void ending.then(() => this.ending.delete(ending));
    }
    this.leases--;
    this.closeIfUnused();
  }

  close(): Promise<void> {
    this.validity.end();
    clearTimeout(this.idle);
    return this.ensemble.close();
  }

  /** Closes the session, unless it still holds a lock. Then it only stops renewing it, so that the lock expires. */
  async disconnect(): Promise<void> {
    if (this.leases > this.joining) await Promise.all(this.ending);
    if (this.leases > this.joining) this.ensemble.abandon();
    else await this.close();
  }

  private closeIfUnused(): void {
    if (this.leases > 0) return;
    if (this.validity.signal.aborted) void this.close();
    else this.idle = setTimeout(() => void this.close(), this.ttlMs).unref();
  }
}

export class SharedSessions {
  private readonly options: EnsembleOptions;
  /** The sessions that accept new leases, keyed by timeout and grace period. */
  private readonly current = new Map<string, SharedSession>();
  /** All sessions that may be open, including those that are in doubt but still have leases. */
  private readonly all = new Set<SharedSession>();
  private isClosed = false;

  constructor(options: EnsembleOptions) {
    this.options = options;
  }

  /**
   * Returns a valid session with these timeouts, and adds a lease to its count.
   * @throws QuorateError if no server answers or the client is closed.
   */
  async join(ttlSeconds: number, graceSeconds: number, options: JoinOptions): Promise<SharedSession> {
    const key = `${ttlSeconds}+${graceSeconds}`;
    while (!this.isClosed) {
      let session = this.current.get(key);
      if (session === undefined || session.validity.signal.aborted) {
        session = new SharedSession(this.options, ttlSeconds, graceSeconds);
        this.current.set(key, session);
        for (const old of this.all) if (old.ensemble.isClosed) this.all.delete(old);
        this.all.add(session);
      }
      if (await session.join(options)) return session;
    }
    throw closed();
  }

  async close(): Promise<void> {
    this.isClosed = true;
    await Promise.all(Array.from(this.all, (session) => session.disconnect()));
  }
}
