/**
 * The client, which offers keys, watches, locks and leader election on top of PostgreSQL, Quorate, etcd, ZooKeeper or
 * memory.
 */

import { setMaxListeners } from "node:events";

import {
  atMost,
  type CallOptions,
  checkCall,
  checkTimeout,
  type ClientTls,
  closed,
  type CloseOptions,
  closeTimeout,
  detached,
  Limit,
} from "@quorate/calls";
import { checkTls, warnOfUnknownVariables } from "@quorate/calls/node";
import {
  checkFlag,
  checkFunction,
  checkOptionNames,
  checkText,
  checkWholeNumber,
  type OptionNames,
  refuseOptions,
} from "@quorate/kernel";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";
import { isPool, type PostgresPool } from "@quorate/postgres";

import { type Addresses, readAddresses } from "./addresses.ts";
import { type Clock, REAL_CLOCK, TEST_CLOCK } from "./clock.ts";
import { ConnectionMonitor, type ConnectionState } from "./connection-state.ts";
import type { Link } from "./etcd/endpoints.ts";
import { every, EVERY_OPTIONS, type EveryOptions, type Run } from "./every.ts";
import { type JobStatus, jobStatus, listKey } from "./job-status.ts";
import { Joins } from "./joins.ts";
import { checkKey, checkKeys, type Entry, type Keys } from "./keys.ts";
import { lead } from "./lead.ts";
import { type Lease, LEASE_OPTIONS, leaseOf, type LeaseOptions } from "./lease.ts";
import { LiveMap, type LiveMapContext, type OnChange } from "./live-map.ts";
import {
  EXCLUSIVE_OPTIONS,
  type ExclusiveOptions,
  Holder,
  type Lock,
  LOCK_OPTIONS,
  type Locking,
  type LockOptions,
  lockRequest,
  processName,
  type Tried,
  type Work,
} from "./lock.ts";
import type { LockStatus } from "./queue.ts";
import { discover, type Discovery, register, type RegisterOptions, type Registration } from "./registry.ts";
import { type CronSchedule, readSchedule } from "./schedule.ts";
import type { Backend, ClusterMember, LockRequest, Session } from "./backend.ts";
import { backendAt } from "./backends.ts";
import { withLimit } from "./signals.ts";
import { Spans } from "./spans.ts";
import { OutageLog } from "./outage-log.ts";
import { ttlSecondsOf } from "./validity.ts";
import { type Watch, watch, WATCH_OPTIONS, type WatchOptions } from "./watch.ts";
import { type Transaction, Writes } from "./writes.ts";

type Address = string | readonly string[] | PostgresPool;

export interface ConnectOptions {
  /**
   * TLS certificates in PEM format. Addresses that begin with `https://` use TLS even without this option, and `ca` is
   * optional for them.
   */
  readonly tls?: ClientTls | undefined;
  readonly user?: string | undefined;
  /** The password of `user`, or of the user in a `postgres://` address. */
  readonly password?: string | undefined;
  /**
   * Timeout for a call in milliseconds, including retries on other nodes. A large read from etcd does not time out
   * while its response is still arriving. A call's own `timeoutMs` takes its place. Default 10 s.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * Receives the problems that have no call to reject, such as a scheduled job that throws. `console` and a pino logger
   * both fit. By default, warnings and errors are printed to the console.
   */
  readonly logger?: Log | undefined;
  /**
   * On PostgreSQL, whether to tell a restart from a failover by the server's timeline. Set it to false for a managed
   * service that hides its timeline, or keeps it in a failover. Every restart then counts as a failover, after which
   * new locks wait for their `ttlMs`. Default true.
   */
  readonly useTimeline?: boolean | undefined;
}

/**
 * `jobs` reads this many at a time. On PostgreSQL all reads share one connection, so more would hold up the client's
 * other calls.
 */
const JOBS_AT_ONCE = 16;

const CONNECT_OPTIONS: OptionNames<ConnectOptions> = {
  tls: true,
  user: true,
  password: true,
  timeoutMs: true,
  logger: true,
  useTimeline: true,
};
export const TIMEOUT_MS = 10_000;
/** The default time of `close`, which is also the time that Docker gives a container to stop. */
const CLOSE_MS = 10_000;
/**
 * The part of `close`'s time that is kept for aborted work to stop and release its locks: this share, but at most this
 * many milliseconds.
 */
const STOPPING = { share: 1 / 5, maxMs: 3000 };

/**
 * Creates a client for the addresses in `QUORATE_ENDPOINTS`, or else for the cluster that `quorate up` runs on this
 * machine. If there is neither, every call fails at once.
 * @throws TypeError for an invalid address or an unknown option
 * @example
 * const q = connect({ timeoutMs: 5000 });
 */
export function connect(options?: ConnectOptions): Quorate;
/**
 * Creates a client. The connection is opened on the first call.
 * @param addresses - Where the keys and locks are kept. `undefined` is refused, because it usually comes from an
 *   environment variable that is not set, and the default could then be the wrong place.
 *   - `postgres://USER:PASSWORD@HOST/DATABASE`, or a `pg.Pool`, with whose settings the client opens its own
 *     connections.
 *   - `memory://NAME`, for unit tests. The clients of one process that use the same name share their keys and locks.
 *   - `HOST:PORT` of one or more nodes of a cluster, as an array or a comma-separated string. For a ZooKeeper ensemble,
 *     begin with `zookeeper://` and optionally end with a chroot such as `/app`.
 * @throws TypeError for an invalid address or an unknown option
 * @example
 * const q = connect("10.0.0.1:7502,10.0.0.2:7502,10.0.0.3:7502");
 */
export function connect(
  addresses: string | readonly string[] | PostgresPool | undefined,
  options?: ConnectOptions,
): Quorate;
export function connect(
  ...args: [(Address | ConnectOptions | undefined | null)?, (ConnectOptions | undefined)?]
): Quorate {
  const [first, options] = args;
  if (args.length === 0) return connectOver(undefined, undefined);
  if (first === undefined || first === null) {
    const advice = "check the variable that it comes from, or leave the argument out to use QUORATE_ENDPOINTS";
    throw new TypeError(`the address is ${first}: ${advice}`);
  }
  const isOptions = typeof first === "object" && !Array.isArray(first) && !isPool(first) && args.length === 1;
  // The casts are safe because `connectOver` checks both arguments.
  if (isOptions) return connectOver(undefined, undefined, first as ConnectOptions);
  return connectOver(undefined, first as Address, options);
}

/**
 * Works like {@link connect}, but the connections to etcd's API depend on `link`, so that a test cluster can break
 * them.
 */
export function connectOver(
  link: Link | undefined,
  addresses: Address | undefined,
  options: ConnectOptions = {},
): Quorate {
  checkOptionNames(options, CONNECT_OPTIONS);
  const { tls, user, password, useTimeline, timeoutMs = TIMEOUT_MS, logger = consoleLog } = options;
  checkTls(tls);
  if (user !== undefined) checkText("user", user);
  // The message must not show the value, because it is a secret.
  if (password !== undefined && typeof password !== "string") throw new TypeError("password must be a string");
  checkTimeout(timeoutMs);
  checkLogger(logger);
  if (useTimeline !== undefined) checkFlag("useTimeline", useTimeline);
  const cluster = readAddresses(addresses);
  // An address of PostgreSQL can supply the other half of the login, and memory ignores both.
  const needsBoth = cluster.protocol === "etcd" || cluster.protocol === "zookeeper";
  if (needsBoth && (user === undefined) !== (password === undefined)) {
    throw new TypeError(user === undefined ? "password needs the user option" : "user needs the password option");
  }
  warnOfUnknownVariables(logger);
  return new Quorate(
    backendAt(cluster, { tls, user, password, timeoutMs, useTimeline, link }),
    timeoutMs,
    logger,
    cluster,
  );
}

/**
 * The client that {@link connect} returns: keys, watches, locks and leaders. The class is exported for `instanceof`,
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
  /** Aborts when `close` is called. No run of a job, term of a leader, lease or watch begins from then on. */
  private readonly closing = new AbortController();
  /**
   * Aborts when the calls that were in progress at `close` have ended, or their time is up. No lock is taken from then
   * on.
   */
  private readonly drained = new AbortController();
  /** Aborts when `close` asks the work that is still running to stop. */
  private readonly stopping = new AbortController();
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
   * @internal Use {@link connect}.
   */
  constructor(backend: Backend, timeoutMs: number, logger: Log, addresses?: Addresses) {
    this.logger = logger;
    this.spans = new Spans(addresses);
    this.clock = addresses?.protocol === "memory" ? TEST_CLOCK : REAL_CLOCK;
    this.defaultValue = addresses === undefined ? "" : processName();
    this.doJobsPing = addresses?.protocol !== "postgres";
    setMaxListeners(0, this.closing.signal, this.drained.signal, this.stopping.signal);
    this.backend = backend;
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
   * leaves all locks alone.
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
  lock<T>(name: string, work: (lock: Lock) => T | Promise<T>, options: LockOptions = {}): Promise<T> {
    return this.hold(name, work, options, LOCK_OPTIONS, this.drained, (locking, request) =>
      this.runLocked("lock", locking, request, work),
    );
  }

  /**
   * Like {@link lock}, but does not wait: if another call holds the lock or waits for it, `work` does not run and
   * `isAcquired` is false.
   * @throws the same errors as {@link lock}. After `lost` with the `outcome` `unknown`, `work` has run at least in
   *   part.
   * @example
   * const { isAcquired } = await q.tryLock("reindex", () => reindex());
   */
  tryLock<T>(name: string, work: (lock: Lock) => T | Promise<T>, options: LockOptions = {}): Promise<Tried<T>> {
    return this.hold(name, work, options, LOCK_OPTIONS, this.drained, (locking, request) =>
      this.spans.lock("tryLock", name, work, async (held): Promise<Tried<T>> => {
        const holder = await Holder.acquire(locking, { ...request, ifFree: true });
        return holder ? { isAcquired: true, value: await holder.run(held) } : { isAcquired: false };
      }),
    );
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
    return this.hold(name, work, options, EXCLUSIVE_OPTIONS, this.drained, (locking, request) => {
      if (typeof permits !== "number") throw new TypeError("the second argument must be the number of permits");
      checkWholeNumber("permits", permits, 1);
      return this.runLocked("semaphore", locking, { ...request, permits }, work);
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
    return this.hold(name, work, options, EXCLUSIVE_OPTIONS, this.closing, (locking, request) =>
      // A leader never finishes by itself, so `close` does not wait before it asks it to stop.
      this.observed(new OutageLog(this.logger, `the election ${name}`), () =>
        lead({ ...locking, stop: locking.wait.signal }, request, this.spans.term(work)),
      ),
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
   * @throws RangeError for a cron expression that is invalid or matches no date, or for an unknown time zone. An outage
   *   or a refusal by the cluster is not an error: the client logs it, and keeps trying.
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
    return this.hold(name, work, options, EVERY_OPTIONS, this.closing, async (locking, request) => {
      const { repeatInterrupted = false, maxRunMs = Infinity } = options;
      checkFlag("repeatInterrupted", repeatInterrupted);
      checkTimeout(maxRunMs, "maxRunMs");
      const outage = new OutageLog(this.logger, `the job ${name}`);
      const job = {
        schedule: await readSchedule(schedule),
        work: this.spans.run(work),
        repeatInterrupted,
        maxRunMs,
        outage,
      };
      const stop = new Limit({ signal: options.signal }, { parent: locking.stop });
      const run = (): Promise<void> => every({ ...locking, stop: stop.signal }, request, job);
      // A job outlasts the request or the transaction in which it was scheduled.
      return detached(() => (this.doJobsPing ? this.observed(outage, run) : run())).finally(() => stop.end());
    });
  }

  /**
   * Describes the jobs that any client has scheduled with {@link every}, sorted by name: each one's last run and its
   * outcome, the run in progress, and the next due time. Pass a name for one job, or a prefix for several. A job stays
   * listed when no instance runs it, until you delete the key `quorate.jobs/NAME`, in which the name is
   * percent-encoded.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call.
   *   It is safe to retry.
   * @example
   * for (const { name, lastRun, nextDue } of await q.jobs({ prefix: "" })) {
   *   console.log(name, lastRun?.outcome, new Date(nextDue));
   * }
   */
  async jobs(names: Keys, options?: CallOptions): Promise<readonly JobStatus[]> {
    checkKeys(names);
    const { backend } = this;
    const describe = async (limit: Limit | undefined): Promise<readonly JobStatus[]> => {
      const source = {
        get: async (key: string) => (await backend.read(key, undefined, limit)).entries[0]?.value,
        isHeld: async (name: string) => (await backend.locks(name, limit)).some(({ holders }) => holders.length > 0),
      };
      const keys = typeof names === "string" ? listKey(names) : { prefix: listKey(names.prefix) };
      const { entries } = await backend.read(keys, undefined, limit);
      const jobs: JobStatus[] = [];
      for (let at = 0; at < entries.length; at += JOBS_AT_ONCE) {
        const some = entries.slice(at, at + JOBS_AT_ONCE);
        jobs.push(...(await Promise.all(some.map(({ key, value }) => jobStatus(key, value, source)))));
      }
      return jobs.toSorted((a, b) => (a.name < b.name ? -1 : 1));
    };
    return this.track(this.request("jobs", options, describe));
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
   * listeners, or `lead` or `discover` is running, the client pings the cluster every two seconds.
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
   * Shuts the client down. Watches, leases and registrations end, leaders step down, and no further run of a job
   * begins. The client then waits for work that runs under locks and for pending reads and writes, and closes the
   * connection.
   *
   * The work that is running may finish, and can take further locks. Its signals abort only when a fifth of `timeoutMs`
   * is left, or three seconds if that is less. `timeoutMs` is 10 s by default. Other calls may still get a lock
   * meanwhile, but have no promise of time to finish. A second call with `timeoutMs: 0` aborts the signals at once.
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
    if (drainMs === 0) for (const stage of [this.drained, this.stopping]) stage.abort(this.closing.signal.reason);
    await this.ended;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private get mapContext(): LiveMapContext {
    return { backend: this.backend, logger: this.logger, closing: this.closing.signal };
  }

  private async read(operation: "get" | "list", keys: Keys, options?: CallOptions): Promise<readonly Entry[]> {
    checkKeys(keys);
    const { entries } = await this.track(
      this.request(operation, options, (limit) => this.backend.read(keys, undefined, limit)),
    );
    return entries;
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

  /**
   * Checks the arguments of a call that takes a lock, and runs it. `close` waits for such a call.
   * @param until - The stage of `close` from which the call takes no lock any more.
   */
  private async hold<T>(
    name: string,
    work: unknown,
    options: LockOptions,
    known: Readonly<Record<string, true>>,
    until: AbortController,
    use: (locking: Locking, request: LockRequest) => Promise<T>,
  ): Promise<T> {
    checkKey(name);
    checkFunction("work", work);
    checkCall(options, known);
    const request = lockRequest(name, options, this.defaultValue);
    const { signal: stop } = this.stopping;
    until.signal.throwIfAborted();
    const wait = new Limit(options, { parent: until.signal, lock: name, timers: this.clock.timers });
    const { backend, joins, logger, clock } = this;
    const isDisconnected = (): boolean => this.isDisconnected;
    try {
      return await this.track(use({ backend, joins, logger, clock, wait, stop, isDisconnected }, request));
    } finally {
      wait.end();
    }
  }

  /** Waits for a lock or a permit, and runs `work` under it. */
  private runLocked<T>(operation: string, locking: Locking, request: LockRequest, work: Work<T>): Promise<T> {
    // There is always a holder, because the request does not have `ifFree`.
    const run = async (held: Work<T>): Promise<T> => (await Holder.acquire(locking, request))!.run(held);
    return this.spans.lock(operation, request.name, work, run);
  }

  /**
   * Runs an election or a scheduled job. Such a call outlasts any outage, so only the log can tell the user that the
   * cluster is out of reach.
   */
  private async observed<T>(outageLog: OutageLog, run: () => Promise<T>): Promise<T> {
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
    // First wait for the calls in progress, which may need further locks, and then for the work that has begun
    // meanwhile. If locks could be taken until nothing runs, a loop of `lock` calls would use up all the time, and its
    // last turn would be cut off.
    for (const stage of [this.drained, this.stopping]) {
      const waitMs = leftMs(drainMs);
      if (waitMs > 0 && this.running.size > 0) await atMost(waitMs, Promise.allSettled(this.running));
      stage.abort(this.closing.signal.reason);
    }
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
