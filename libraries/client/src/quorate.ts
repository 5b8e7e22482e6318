/**
 * The client, which offers keys, watches, locks and leader election on top of PostgreSQL, Quorate, etcd, ZooKeeper or
 * memory.
 */

import { setMaxListeners } from "node:events";

import {
  atMost,
  type CallOptions,
  checkCall,
  closed,
  type CloseOptions,
  closeTimeout,
  detached,
  Limit,
} from "@quorate/calls";
import { checkFunction, checkText, checkWholeNumber, refuseOptions } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import type { Addresses } from "./addresses.ts";
import type { Backend, ClusterMember, LockRequest, Session } from "./backend.ts";
import { type Clock, REAL_CLOCK, TEST_CLOCK } from "./clock.ts";
import { ConnectionMonitor, type ConnectionState } from "./connection-state.ts";
import { Alarms } from "./jobs/alarms.ts";
import { runGroup } from "./jobs/buckets.ts";
import { every, retire } from "./jobs/every.ts";
import { jobsNamed } from "./jobs/listing.ts";
import type { CronSchedule } from "./jobs/schedule.ts";
import {
  EVERY_OPTIONS,
  type EveryOptions,
  type JobContext,
  READS_AT_ONCE,
  type Run,
  Scheduler,
} from "./jobs/scheduler.ts";
import { concurrencyOf, RUN_OPTIONS, type Schedules, schedulesOf } from "./jobs/schedules.ts";
import { Slots } from "./jobs/slots.ts";
import type { JobStatus } from "./jobs/status.ts";
import { Joins } from "./joins.ts";
import { checkKey, checkKeys, type Entry, type Keys } from "./keys.ts";
import { lead } from "./lead.ts";
import { type Lease, LEASE_OPTIONS, leaseOf, type LeaseOptions } from "./lease.ts";
import { LiveMap, type LiveMapContext, type OnChange } from "./live-map.ts";
import { handleOf, type LockHandle } from "./lock-handle.ts";
import {
  EXCLUSIVE_OPTIONS,
  type ExclusiveOptions,
  Holder,
  type Lock,
  LOCK_OPTIONS,
  type Locking,
  type LockOptions,
  lockRequest,
  type Locks,
  type LockUse,
  processName,
  sortedNames,
  type Tried,
  type Work,
} from "./lock.ts";
import { OutageLog } from "./outage-log.ts";
import { visible } from "./own-keys.ts";
import type { LockStatus } from "./queue.ts";
import { discover, type Discovery, register, type RegisterOptions, type Registration } from "./registry.ts";
import { RunningWork } from "./running-work.ts";
import { share, SHARE_OPTIONS, type ShareOptions } from "./shares/share.ts";
import { withLimit } from "./signals.ts";
import { Spans } from "./spans.ts";
import { ttlSecondsOf } from "./validity.ts";
import { type Watch, watch, WATCH_OPTIONS, type WatchOptions } from "./watch.ts";
import { type Transaction, Writes } from "./writes.ts";

/** The arguments of a call that takes locks. */
interface LockCall {
  readonly use: LockUse;
  readonly name: string;
  readonly work: unknown;
  readonly options: LockOptions;
  /** The names of the call's options. */
  readonly known: Readonly<Record<string, true>>;
}

/** The default time of `close`, which is also the time that Docker gives a container to stop. */
const CLOSE_MS = 10_000;
/**
 * The part of `close`'s time that is kept for aborted work to stop and release its locks: this share, but at most this
 * many milliseconds.
 */
const STOPPING = { share: 1 / 5, maxMs: 3000 };

/**
 * The client that `connect` returns: keys, watches, locks and leaders. The class is exported for `instanceof`,
 * and as a token for dependency injection. Always create a client with `connect`.
 *
 * Every call that waits takes `{ signal, timeoutMs }` in its last argument. An aborted signal rejects it as
 * `cancelled`.
 * @example
 * const provider = { provide: Quorate, useFactory: () => connect() }; // in a NestJS module
 */
export class Quorate {
  private readonly backend: Backend;
  private readonly logger: Log;
  /** Reports an outage once, for all activities in the background. */
  private readonly outageLog: OutageLog;
  private readonly jobContext: JobContext;
  private readonly writes: Writes;
  private readonly joins: Joins;
  private readonly spans: Spans;
  private readonly clock: Clock;
  /** The value of a lock whose caller gives none. */
  private readonly defaultValue: string;
  private readonly leases = new Set<Session>();
  private readonly monitor: ConnectionMonitor;
  /** Writes and lock calls that are still in progress. `close` waits for them. */
  private readonly running = new Set<Promise<unknown>>();
  /** Number of those calls that take locks. */
  private holding = 0;
  /** Aborts when `close` is called. From then on nothing begins, except under a lock that running work takes. */
  private readonly closing = new AbortController();
  /** Aborts when `close` asks the work that is still running to stop. */
  private readonly stopping = new AbortController();
  private readonly runningWork = new RunningWork(this.closing.signal, this.stopping.signal);
  /**
   * Whether a job pings the servers between its runs, to log an outage early. On PostgreSQL, the pings would be most of
   * its statements.
   */
  private readonly doJobsPing: boolean;
  private ended: Promise<void> | undefined;
  /** Whether `close` has stopped waiting. Until then, running work may still read and write. */
  private isDisconnected = false;

  /**
   * @param addresses - The cluster's addresses. A simulation omits them, which turns off tracing and keeps the host
   *   name out of locks, so that a run is the same on every machine.
   * @internal Use `connect`.
   */
  constructor(backend: Backend, timeoutMs: number, logger: Log, addresses?: Addresses) {
    this.logger = logger;
    this.spans = new Spans(addresses);
    this.clock = addresses?.protocol === "memory" ? TEST_CLOCK : REAL_CLOCK;
    this.defaultValue = addresses === undefined ? "" : processName();
    this.doJobsPing = addresses?.protocol !== "postgres";
    setMaxListeners(0, this.closing.signal, this.stopping.signal);
    this.backend = backend;
    this.outageLog = new OutageLog(logger, "the client");
    this.jobContext = { alarms: new Alarms(this.clock), reads: new Slots(READS_AT_ONCE) };
    this.writes = new Writes(backend);
    this.joins = new Joins(backend, timeoutMs);
    this.monitor = new ConnectionMonitor(backend, logger);
  }

  /**
   * Reads the value of a key as UTF-8 text, or `undefined` if the key does not exist.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call.
   *   It is safe to retry.
   * @example
   * const rate = (await q.get("limits/rate")) ?? "100";
   */
  async get(key: string, options?: CallOptions): Promise<string | undefined> {
    checkKey(key);
    return (await this.read("get", key, options))[0]?.value;
  }

  /**
   * Reads one key, or all keys with a prefix. Returns those that exist, sorted by key, each with its value and the
   * revision of its last change.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call.
   *   It is safe to retry.
   * @example
   * for (const { key, value } of await q.list({ prefix: "jobs/" })) console.log(key, value);
   */
  list(keys: Keys, options?: CallOptions): Promise<readonly Entry[]> {
    return this.read("list", keys, options);
  }

  /**
   * Sets a key. A string is stored as UTF-8. Returns the revision of the change.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`,
   *   the key may have been set, or may still be set later; the client does not repeat the write. `refused` if a node
   *   rejects it.
   * @example
   * await q.put("limits/rate", "100");
   */
  put(key: string, value: string | Uint8Array, options?: CallOptions): Promise<number> {
    return this.track(this.spans.request("put", () => this.writes.put(key, value, options)));
  }

  /**
   * Deletes a key, or all keys with a prefix. Returns the number of keys that existed. A deletion by prefix
   * leaves all locks and jobs alone.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`,
   *   the keys may have been deleted, or may still be deleted later. The client does not repeat the write. `refused` if
   *   a node rejects it.
   * @example
   * await q.delete({ prefix: "jobs/" });
   */
  delete(keys: Keys, options?: CallOptions): Promise<number> {
    return this.track(this.spans.request("delete", () => this.writes.delete(keys, options)));
  }

  /**
   * Runs `work` as a transaction: its changes are committed atomically, and only if no other client has changed a key
   * that `work` has read. Otherwise `work` runs again, so it should have no side effects. The
   * `timeoutMs` option limits the whole transaction, including `work` and its repetitions.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`,
   *   the transaction may have committed, or may still; the client does not repeat the write. `refused` if a node
   *   rejects it.
   * @throws QuorateError `conflict` if other clients keep changing the same keys for 10 s, or the error of `work`.
   *   Nothing was written then.
   * @example
   * await q.txn(async (tx) => tx.put("visits", String(Number((await tx.get("visits")) ?? 0) + 1)));
   */
  txn<T>(work: (transaction: Transaction) => T | Promise<T>, options?: CallOptions): Promise<T> {
    if (this.isDisconnected) return Promise.reject(closed());
    return this.track(this.spans.request("txn", () => this.writes.transact(work, options)));
  }

  /**
   * Watches one key, or all keys with a prefix. Resolves to the stream of changes once the watch has begun. Changes
   * arrive in order and exactly once, even while servers restart. The stream ends when `signal` aborts, or when it or
   * the client is closed.
   * @throws QuorateError `compacted`, also in the loop, if changes may have been missed, because their history was
   *   removed or the cluster was restored: read the keys again. `unavailable` if no node answers at the start.
   *   `refused` on ZooKeeper, which stores no history: use {@link live} there.
   * @example
   * for await (const { key, value } of await q.watch({ prefix: "jobs/" })) console.log(key, value);
   */
  async watch(keys: Keys, options: WatchOptions = {}): Promise<Watch> {
    checkKeys(keys);
    checkCall(options, WATCH_OPTIONS);
    const { signal: closing } = this.closing;
    const begin = (limit: Limit): Promise<Watch> => watch(this.backend, keys, options, closing, limit);
    return this.spans.request("watch", () => new Limit(options, { parent: closing }).run(begin));
  }

  /**
   * Returns a map that stays up to date with all keys that have a prefix. The map's keys do not include the prefix.
   * @param onChange - Called after each change. Its errors are logged. Pass `undefined` if you only want to give
   *   options.
   * @throws QuorateError `unavailable` or `refused` if the first read fails. During later outages the map keeps its
   *   last state.
   * @example
   * const limits = await q.live("limits/");
   * limits.get("rate"); // the latest value of limits/rate
   */
  async live(prefix: string, onChange: OnChange = () => {}, options?: CallOptions): Promise<LiveMap> {
    checkText("prefix", prefix);
    checkFunction("onChange", onChange);
    return this.request("live", options, (limit) => LiveMap.open(this.mapContext, prefix, onChange, limit));
  }

  /**
   * Creates a lease, for keys that should disappear when this process dies or loses contact with the cluster. The
   * client renews it in the background.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused`. A lease may have been created all the
   *   same, but it has no keys and expires by itself.
   * @example
   * const lease = await q.lease({ ttlMs: 10_000 });
   * await lease.put("servers/web-1", "10.0.0.5:80");
   */
  async lease(options: LeaseOptions = {}): Promise<Lease> {
    const open = (limit?: Limit): Promise<Session> => this.open(ttlSecondsOf(options.ttlMs), limit);
    const session = await this.request("lease", options, open, LEASE_OPTIONS);
    // End the session as soon as the client gives up on it. Otherwise the servers might still renew it, and its keys
    // would remain.
    if (session.signal.aborted) void session.end();
    session.signal.addEventListener("abort", () => void session.end());
    return leaseOf(session, this.spans, this.closing.signal);
  }

  /**
   * Runs `work` under a distributed lock, and returns its result. Clients that use the same name get the lock in the
   * order of their calls.
   * @throws QuorateError `lost` if the lock was lost before `work` had ended. If its `outcome` is `unknown`, `work` has
   *   run at least in part, and its writes stay.
   * @throws QuorateError `unavailable` if the cluster cannot be reached, or `refused` if it rejects the request. `work`
   *   has not run then.
   * @throws QuorateError `busy` if another client still holds it after `timeoutMs`, or `cancelled` if `signal` ends the
   *   wait.
   * @throws the error of `work`.
   * @example
   * await q.lock("reports", (lock) => lock.put("last-report", new Date().toISOString()));
   */
  lock<T>(name: string, work: (lock: Lock) => T | Promise<T>, options?: LockOptions): Promise<T>;
  /**
   * Runs `work` under up to 64 locks. They are taken in sorted order, so two such calls never wait for each other, and
   * the writes of `locks` are fenced by all of them.
   * @throws the same errors as for one lock. It is `lost` if any of the locks was.
   * @example
   * await q.lock(["accounts/ada", "accounts/bob"], (locks) => locks.txn(transfer));
   */
  lock<T>(names: readonly string[], work: (locks: Locks) => T | Promise<T>, options?: LockOptions): Promise<T>;
  async lock<T>(
    names: string | readonly string[],
    work: (held: never) => T | Promise<T>,
    options: LockOptions = {},
  ): Promise<T> {
    return (await this.locked("lock", names, work, options))!.value;
  }

  /**
   * Waits for a lock as {@link lock} does, and returns it as a handle. Use it where one function cannot contain the
   * work, as across middleware. The lock is held until you close the handle, which `await using` does for you.
   * @throws the same errors as {@link lock} does before its work runs. The lock is not held then.
   * @example
   * await using lock = await q.acquire("reports", { timeoutMs: 5000 });
   */
  acquire(name: string, options?: LockOptions): Promise<Lock & LockHandle>;
  /**
   * Waits for several locks as {@link lock} does, and returns them as one handle.
   * @throws the same errors as for one lock. None is held then.
   * @example
   * await using locks = await q.acquire(["accounts/ada", "accounts/bob"]);
   */
  acquire(names: readonly string[], options?: LockOptions): Promise<Locks & LockHandle>;
  acquire(names: string | readonly string[], options: LockOptions = {}): Promise<(Lock | Locks) & LockHandle> {
    return handleOf<Lock | Locks>(async (work) => void (await this.locked("acquire", names, work, options)));
  }

  /**
   * Like {@link lock}, but does not wait: if another call holds the lock or waits for it, `work` does not run and
   * `isAcquired` is false.
   * @throws the same errors as {@link lock}. After `lost` with the `outcome` `unknown`, `work` has run at least in
   *   part.
   * @example
   * const { isAcquired } = await q.tryLock("reindex", () => reindex());
   */
  tryLock<T>(name: string, work: (lock: Lock) => T | Promise<T>, options?: LockOptions): Promise<Tried<T>>;
  /**
   * Like {@link lock} with several names, but runs `work` only if all the locks are free.
   * @throws the same errors as {@link lock}. After `lost` with the `outcome` `unknown`, `work` has run at least in
   *   part.
   * @example
   * const { isAcquired } = await q.tryLock(["seats/7", "seats/8"], (locks) => locks.txn(book));
   */
  tryLock<T>(
    names: readonly string[],
    work: (locks: Locks) => T | Promise<T>,
    options?: LockOptions,
  ): Promise<Tried<T>>;
  async tryLock<T>(
    names: string | readonly string[],
    work: (held: never) => T | Promise<T>,
    options: LockOptions = {},
  ): Promise<Tried<T>> {
    const result = await this.locked("tryLock", names, work, options);
    return result === undefined ? { isAcquired: false } : { isAcquired: true, value: result.value };
  }

  /**
   * Runs `work` under a distributed semaphore: across all machines, at most `permits` calls with this name run at once.
   * The others wait in the order of their calls.
   * @param permits - A whole number, at least 1. If callers pass different numbers above 1, the highest one is the
   *   limit. A call with one permit is a lock, and excludes all other calls with its name.
   * @throws QuorateError `lost` if the permit was lost before `work` had ended. If its `outcome` is `unknown`, `work`
   *   has run at least in part, and its writes stay.
   * @throws QuorateError `unavailable` if the cluster cannot be reached, or `refused` if it rejects the request. `work`
   *   has not run then.
   * @throws QuorateError `busy` if another client still holds it after `timeoutMs`, or `cancelled` if `signal` ends the
   *   wait.
   * @throws the error of `work`.
   * @example
   * await q.semaphore("exports", 3, ({ signal }) => exportOrders(signal));
   */
  semaphore<T>(
    name: string,
    permits: number,
    work: (permit: Lock) => T | Promise<T>,
    options: ExclusiveOptions = {},
  ): Promise<T> {
    return this.hold({ use: "semaphore", name, work, options, known: EXCLUSIVE_OPTIONS }, (locking, request) => {
      if (typeof permits !== "number") throw new TypeError("the second argument must be the number of permits");
      checkWholeNumber("permits", permits, 1);
      // There is always a holder, because the request does not have `ifFree`.
      const run = async (held: Work<T>): Promise<T> =>
        (await Holder.acquire(locking, { ...request, permits }))!.run(held);
      return this.spans.lock("semaphore", name, work, run);
    });
  }

  /**
   * Takes part in a leader election among all clients that use the same name, and runs `work` each time this client is
   * elected. If the leader loses contact with the cluster, its `signal` aborts before another leader is elected.
   *
   * To leave the election, abort `options.signal` or call {@link close}. Either aborts the leader's signal, and the
   * next leader is elected when `work` has ended.
   * @returns The result of `work`, once it returns without having lost the leadership. If this client leaves the
   *   election without such a result, as a candidate does, the call resolves to undefined.
   * @throws the error of `work`, unless its signal has aborted: that error is only logged. An outage, a refusal by the
   *   cluster or a lost leadership is not an error either: the client logs it, and campaigns again.
   * @throws QuorateError `busy` or `unavailable` if this client is not elected for the first time within `timeoutMs`.
   * @example
   * await q.lead("mailer", async ({ signal }) => {
   *   while (!signal.aborted) await sendNextMail();
   * });
   */
  lead<T>(
    name: string,
    work: (leader: Lock) => T | Promise<T>,
    options: ExclusiveOptions = {},
  ): Promise<T | undefined> {
    return this.hold({ use: "lead", name, work, options, known: EXCLUSIVE_OPTIONS }, (locking, request) => {
      const [term, refusals] = [this.spans.term("lead", work), this.outageLog.of(`the election ${name}`)];
      // A leader never finishes by itself, so `close` does not wait before it asks it to stop.
      return this.observed(() => lead({ ...locking, stop: locking.wait.signal }, request, term, refusals));
    });
  }

  /**
   * Divides items among all clients that call this with the same name, and runs `work` for each of this client's. An
   * item has one owner at a time, who holds the lock `NAME/ITEM`. The shares differ by at most one, once settled.
   *
   * `work` should run until its signal aborts, which it does when the item moves or is removed, when its lock is lost,
   * and at {@link close}. The next owner begins after `work` has ended. If it returns or throws by itself, that is
   * logged, and it starts again after a pause that grows from 250 ms to 30 s.
   * @param items - A fixed list, or `{ prefix }` for the keys that begin with it, without the prefix. Those may change.
   * @returns Resolves after `options.signal` aborts or {@link close} is called, once all of `work` has ended.
   * @throws TypeError or RangeError for a wrong argument. An outage or a refusal by the cluster is not an error: the
   *   client logs it, and keeps trying.
   * @example
   * await q.share("streams", { prefix: "tenants/" }, (tenant, { signal }) => consume(tenant, signal));
   */
  share(
    name: string,
    items: readonly string[] | { readonly prefix: string },
    work: (item: string, lock: Lock) => unknown,
    options: ShareOptions = {},
  ): Promise<void> {
    const traced = (item: string, lock: Lock): unknown => this.spans.term("share", (held) => work(item, held))(lock);
    return this.hold({ use: "share", name, work, options, known: SHARE_OPTIONS }, (locking, request) =>
      this.observed(() => share(locking, request, { items, settleMs: options.settleMs, work: traced })),
    );
  }

  /**
   * Runs `work` on a schedule, like a cron job, on one of the clients that call this with the same name. Each run holds
   * the lock `name`, so runs do not overlap. If a run throws, its error is logged, and the schedule goes on.
   *
   * If due times pass during an outage or a long run, only the latest is made up, and `run.missed` counts the others.
   * An interrupted run is not repeated, unless you set `repeatInterrupted`. {@link jobs} shows the last run and its
   * outcome.
   * @param schedule - Either a period in milliseconds, or `{ cron, timeZone }`. Periods begin at multiples of their
   *   length since 1970 UTC, and the job starts at once if the current period has had no run yet. A new or changed cron
   *   schedule waits for its next due time.
   * @returns Resolves after `options.signal` aborts or {@link close} is called, once the current run has ended.
   * @throws RangeError for a cron expression that is invalid, ambiguous or never due, or for an unknown time zone. An
   *   outage or a refusal by the cluster is not an error: the client logs it, and keeps trying.
   * @example
   * await q.every("cleanup", 60_000, ({ due }) => deleteCartsBefore(due));
   * await q.every("report", { cron: "0 4 * * *", timeZone: "Europe/Berlin" }, sendReport);
   */
  every(
    name: string,
    schedule: number | CronSchedule,
    work: (run: Run) => unknown,
    options: EveryOptions = {},
  ): Promise<void> {
    const call = { name, work, options, known: EVERY_OPTIONS };
    return this.schedule(
      call,
      this.spans.run("every", work),
      () => 1,
      (scheduler) => every(scheduler, schedule),
    );
  }

  /**
   * Returns a group of schedules that are stored as data, such as one for each tenant. Any client can change them, and
   * those that call the group's `run` divide them among themselves.
   * @param group - The group's name, without a slash.
   * @example
   * const syncs = q.schedules("sync");
   * await syncs.set("42", { cron: "0 4 * * *", timeZone: "Europe/Berlin" });
   */
  schedules(group: string, ...more: never[]): Schedules {
    refuseOptions(more, "pass them to the group's run");
    const run: Schedules["run"] = (work, options = {}) => {
      const keyed = (each: Run): unknown => work({ ...each, key: each.name.slice(group.length + 1) });
      const call = { name: group, work, options, known: RUN_OPTIONS };
      return this.schedule(call, this.spans.run("schedules.run", keyed), () => concurrencyOf(options), runGroup);
    };
    const { backend, clock } = this;
    return schedulesOf({ backend, clock, run, request: (...call) => this.track(this.request(...call)) }, group);
  }

  /**
   * Describes the jobs of {@link every} and the stored {@link schedules} of all clients, sorted by name: each one's
   * last run and its outcome, the run in progress, and the next due time. Pass a name for one job, or a prefix for
   * several. A job stays listed when no instance runs it, until you call {@link retireJob}.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call.
   *   It is safe to retry.
   * @example
   * for (const { name, lastRun, nextDue } of await q.jobs({ prefix: "" })) {
   *   console.log(name, lastRun?.outcome, new Date(nextDue));
   * }
   */
  async jobs(names: Keys, options?: CallOptions): Promise<readonly JobStatus[]> {
    checkKeys(names);
    return this.track(this.request("jobs", options, (limit) => jobsNamed(this.backend, names, limit)));
  }

  /**
   * Forgets a job of {@link every} that no instance schedules any more, and returns whether it was known. A later job
   * with the same name then counts as new. If an instance still schedules it, it comes back at its next due time.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`,
   *   the job may have been forgotten. `refused` if a node rejects the call, or the name is a stored schedule's.
   * @example
   * await q.retireJob("report");
   */
  async retireJob(name: string, options?: CallOptions): Promise<boolean> {
    checkKey(name);
    return this.track(this.request("retireJob", options, (limit) => retire(this.backend, name, limit)));
  }

  /**
   * Registers an address for service discovery, so that {@link discover} lists it until this process ends. If the
   * registration expires during an outage, the client restores it afterwards.
   * @param address - Any text, such as `HOST:PORT` or JSON.
   * @throws QuorateError `unavailable`, `refused` or `lost` if the first registration fails. If its `outcome` is
   *   `unknown`, the address may be listed until its `ttlMs` has passed.
   * @example
   * await q.register("web", "10.0.0.5:80");
   */
  async register(name: string, address: string, options: RegisterOptions = {}): Promise<Registration> {
    const client = { ...this.mapContext, open: this.open.bind(this) };
    const add = (limit?: Limit): Promise<Registration> => {
      return register(client, name, address, ttlSecondsOf(options.ttlMs), limit);
    };
    return this.request("register", options, add, LEASE_OPTIONS);
  }

  /**
   * Returns a live list of the addresses that are registered under a name.
   * @param onChange - Called with the new list whenever it changes. Its errors are logged.
   * @throws QuorateError `unavailable` or `refused` if the first read fails. During later outages the last known list
   *   stays.
   * @example
   * const web = await q.discover("web");
   * await fetch(`http://${web.addresses[0]}/`);
   */
  discover(
    name: string,
    onChange: (addresses: readonly string[]) => void = () => {},
    options?: CallOptions,
  ): Promise<Discovery> {
    return this.request("discover", options, (limit) => discover(this.mapContext, this.monitor, name, onChange, limit));
  }

  /**
   * Lists the locks and elections that are in use, with their holders and the number of waiters. Pass a name for one
   * lock, or a prefix for several.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call.
   *   It is safe to retry.
   * @example
   * const [election] = await q.locks("mailer");
   * console.log(election?.holders[0]?.value ?? "no leader");
   */
  async locks(names: Keys, options?: CallOptions): Promise<readonly LockStatus[]> {
    checkKeys(names);
    return this.request("locks", options, (limit) => this.backend.locks(names, limit));
  }

  /**
   * Takes a lock, a leadership or a semaphore's permits away from their current holders, and returns the number of
   * those. Their fenced writes fail from then on, and their signals abort soon afterwards. Their other locks are not
   * affected.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`,
   *   the lock may have been broken. `refused` if a node rejects the call.
   * @example
   * await q.breakLock("invoices");
   */
  async breakLock(name: string, options?: CallOptions): Promise<number> {
    checkKey(name);
    return this.request("breakLock", options, (limit) => this.backend.breakLock(name, limit));
  }

  /**
   * Lists the members of the cluster, with the URLs on which they serve clients. On PostgreSQL, these are the servers
   * in the address.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`.
   * @example
   * for (const { name, urls } of await q.members()) console.log(name, urls);
   */
  members(options?: CallOptions): Promise<readonly ClusterMember[]> {
    return this.request("members", options, (limit) => this.backend.members(limit));
  }

  /**
   * Calls `listener` with the connection state as soon as it is known, and again whenever it changes. While there are
   * listeners, or `lead`, `share` or `discover` is running, the client pings the cluster every two seconds.
   * @returns A function that removes the listener.
   * @example
   * q.onState((state) => console.log(state.error?.message ?? state.type));
   */
  onState(listener: (state: ConnectionState) => void, ...more: never[]): () => void {
    refuseOptions(more, "to remove the listener, call the function that this call returns");
    checkFunction("listener", listener);
    return this.monitor.add(listener);
  }

  /**
   * Shuts the client down. Watches, leases and registrations end, leaders step down, shared items are handed over, and
   * no further run of a job begins. The client then waits for work that runs under locks and for pending reads and
   * writes, and closes the connection.
   *
   * The work that is running may finish, and can take further locks. All other calls that wait for a lock reject as
   * `closed`, so no new work begins. The signals of running work abort only when a fifth of `timeoutMs` is left, or
   * three seconds if that is less. `timeoutMs` is 10 s by default. A second call with `timeoutMs: 0` aborts the signals
   * at once.
   *
   * A lock whose work is still running at the end is not handed over. The client only stops renewing it, so it expires
   * after its `ttlMs`, and its call rejects as `lost`.
   *
   * Later calls reject with a QuorateError `closed`.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * process.on("SIGTERM", () => q.close({ timeoutMs: 25_000 }));
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, CLOSE_MS);
    const drainMs = timeoutMs - Math.min(STOPPING.share * timeoutMs, STOPPING.maxMs);
    if (this.ended === undefined) {
      // Set the promise before aborting, because abort listeners may call `close` again.
      this.ended = Promise.resolve().then(() => this.end(timeoutMs, drainMs));
      this.closing.abort(closed());
      this.monitor.close();
    }
    if (drainMs === 0) this.stopping.abort(this.closing.signal.reason);
    await this.ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private get mapContext(): LiveMapContext {
    return { backend: this.backend, logger: this.logger, outageLog: this.outageLog, closing: this.closing.signal };
  }

  private async read(operation: "get" | "list", keys: Keys, options?: CallOptions): Promise<readonly Entry[]> {
    checkKeys(keys);
    const { entries } = await this.track(
      this.request(operation, options, (limit) => this.backend.read(keys, undefined, limit)),
    );
    return visible(keys, entries);
  }

  /** Traces a call, and runs it under its signal and its timeout. */
  private async request<T>(
    operation: string,
    options: CallOptions | undefined,
    call: (limit: Limit | undefined) => Promise<T>,
    known?: Readonly<Record<string, true>>,
  ): Promise<T> {
    if (this.isDisconnected) throw closed();
    return this.spans.request(operation, () => withLimit(options, call, known));
  }

  /** Opens a session for a lease or a registration, which ends at the latest when the client is closed. */
  private async open(ttlSeconds: number, limit?: Limit): Promise<Session> {
    this.closing.signal.throwIfAborted();
    const opened = await this.backend.openSession(ttlSeconds, limit);
    const session: Session = {
      signal: opened.signal,
      get isCertain() {
        return opened.isCertain;
      },
      put: (...write) => opened.put(...write),
      end: () => opened.end().then(() => void this.leases.delete(session)),
    };
    // The call may have given up, or the client may have been closed, while the session was being opened.
    if (this.closing.signal.aborted || limit?.signal.aborted === true) {
      await session.end();
      throw closed();
    }
    this.leases.add(session);
    limit?.signal.addEventListener("abort", () => void session.end());
    return session;
  }

  /** Checks the arguments of a call that takes locks, and runs it. `close` waits for such a call. */
  private async hold<T>(
    { use, name, work, options, known }: LockCall,
    call: (locking: Locking, request: LockRequest) => Promise<T>,
  ): Promise<T> {
    checkKey(name);
    checkFunction("work", work);
    checkCall(options, known);
    const request = lockRequest(name, options, this.defaultValue);
    // The work that `close` lets finish may need further locks, but nothing begins that would go on for ever.
    const kind = use === "job" ? "schedule" : use === "acquire" ? "handle" : "function";
    const admission = this.runningWork.admit(use === "lead" || use === "share" ? "leader" : kind);
    const { signal: until, run: runWork } = admission;
    until.throwIfAborted();
    const wait = new Limit(options, { parent: until, lock: name, timers: this.clock.timers });
    const { backend, joins, logger, outageLog, clock } = this;
    const [stop, isDisconnected] = [this.stopping.signal, (): boolean => this.isDisconnected];
    this.holding++;
    try {
      return await this.track(
        call({ use, backend, joins, logger, outageLog, clock, wait, stop, isDisconnected, runWork }, request),
      );
    } finally {
      this.holding--;
      wait.end();
      admission.end();
    }
  }

  /** Runs `work` under one lock or several. Resolves to undefined if `tryLock` finds one of them busy. */
  private async locked<T>(
    use: "lock" | "tryLock" | "acquire",
    names: string | readonly string[],
    work: (held: never) => T | Promise<T>,
    options: LockOptions,
  ): Promise<{ readonly value: T } | undefined> {
    const sorted = sortedNames(names);
    const name = sorted.join(" and ");
    return this.hold({ use, name, work, options, known: LOCK_OPTIONS }, (locking, request) => {
      let holder: Holder | undefined;
      // The cast is safe because the overloads tie the argument of `work` to the type of `names`.
      const given: Work<T> = (lock) => work((typeof names === "string" ? lock : holder!.together(lock)) as never);
      return this.spans.lock(use, name, given, async (held) => {
        holder = await Holder.acquire(locking, use === "tryLock" ? { ...request, ifFree: true } : request, sorted);
        return holder && { value: await holder.run(held) };
      });
    });
  }

  /** Runs `every`, or a group's `run`. */
  private schedule(
    call: Omit<LockCall, "use"> & { readonly options: EveryOptions },
    work: (run: Run) => unknown,
    concurrency: () => number,
    takePart: (scheduler: Scheduler) => Promise<void>,
  ): Promise<void> {
    return this.hold({ ...call, use: "job" }, async (locking, request) => {
      const { signal, repeatInterrupted, maxRunMs } = call.options;
      const options = { ...this.jobContext, work, repeatInterrupted, maxRunMs, slots: new Slots(concurrency()) };
      const stop = new Limit({ signal }, { parent: locking.stop });
      const run = async (): Promise<void> =>
        takePart(new Scheduler({ ...locking, stop: stop.signal }, request, options));
      // A job outlasts the request or the transaction in which it was scheduled.
      await detached(() => (this.doJobsPing ? this.observed(run) : run())).finally(() => stop.end());
    });
  }

  /**
   * Runs an election, a share or a scheduled job. Such a call outlasts any outage, so only the log can tell the user
   * that the cluster is out of reach.
   */
  private async observed<T>(run: () => Promise<T>): Promise<T> {
    const { outageLog } = this;
    const stopObserving = this.monitor.observe((state) => {
      if (state.type === "connected") outageLog.succeeded();
      else if (state.type === "disconnected" && state.error.code === "unavailable") outageLog.failed(state.error);
    });
    try {
      return await run();
    } finally {
      stopObserving();
    }
  }

  private track<T>(call: Promise<T>): Promise<T> {
    this.running.add(call);
    return call.finally(() => this.running.delete(call));
  }

  /** @param drainMs - The part of `timeoutMs` for which running work is left alone. */
  private async end(timeoutMs: number, drainMs: number): Promise<void> {
    const beganMs = performance.now();
    const leftMs = (ofMs = timeoutMs): number => Math.max(0, beganMs + ofMs - performance.now());
    for (const session of this.leases) void session.end();
    // Nested work may outlast the call that has begun it, so wait again for as long as any lock is in use.
    while (this.running.size > 0 && leftMs(drainMs) > 0) {
      if (!(await atMost(leftMs(drainMs), Promise.allSettled(this.running))) || this.holding === 0) break;
    }
    this.stopping.abort(this.closing.signal.reason);
    // Limit the wait, because the work may ignore its signal, or may itself be waiting for `close`.
    if (this.running.size > 0 && !(await atMost(leftMs(), Promise.allSettled(this.running)))) {
      const consequence = "its locks are no longer renewed, and will expire";
      if (timeoutMs > 0)
        this.logger.warn(`close has stopped waiting for running work after ${timeoutMs} ms; ${consequence}`);
    }
    this.isDisconnected = true;
    // If the cluster is silent, the backend keeps trying to end its sessions for a moment. `close` does not wait for
    // that.
    await atMost(leftMs(), this.backend.close());
  }
}
