/**
 * The client's side of a Chubby session (Burrows 2006, §2.8–2.9), without any I/O: the lease, the content of the next
 * KeepAlive, and the cache.
 *
 * The client counts its lease from when it sent the request, and allows for its clock being slower than the master's.
 * So the lease always expires at the client before it does at the master. From then on the session is in _jeopardy_:
 * the cache is empty, and other clients may hold its locks. The session is safe again if a master renews the lease
 * within the grace period, and expires otherwise.
 */

import type { Answer, KeepAlive, Notice } from "../master/calls.ts";
import type { SessionSettings } from "../master/settings.ts";
import { type CachedFile, FileCache } from "./file-cache.ts";

export type SessionState = "valid" | "jeopardy" | "expired";

type Begun = Extract<Answer, { readonly type: "begun" }>;
type Renewed = Extract<Answer, { readonly type: "renewed" }>;

export class Session {
  readonly name: string;
  /** The epoch of the master that this client currently talks to. */
  epoch: number;
  readonly cache: FileCache;
  protected readonly settings: SessionSettings;
  protected leaseEnd = 0;
  private seen = 0;
  private hasExpired = false;

  /**
   * Starts a session from the master's answer to `begin`.
   * @param sentAt - When the request for the session was sent.
   */
  constructor(
    { session, epoch, leaseMs }: Begun,
    sentAt: number,
    settings: SessionSettings,
    cache: FileCache = new FileCache(),
  ) {
    this.cache = cache;
    this.name = session;
    this.epoch = epoch;
    this.settings = settings;
    this.leaseEnd = this.endOf(sentAt, leaseMs);
  }

  /** The session's state at time `now`. Check it right before each use, because the lease expires without any event. */
  state(now: number): SessionState {
    if (this.hasExpired || now >= this.leaseEnd + this.settings.graceMs) return "expired";
    return now < this.leaseEnd ? "valid" : "jeopardy";
  }

  /** Milliseconds until the state changes by itself. */
  remainingMs(now: number): number {
    const end = now < this.leaseEnd ? this.leaseEnd : this.leaseEnd + this.settings.graceMs;
    return Math.max(0, end - now);
  }

  keepAlive(now: number): KeepAlive {
    const { name: session, epoch, seen } = this;
    const leftMs = Math.max(0, Math.floor(this.leaseEnd - now));
    return { type: "keepAlive", session, epoch, seen, leftMs };
  }

  /**
   * Applies the master's answer to a KeepAlive: extends the lease, and drops invalidated files from the cache. Returns
   * the answer's events.
   * @param sentAt - When the KeepAlive was sent.
   */
  renewed(
    now: number,
    sentAt: number,
    { leaseMs, notices, seen }: Renewed,
  ): readonly Extract<Notice, { readonly type: "event" }>[] {
    this.checkCache(now);
    this.leaseEnd = Math.max(this.leaseEnd, this.endOf(sentAt, leaseMs));
    // Skip the invalidations and events that were already processed. The master repeats them until they are
    // acknowledged.
    const fresh = notices.slice(Math.max(0, notices.length - (seen - this.seen)));
    this.seen = Math.max(this.seen, seen);
    for (const notice of fresh) if (notice.type === "stale") this.cache.drop(notice.path);
    return fresh.filter((notice) => notice.type === "event");
  }

  /**
   * Switches to a new master and empties the cache, because that master does not know which files are cached. Events
   * may have been lost in the failover.
   */
  follow(epoch: number): void {
    if (epoch <= this.epoch) return;
    this.epoch = epoch;
    this.seen = 0;
    this.cache.clear();
  }

  expire(): void {
    this.hasExpired = true;
    this.cache.clear();
  }

  // Files.

  /** Returns a file from the cache, provided that the lease is still valid. */
  cached(now: number, path: string): CachedFile | undefined {
    return this.checkCache(now) ? this.cache.get(path) : undefined;
  }

  /** Registers a read that is about to be sent. Returns the request number to pass to {@link keep}. */
  request(now: number, path: string): number {
    return this.checkCache(now) ? this.cache.request(path) : 0;
  }

  /** Caches the answer to a read, unless it may already be outdated. Pass undefined if the read failed. */
  keep(now: number, request: number, file: CachedFile | undefined): void {
    const isKnown = this.checkCache(now) && file?.epoch === this.epoch;
    this.cache.keep(request, isKnown ? file : undefined);
  }

  /**
   * Returns whether the cache may be used. It is emptied once the lease has expired, because the master then changes
   * files without waiting for this client.
   */
  protected checkCache(now: number): boolean {
    const isValid = this.state(now) === "valid";
    if (!isValid) this.cache.clear();
    return isValid;
  }

  protected endOf(sentAt: number, leaseMs: number): number {
    return sentAt + Math.floor((leaseMs * 1000) / (1000 + this.settings.clockDriftPermille));
  }
}
