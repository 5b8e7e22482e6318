/** The client, which offers keys, watches, locks and leader election on top of Quorate, etcd, ZooKeeper or Chubby. */

import { setMaxListeners } from "node:events";

import { type ClientTls, closed } from "@quorate/calls";
import { warnOfUnknownVariables } from "@quorate/calls/node";
import type { Dial } from "@quorate/grpc/client";

import { type Addresses, readAddresses } from "./addresses.ts";
import { ConnectionMonitor, type ConnectionState } from "./connection-state.ts";
import { Etcd } from "./etcd/etcd.ts";
import { every, type EveryOptions, type Run } from "./every.ts";
import type { Entry, Keys } from "./keys.ts";
import { lead } from "./lead.ts";
import { LiveMap, type OnChange } from "./live-map.ts";
import { Holder, type Lock, type Locking, type LockOptions, processName, type Tried, withLock } from "./lock.ts";
import { checkDataKey, isData } from "./queue.ts";
import { discover, type Discovery, register, type RegisterOptions, type Registration } from "./registry.ts";
import { type SemaphoreOptions, withPermit } from "./semaphore.ts";
import type { Batch, Change, ClusterMember, Lease, LockStatus, Service, Session } from "./service.ts";
import { serviceAt } from "./services.ts";
import { anyOf, atMost } from "./signals.ts";
import { Spans } from "./spans.ts";
import { checkTtl, TTL_SECONDS } from "./validity.ts";
import { type Transaction, Writes } from "./writes.ts";

export interface ConnectOptions {
  /**
   * TLS certificates in PEM format. Addresses that begin with `https://` use TLS even without this option, and `ca` is
   * optional for them.
   */
  readonly tls?: ClientTls;
  readonly user?: string;
  /** The password of `user`. For Chubby, pass the token that proves the client's name instead. */
  readonly password?: string;
  /**
   * Timeout for a call in milliseconds, including retries on other nodes. A large read from etcd does not time out
   * while its response is still arriving. Default 10 s.
   */
  readonly timeoutMs?: number;
}

export interface WatchOptions {
  /**
   * Reports the changes after this revision, for example after an entry's `revision`. By default the watch starts from
   * the time of the call.
   */
  readonly after?: number;
  /** Aborting this signal ends the watch. */
  readonly signal?: AbortSignal;
}

export interface CloseOptions {
  /** How long to wait for running work and pending writes, in milliseconds. Default: the client's `timeoutMs`. */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 10_000;

/**
 * Creates a client for a cluster. The connection is opened on the first call.
 * @param addresses - `HOST:PORT` of one or more nodes, as an array or a comma-separated string. For a ZooKeeper
 *   ensemble, begin with `zookeeper://` and optionally end with a chroot such as `/app`. For Chubby's HTTP ports, begin
 *   with `chubby://`. Default: `QUORATE_ENDPOINTS`, or else the cluster that `quorate up` runs on this machine.
 * @throws TypeError for an invalid address
 * @example
 * const q = connect("10.0.0.1:7502,10.0.0.2:7502,10.0.0.3:7502");
 */
export function connect(addresses?: string | readonly string[], options: ConnectOptions = {}): Quorate {
  const { timeoutMs = TIMEOUT_MS } = options;
  const cluster = readAddresses(addresses);
  warnOfUnknownVariables();
  return new Quorate(serviceAt(cluster, { ...options, timeoutMs }), timeoutMs, cluster);
}

/**
 * Creates the same client as {@link connect} does for etcd's API, but on connections that `dial` opens. The simulator
 * uses it to run the production client on a simulated network.
 */
export function connectThrough(dial: Dial, endpoints: readonly string[], timeoutMs: number = TIMEOUT_MS): Quorate {
  const anonymous = { tls: undefined, user: undefined, password: undefined };
  return new Quorate(new Etcd({ ...anonymous, endpoints, timeoutMs, dial }), timeoutMs);
}

/**
 * The client that {@link connect} returns: keys, watches, locks and leaders. The class is exported for `instanceof`,
 * and as a token for dependency injection. Always create a client with `connect`.
 * @example
 * const provider = { provide: Quorate, useFactory: () => connect() }; // in a NestJS module
 */
export class Quorate {
  private readonly service: Service;
  private readonly writes: Writes;
  private readonly spans: Spans;
  /** Whether a lock's value defaults to this process's host name and pid. Otherwise it defaults to the empty string. */
  private readonly isNamed: boolean;
  private readonly leases = new Set<Session>();
  private readonly monitor: ConnectionMonitor;
  /** Writes and lock calls that are still in progress. `close` waits for them. */
  private readonly running = new Set<Promise<unknown>>();
  private readonly timeoutMs: number;
  private readonly closing = new AbortController();
  private ended: Promise<void> | undefined;

  /**
   * @param addresses - The cluster's addresses. A simulation omits them, which turns off tracing and keeps the host
   *   name out of locks, so that a run is the same on every machine.
   * @internal Use {@link connect}.
   */
  constructor(service: Service, timeoutMs: number, addresses?: Addresses) {
    this.timeoutMs = timeoutMs;
    this.spans = new Spans(addresses);
    // On Chubby, a lock's value would overwrite the contents of the lock's file.
    this.isNamed = addresses !== undefined && addresses.protocol !== "chubby";
    setMaxListeners(0, this.closing.signal);
    this.service = service;
    this.writes = new Writes(service);
    this.monitor = new ConnectionMonitor(service);
  }

  /**
   * Reads the value of a key as UTF-8 text, or `undefined` if the key does not exist.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call. It is
   *   safe to retry.
   * @example
   * const rate = (await q.get("limits/rate")) ?? "100";
   */
  async get(key: string): Promise<string | undefined> {
    return (await this.read("get", key))[0]?.value;
  }

  /**
   * Reads one key, or all keys with a prefix. Returns those that exist, sorted by key, each with its value and the revision of
   * its last change.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call. It is
   *   safe to retry.
   * @example
   * for (const { key, value } of await q.list({ prefix: "jobs/" })) console.log(key, value);
   */
  list(keys: Keys): Promise<readonly Entry[]> {
    return this.read("list", keys);
  }

  /**
   * Sets a key. A string is stored as UTF-8. Returns the revision of the change.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`, the key
   *   may have been set, or may still be set later; the client does not repeat the write. `refused` if a node rejects
   *   it.
   * @example
   * await q.put("limits/rate", "100");
   */
  put(key: string, value: string | Uint8Array): Promise<number> {
    return this.track(this.spans.request("put", () => this.writes.put(key, value)));
  }

  /**
   * Deletes a key, or all keys with a prefix. Returns the number of keys that existed. Locks whose names have that
   * prefix are not affected.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`, the keys
   *   may have been deleted, or may still be deleted later. A deletion by prefix can take several steps, so it may also
   *   have deleted only some keys; the client does not repeat the write. `refused` if a node rejects it.
   * @example
   * await q.delete({ prefix: "jobs/" });
   */
  delete(keys: Keys): Promise<number> {
    return this.track(this.spans.request("delete", () => this.writes.delete(keys)));
  }

  /**
   * Runs `work` as a transaction: its changes are committed atomically, and only if no other client has changed a key
   * that `work` has read. Otherwise `work` runs again, so it should have no side effects.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`, the
   *   transaction may have committed, or may still; the client does not repeat the write. `refused` if a node rejects it.
   * @throws QuorateError `conflict` if other clients keep changing the same keys for 10 s, or the error of `work`. Nothing was
   *   written then.
   * @example
   * await q.txn(async (tx) => tx.put("visits", String(Number((await tx.get("visits")) ?? 0) + 1)));
   */
  txn<T>(work: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    return this.track(this.spans.request("txn", () => this.writes.transact(work)));
  }

  /**
   * Watches one key, or all keys with a prefix. Resolves to the stream of changes once the watch has begun. Changes
   * arrive in order and exactly once, even while servers restart. The stream ends when `signal` aborts or the client is
   * closed.
   * @throws QuorateError `compacted`, also in the loop, if changes may have been missed, because their history was removed or
   *   the cluster was restored: read the keys again. `unavailable` if no node answers at the start. `refused` on ZooKeeper and
   *   Chubby, which store no history: use {@link live} there.
   * @example
   * for await (const { key, value } of await q.watch({ prefix: "jobs/" })) console.log(key, value);
   */
  async watch(keys: Keys, { after, signal }: WatchOptions = {}): Promise<AsyncIterableIterator<Change>> {
    const { signal: closing } = this.closing;
    const stop = signal === undefined ? closing : AbortSignal.any([closing, signal]);
    const batches = this.service.watch(keys, { after, signal: stop });
    const first = await this.spans.request("watch", () => batches.next());
    return changesOf(first.done === true ? [] : first.value.changes, batches);
  }

  /**
   * Returns a map that stays up to date with all keys that have a prefix. The map's keys do not include the prefix.
   * @throws QuorateError `unavailable` or `refused` if the first read fails. During later outages the map keeps its last state.
   * @example
   * const limits = await q.live("limits/");
   * limits.get("rate"); // the latest value of limits/rate
   */
  live(prefix: string, onChange: OnChange = () => {}): Promise<LiveMap> {
    return this.spans.request("live", () => LiveMap.open(this.service, prefix, onChange, this.closing.signal));
  }

  /**
   * Creates a lease, for keys that should disappear when this process dies or loses contact with the cluster. The
   * client renews it in the background.
   * @param ttl - Seconds until the keys disappear after the process has died or lost contact. A whole number, at least
   *   2.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused`. A lease may have been created all the same,
   *   but it has no keys and expires by itself.
   * @example
   * const lease = await q.lease(10);
   * await lease.put("servers/web-1", "10.0.0.5:80");
   */
  async lease(ttl: number): Promise<Lease> {
    checkTtl(ttl);
    this.closing.signal.throwIfAborted();
    const session = await this.spans.request("lease", () => this.service.openSession(ttl));
    // If `close` was called while the session was being opened, it has missed this session, so end it here.
    if (this.closing.signal.aborted) {
      await session.end();
      throw closed();
    }
    this.leases.add(session);
    // End the session as soon as the client gives up on it. Otherwise the servers might still renew it, and its keys
    // would remain.
    const end = (): void => void session.end().then(() => this.leases.delete(session));
    session.signal.addEventListener("abort", end, { once: true });
    return leaseOf(session, this.spans);
  }

  /**
   * Runs `work` under a distributed lock, and returns its result. Clients that use the same name get the lock in the
   * order of their calls. `etcdctl lock` takes part in the same queue.
   * @throws QuorateError `lost` if the lock was lost before `work` had ended. If its `outcome` is `unknown`, `work` has run at
   *   least in part, and its writes stay.
   * @throws QuorateError `unavailable` if the cluster cannot be reached, or `refused` if it rejects the request. `work` has not
   *   run then.
   * @throws the error of `work`, or the abort reason of `options.signal` if that ends the wait.
   * @example
   * await q.lock("reports", (lock) => lock.put("last-report", new Date().toISOString()));
   */
  lock<T>(name: string, work: (lock: Lock) => T | Promise<T>, options: LockOptions = {}): Promise<T> {
    return this.hold(undefined, (locking) =>
      this.spans.lock("lock", name, work, (held) => withLock(locking, name, held, options)),
    );
  }

  /**
   * Like {@link lock}, but does not wait: if another call holds the lock, `work` does not run and `isAcquired` is false.
   * @throws the same errors as {@link lock}. After `lost` with the `outcome` `unknown`, `work` has run at least in part.
   * @example
   * const { isAcquired } = await q.tryLock("reindex", () => reindex());
   */
  tryLock<T>(name: string, work: (lock: Lock) => T | Promise<T>, options: LockOptions = {}): Promise<Tried<T>> {
    return this.hold(undefined, (locking) =>
      this.spans.lock("tryLock", name, work, async (held): Promise<Tried<T>> => {
        const holder = await Holder.tryAcquire(locking, name, options);
        return holder ? { isAcquired: true, value: await holder.run(held) } : { isAcquired: false };
      }),
    );
  }

  /**
   * Runs `work` under a distributed semaphore: across all machines, at most `permits` calls with this name run at once.
   * The others wait in the order of their calls.
   *
   * Each permit is a lock, named `NAME/permit-1`, `NAME/permit-2` and so on. Fencing tokens are comparable only within
   * one permit.
   * @param permits - From 1 to 1,000. Acquiring a permit takes more requests as this number grows. If callers pass
   *   different numbers, the highest one is the limit.
   * @throws QuorateError `lost` if the permit was lost before `work` had ended. If its `outcome` is `unknown`, `work` has run
   *   at least in part, and its writes stay.
   * @throws QuorateError `unavailable` if the cluster cannot be reached, or `refused` if it rejects the request. `work` has not
   *   run then.
   * @throws the error of `work`, or the abort reason of `options.signal` if that ends the wait.
   * @example
   * await q.semaphore("exports", 3, ({ signal }) => exportOrders(signal));
   */
  semaphore<T>(
    name: string,
    permits: number,
    work: (permit: Lock) => T | Promise<T>,
    options: SemaphoreOptions = {},
  ): Promise<T> {
    return this.hold(undefined, (locking) =>
      this.spans.lock("semaphore", name, work, (held) => withPermit(locking, name, permits, held, options)),
    );
  }

  /**
   * Takes part in a leader election among all clients that use the same name, and runs `work` each time this client is
   * elected. If the leader loses contact with the cluster, its `signal` aborts before another leader is elected.
   *
   * The call resolves once `work` returns without having lost the leadership. To step down, abort `options.signal`. The
   * next leader is elected when `work` has returned.
   * @throws the error of `work`, the abort reason of `options.signal`, or QuorateError `refused` or `closed`. An outage or a
   *   lost leadership is not an error: the client campaigns again.
   * @example
   * await q.lead("mailer", async ({ signal }) => {
   *   while (!signal.aborted) await sendNextMail();
   * });
   */
  lead<T>(name: string, work: (leader: Lock) => T | Promise<T>, options: LockOptions = {}): Promise<T> {
    return this.hold(options.signal, (locking) => lead(locking, name, this.spans.term(work), options));
  }

  /**
   * Runs `work` once per period, like a cron job, on one of the clients that call this with the same name. Periods
   * begin at multiples of `periodMs` since 1970 UTC, by that client's clock. If the current period has had no run yet,
   * one starts immediately. Runs do not overlap.
   *
   * Periods that pass during an outage or a long run are skipped, and counted in `run.missed`. An interrupted run is
   * not repeated, unless you set `repeatInterrupted`. The key `NAME.schedule/last-run` records the last run.
   * @returns Resolves after `options.signal` aborts or {@link close} is called, once the current run has ended.
   * @throws the error of `work`; the other clients then continue with the next period. QuorateError `refused` if a node rejects
   *   a request. An outage is not an error: the client keeps trying.
   * @example
   * await q.every("cleanup", 60_000, ({ due }) => deleteCartsBefore(due));
   */
  every(name: string, periodMs: number, work: (run: Run) => unknown, options: EveryOptions = {}): Promise<void> {
    return this.hold(options.signal, (locking) => every(locking, name, periodMs, this.spans.run(work), options));
  }

  /**
   * Registers an address for service discovery, so that {@link discover} lists it until this process ends. If the registration
   * expires during an outage, the client restores it afterwards.
   * @param address - Any text, such as `HOST:PORT` or JSON.
   * @throws QuorateError `unavailable`, `refused` or `lost` if the first registration fails. If its `outcome` is `unknown`, the
   *   address may be listed until its `ttl` has passed.
   * @example
   * await q.register("web", "10.0.0.5:80");
   */
  register(name: string, address: string, options: RegisterOptions = {}): Promise<Registration> {
    return register(this, name, address, options.ttl ?? TTL_SECONDS, this.closing.signal);
  }

  /**
   * Returns a live list of the addresses that are registered under a name.
   * @param onChange - Called with the new list whenever it changes.
   * @throws QuorateError `unavailable` or `refused` if the first read fails. During later outages the last known list stays.
   * @example
   * const web = await q.discover("web");
   * await fetch(`http://${web.addresses[0]}/`);
   */
  discover(name: string, onChange: (addresses: readonly string[]) => void = () => {}): Promise<Discovery> {
    return discover(this, name, onChange);
  }

  /**
   * Lists the locks and elections that are in use, with their holders and the number of waiters. Pass a name for one
   * lock, or a prefix for several.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call. It is
   *   safe to retry.
   * @example
   * const [election] = await q.locks("mailer");
   * console.log(election?.holders[0]?.value ?? "no leader");
   */
  locks(names: Keys): Promise<readonly LockStatus[]> {
    return this.spans.request("locks", () => this.service.locks(names));
  }

  /**
   * Lists the members of the cluster, with the URLs on which they serve clients.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` on Chubby, which does not list its
   *   nodes.
   * @example
   * for (const { name, urls } of await q.members()) console.log(name, urls);
   */
  members(): Promise<readonly ClusterMember[]> {
    return this.spans.request("members", () => this.service.members());
  }

  /**
   * Calls `listener` with the connection state as soon as it is known, and again whenever it changes. While there are
   * listeners, the client pings the cluster every two seconds.
   * @returns A function that removes the listener.
   * @example
   * q.onState((state) => console.log(state.type === "disconnected" ? state.error.message : state.type));
   */
  onState(listener: (state: ConnectionState) => void): () => void {
    return this.monitor.add(listener);
  }

  /**
   * Shuts the client down. Watches, leases and registrations end, and the signals of held locks abort. The client then
   * waits for work that runs under locks and for pending writes, and closes the connection. A lock stays held until its
   * work has finished, even if `close` stops waiting before that.
   *
   * It never rejects. Later calls throw a QuorateError `closed`.
   * @example
   * process.once("SIGTERM", () => q.close({ timeoutMs: 25_000 }));
   */
  close({ timeoutMs = this.timeoutMs }: CloseOptions = {}): Promise<void> {
    if (this.ended === undefined) {
      // Set the promise before aborting, because abort listeners may call `close` again.
      this.ended = Promise.resolve().then(() => this.end(timeoutMs));
      this.closing.abort(closed());
      this.monitor.close();
    }
    return this.ended;
  }

  private async read(operation: "get" | "list", keys: Keys): Promise<readonly Entry[]> {
    const { entries } = await this.spans.request(operation, () => this.service.read(keys));
    return entries.filter(isData);
  }

  private hold<T>(signal: AbortSignal | undefined, use: (locking: Locking) => Promise<T>): Promise<T> {
    const { signal: stop, detach } = anyOf(this.closing.signal, signal);
    // Lift the listener limit, because a semaphore waits for all of its permits at once with this signal.
    setMaxListeners(0, stop);
    const defaultValue = this.isNamed ? processName() : "";
    return this.track(use({ service: this.service, stop, defaultValue })).finally(detach);
  }

  private track<T>(call: Promise<T>): Promise<T> {
    this.running.add(call);
    return call.finally(() => this.running.delete(call));
  }

  private async end(timeoutMs: number): Promise<void> {
    await Promise.all(Array.from(this.leases, (session) => session.end()));
    if (this.running.size === 0) return this.service.close();
    // Limit the wait, because the work may ignore its signal, or may itself be waiting for `close`.
    await atMost(
      timeoutMs,
      Promise.allSettled(this.running).then(() => this.service.close()),
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function leaseOf(session: Session, spans: Spans): Lease {
  return {
    signal: session.signal,
    get isCertain() {
      return session.isCertain;
    },
    async put(key, value) {
      checkDataKey(key);
      return spans.request("put", () => session.put(key, value));
    },
    end: () => session.end(),
    [Symbol.asyncDispose]: () => session.end(),
  };
}

async function* changesOf(
  first: readonly Change[],
  batches: AsyncGenerator<Batch, void, undefined>,
): AsyncGenerator<Change, void, undefined> {
  try {
    yield* first.filter(isData);
    for await (const { changes } of batches) yield* changes.filter(isData);
  } finally {
    await batches.return();
  }
}
