/**
 * Keeps a client's locks and leases in step with its store.
 *
 * One `sync` request is under way at a time. It carries the joins and releases that have come up since the last one, so
 * concurrent callers share a transaction, and nobody waits for a batch to fill. A few times in each TTL, a request is a
 * _heartbeat_, which also renews all leases and asks about all waiting entries. A _hint_ is a notification from the
 * store. It only reports early what the next request would show, so a lost hint just causes a delay.
 *
 * A request that is too large for its timeout would fail again and again. So each has a limited size, and the rest
 * follows in the next.
 */

import { randomUUID } from "node:crypto";

import { atMost, Backoff, closed, detached, QuorateError } from "@quorate/calls";

import { Place, RELEASE_MS, WATCH_AFTER_MS } from "../queue.ts";
import type { LockRequest } from "../backend.ts";
import { Validity } from "../validity.ts";
import { OwnQueue, POLL_MS } from "./own-queue.ts";
import {
  BROKEN_HINT,
  type Hex,
  hexOf,
  KEYS_HINT,
  type NewEntry,
  type QueueRequest,
  type Store,
  type SyncAnswer,
  type SyncRequest,
} from "./store.ts";
import type { Watches } from "./watches.ts";

interface Lease {
  readonly ttlMs: number;
  readonly validity: Validity;
}

/** How many heartbeats there are in the shortest TTL. */
const RENEWALS = 3;
/** The longest interval between two heartbeats, which is that of the default TTL. */
const HEARTBEAT_MS = 10_000 / RENEWALS;
const SWEEP_MS = 60_000;
/** One request serves at most this many queues, so that it stays short. */
const MAX_QUEUES = 200;
/** One request adds or removes at most this many entries, in all its queues together. */
const MAX_CHANGES = 1000;
/** One request renews at most this many leases. A renewal costs the store less than a change. */
const MAX_RENEWED = 5000;
/** The bounds of a request's timeout, which is otherwise a third of the shortest TTL or of the client's timeout. */
const ATTEMPT_MS = { least: 1000, most: 20_000 };
/** The share of a renewal's time that it may spend behind a slow read or write. */
const WAIT_SHARE = 0.75;

export class Sync {
  private readonly store: Store;
  private readonly watches: Watches;
  private readonly timeoutMs: number;
  /** The leases and entries to renew, by their ids. */
  private readonly leases = new Map<string, Lease>();
  /** How many of those have each TTL. */
  private readonly ttls = new Map<number, number>();
  private readonly queues = new Map<Hex, OwnQueue>();
  /** The queue of each entry from its request until its release. A hint may arrive before the answer to the join. */
  private readonly names = new Map<string, Hex>();
  /**
   * The callbacks that wait for the end of the current or the next request. If that request fails, they get its error.
   */
  private readonly observers = new Set<(error?: unknown) => void>();
  private readonly backoff = new Backoff(1, POLL_MS);
  /**
   * The times of the next heartbeat, the next sweep and the next look at the revision, on the clock of
   * `performance.now`.
   */
  private readonly due = { heartbeat: 0, sweep: 0, keys: 0 };
  /** The ids that the current heartbeat has yet to renew. The next heartbeat waits for them. */
  private unrenewed: string[] = [];
  private answeredAt = -Infinity;
  private timer: NodeJS.Timeout | undefined;
  private isRunning = false;
  private wantsHints = false;
  private isClosed = false;

  constructor(store: Store, watches: Watches, timeoutMs: number) {
    this.store = store;
    this.watches = watches;
    this.timeoutMs = timeoutMs;
    store.protectRenewals?.(() => this.patienceMs());
  }

  /** Works as `Backend.enqueue` describes. */
  enqueue({
    name,
    value,
    ttlSeconds,
    lockDelayMs,
    permits,
    isShared,
    ifFree,
  }: LockRequest): Promise<Place | undefined> {
    if (this.isClosed) return Promise.reject(closed());
    const times = { ttlMs: 1000 * ttlSeconds, delayMs: 1000 * Math.ceil(lockDelayMs / 1000) };
    const entry = { id: randomUUID(), value: hexOf(value), permits, isShared, ifFree, ...times };
    const queue = this.queueOf(hexOf(name));
    this.names.set(entry.id, queue.name);
    return new Promise((resolve, reject) => {
      queue.join({
        entry,
        onAnswer: (token, askedAt) => {
          const place = token === null ? undefined : this.placeOf(queue.name, entry, token, askedAt);
          if (place === undefined) this.names.delete(entry.id);
          resolve(place);
          return place;
        },
        onError: (error) => {
          this.names.delete(entry.id);
          reject(error);
        },
      });
      this.wake();
    });
  }

  /** Renews a lease until its validity ends. `askedAt` is when the request that created it was sent. */
  keep(id: string, ttlMs: number, askedAt: number, onEnd?: () => void): Validity {
    const validity = new Validity(() => {
      this.leases.delete(id);
      this.countTtl(ttlMs, -1);
      onEnd?.();
    });
    validity.renew(askedAt, ttlMs);
    this.leases.set(id, { ttlMs, validity });
    this.countTtl(ttlMs, 1);
    this.due.heartbeat = Math.min(this.due.heartbeat, askedAt + ttlMs / RENEWALS);
    this.wake();
    return validity;
  }

  /** Makes sure that hints are received, and that the store is polled for whoever waits. */
  listen(): void {
    if (!this.wantsHints && !this.isClosed) {
      this.wantsHints = true;
      this.store.listen((hint) => this.onHint(hint));
    }
    this.wake();
  }

  /**
   * Succeeds if the store answers. A recent heartbeat is proof enough, so pings add no statements to those of an idle
   * client.
   */
  async ping(signal: AbortSignal): Promise<void> {
    if (this.isClosed) throw closed();
    if (!this.isRunning && performance.now() < this.answeredAt + HEARTBEAT_MS) return;
    let failure: unknown = new QuorateError("unavailable", "the database has not answered in time");
    while (!signal.aborted) {
      const error = await this.nextResult(signal);
      if (error === undefined) return;
      if (error instanceof QuorateError) failure = error;
    }
    throw failure;
  }

  /** Gives the last releases a moment to arrive, and stops. */
  async close(): Promise<void> {
    const finish = async (): Promise<void> => {
      while (!this.isClosed && [...this.queues.values()].some(({ hasChanges }) => hasChanges)) {
        if ((await this.nextResult()) !== undefined) return;
      }
    };
    await atMost(RELEASE_MS, finish());
    this.isClosed = true;
    clearTimeout(this.timer);
  }

  private countTtl(ttlMs: number, change: number): void {
    const count = (this.ttls.get(ttlMs) ?? 0) + change;
    if (count === 0) this.ttls.delete(ttlMs);
    else this.ttls.set(ttlMs, count);
  }

  private queueOf(name: Hex): OwnQueue {
    if (!this.queues.has(name)) this.queues.set(name, new OwnQueue(name));
    return this.queues.get(name)!;
  }

  private placeOf(name: Hex, { id, ttlMs }: NewEntry, token: number, askedAt: number): Place {
    const validity = this.keep(id, ttlMs, askedAt, () => place.lose());
    // Hints keep a connection open for good. A client that never waits for a lock, and holds each only briefly, does
    // without them.
    const timer = this.wantsHints ? undefined : setTimeout(() => this.listen(), WATCH_AFTER_MS).unref();
    const release = async (): Promise<boolean> => {
      clearTimeout(timer);
      validity.end();
      this.names.delete(id);
      if (this.isClosed) return true;
      const left = new Promise<boolean>((resolve) => this.queueOf(name).leave(id, resolve));
      this.wake();
      // A missing entry proves nothing if it may have expired since the work ended.
      return !(await atMost(RELEASE_MS, left)) || (await left) || validity.leftMs <= 0;
    };
    const place: Place = new Place({ id, token, lease: validity, release });
    return place;
  }

  private onHint(hint: string | undefined): void {
    if (hint === undefined || hint === KEYS_HINT) this.watches.onHint();
    if (hint === undefined || hint === BROKEN_HINT) this.due.heartbeat = 0;
    else {
      const queue = this.queues.get(this.names.get(hint) ?? "");
      if (queue === undefined || queue.grant(hint)) return;
      queue.dueAt = 0;
    }
    this.wake();
  }

  /** Resolves when a request has ended, to its error if it has one, or to the signal's event. */
  private nextResult(signal?: AbortSignal): Promise<unknown> {
    return new Promise((resolve) => {
      const observer = (error?: unknown): void => {
        this.observers.delete(observer);
        signal?.removeEventListener("abort", observer);
        resolve(error);
      };
      this.observers.add(observer);
      signal?.addEventListener("abort", observer);
      this.wake();
    });
  }

  private wake(): void {
    if (this.isRunning) return;
    this.isRunning = true;
    // The loop serves all callers, so it must not keep the async context of this one. It begins after the calls of the
    // same step.
    detached(() => queueMicrotask(() => void this.run()));
  }

  private async run(): Promise<void> {
    clearTimeout(this.timer);
    while (!this.isClosed && this.nextAt() <= performance.now()) await this.exchange(this.request());
    this.isRunning = false;
    const pauseMs = Math.max(0, this.nextAt() - performance.now());
    if (!this.isClosed && pauseMs < Infinity) this.timer = setTimeout(() => this.wake(), Math.ceil(pauseMs)).unref();
  }

  /** Returns when the next request is due. */
  private nextAt(): number {
    const { isWaiting } = this.watches;
    let at = this.observers.size > 0 || this.unrenewed.length > 0 ? 0 : Infinity;
    if (isWaiting) at = Math.min(at, this.due.keys);
    if (isWaiting || this.leases.size > 0) at = Math.min(at, this.due.heartbeat);
    for (const { dueAt } of this.queues.values()) at = Math.min(at, dueAt);
    return at;
  }

  private request(): SyncRequest {
    const { due } = this;
    const now = performance.now();
    const [isHeartbeat, sweeps] = [now >= due.heartbeat && this.unrenewed.length === 0, now >= due.sweep];
    if (isHeartbeat) {
      due.heartbeat = now + Math.min(HEARTBEAT_MS, this.shortestTtlMs / RENEWALS);
      for (const queue of this.queues.values()) queue.dueAt = 0;
      this.unrenewed = [...this.leases.keys()];
    }
    if (sweeps) due.sweep = now + SWEEP_MS;
    const renew = this.unrenewed.splice(0, MAX_RENEWED).filter((id) => this.leases.get(id)?.validity.isCertain);
    return { queues: this.queueRequests(now), renew, sweeps, isWatching: this.watches.isWaiting };
  }

  private queueRequests(now: number): QueueRequest[] {
    const queues = [...this.queues.values()];
    // Each unanswered join has to be cancelled. No queue sends a new join until that is done, so however long an outage
    // lasts, there are never more cancels than one request has joins.
    const budget = { changes: MAX_CHANGES, allowsJoins: !queues.some(({ hasCancels }) => hasCancels) };
    const requests: QueueRequest[] = [];
    for (const queue of queues) {
      if (requests.length === MAX_QUEUES || budget.changes <= 0) break;
      if (queue.dueAt <= now) requests.push(queue.request(budget));
    }
    return requests;
  }

  private async exchange(request: SyncRequest): Promise<void> {
    const timeoutMs = this.attemptMs();
    let askedAt = 0;
    const options = { timeoutMs, isUrgent: true, isBackground: true, onSend: () => void (askedAt = performance.now()) };
    await this.store.call("sync", request, options).then(
      (answer) => this.onAnswer(request, answer, askedAt),
      (error: unknown) => this.onFailure(request, error),
    );
  }

  private onAnswer(request: SyncRequest, { queues, lost, keys }: SyncAnswer, askedAt: number): void {
    const { isListening } = this.store;
    this.answeredAt = performance.now();
    this.backoff.reset();
    const gone = new Set(lost);
    for (const id of request.renew) {
      const lease = this.leases.get(id);
      if (gone.has(id)) this.onGone(id);
      else lease?.validity.renew(askedAt, lease.ttlMs);
    }
    for (const asked of request.queues) {
      const queue = this.queueOf(asked.name);
      queue.onAnswer(asked, queues[asked.name]!, askedAt, isListening);
      if (queue.waiting.size > 0) this.listen();
      this.moveToBack(queue);
    }
    if (keys !== null) {
      const dueMs = keys.dueMs ?? Infinity;
      // The keys of an expired lease are deleted by the next client that reads.
      if (dueMs <= 0 || this.watches.isBehind(keys.revision)) this.watches.onHint();
      this.due.keys = this.answeredAt + (isListening && dueMs > 0 ? dueMs : POLL_MS);
    }
    for (const observer of this.observers) observer();
  }

  /** Ends a lease or an entry that the store has refused to renew. */
  private onGone(id: string): void {
    const waiter = this.queues.get(this.names.get(id) ?? "")?.waiting.get(id);
    if (waiter?.state === "waiting") waiter.wasForgotten = true;
    this.leases.get(id)?.validity.end();
  }

  private onFailure(request: SyncRequest, error: unknown): Promise<void> {
    this.answeredAt = -Infinity;
    this.due.heartbeat = 0;
    this.unrenewed = [];
    const mayBeExecuted = !(error instanceof QuorateError && error.outcome === "never");
    for (const asked of request.queues) {
      const queue = this.queueOf(asked.name);
      queue.onFailure(asked, mayBeExecuted);
      this.moveToBack(queue);
    }
    // The joins that had no room in the request fail too. Otherwise they could come up faster than failing requests
    // remove them.
    for (const queue of this.queues.values()) {
      queue.failJoins(error);
      if (!queue.isNeeded) this.queues.delete(queue.name);
    }
    this.watches.wakeAll();
    for (const observer of this.observers) observer(error);
    return this.backoff.wait({ isBackground: true });
  }

  /** Lets other queues go first in the next request, or forgets a queue that needs nothing more. */
  private moveToBack(queue: OwnQueue): void {
    this.queues.delete(queue.name);
    if (queue.isNeeded) this.queues.set(queue.name, queue);
  }

  /**
   * Returns a request's timeout. One that hangs must leave time for another, on a new connection, before any lease is
   * given up.
   */
  private attemptMs(): number {
    const shareMs = Math.min(this.timeoutMs, this.shortestTtlMs) / RENEWALS;
    return Math.min(Math.max(shareMs, ATTEMPT_MS.least), ATTEMPT_MS.most);
  }

  /**
   * Returns how long a read or write may keep a renewal waiting. The renewal has neither timed out then, nor is it too
   * late.
   */
  private patienceMs(): number {
    return this.leases.size === 0 ? Infinity : WAIT_SHARE * Math.min(this.attemptMs(), this.shortestTtlMs / RENEWALS);
  }

  private get shortestTtlMs(): number {
    return Math.min(...this.ttls.keys());
  }
}
