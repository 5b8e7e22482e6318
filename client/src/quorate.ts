/** The client: keys, watches, locks and leaders on a cluster of Quorate or etcd, on ZooKeeper and on Chubby. */

import { setMaxListeners } from "node:events";

import { type ClientTls, closed } from "@quorate/calls";

import { readAddresses } from "./addresses.ts";
import { ConnectionMonitor, type ConnectionState } from "./connection-state.ts";
import { every, type EveryOptions, type Run } from "./every.ts";
import type { Entry, Keys } from "./keys.ts";
import { lead } from "./lead.ts";
import { LiveMap, type OnChange } from "./live-map.ts";
import { Holder, type Lock, type Locking, type LockOptions, type Tried, withLock } from "./lock.ts";
import { checkDataKey, isData } from "./queue.ts";
import {
  discover,
  type Discovery,
  register,
  type RegisterOptions,
  type Registration,
} from "./registry.ts";
import { type SemaphoreOptions, withPermit } from "./semaphore.ts";
import type {
  Batch,
  Change,
  ClusterMember,
  Lease,
  LockStatus,
  Service,
  Session,
} from "./service.ts";
import { serviceAt } from "./services.ts";
import { anyOf, atMost } from "./signals.ts";
import { checkTtl, TTL_SECONDS } from "./validity.ts";
import { type Transaction, Writes } from "./writes.ts";

export interface ConnectOptions {
  /** Certificates as PEM. Also used if the addresses begin with `https://`, where `ca` may be omitted. */
  readonly tls?: ClientTls;
  readonly user?: string;
  /** At Chubby: the token that proves the client's name. */
  readonly password?: string;
  /** Time for a call, with the attempts at other nodes. A large read from etcd goes on while its response arrives. Default 10 s. */
  readonly timeoutMs?: number;
}

export interface WatchOptions {
  /** Reports the changes after this revision, such as that of an entry. Default: those after the call. */
  readonly after?: number;
  /** Ends the watch. */
  readonly signal?: AbortSignal;
}

export interface CloseOptions {
  /** The longest wait for work and writes that have begun. Default: the `timeoutMs` of the client. */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 10_000;

/**
 * Connects to a cluster at the first call.
 * @param addresses - `HOST:PORT` of one or more nodes: a list, or a text with commas. It begins with `zookeeper://` for a
 * ZooKeeper ensemble, where it can end with a chroot such as `/app`, and with `chubby://` for the HTTP ports of Chubby. Default: `QUORATE_ENDPOINTS`, or the
 * cluster of `quorate up` on this machine.
 * @throws TypeError for an invalid address
 * @example
 * const q = connect("10.0.0.1:7002,10.0.0.2:7002,10.0.0.3:7002");
 */
export function connect(
  addresses?: string | readonly string[],
  options: ConnectOptions = {},
): Quorate {
  const { timeoutMs = TIMEOUT_MS } = options;
  return new Quorate(serviceAt(readAddresses(addresses), { ...options, timeoutMs }), timeoutMs);
}

/** The client that `connect` returns: keys, watches, locks and leaders. */
export class Quorate {
  private readonly service: Service;
  private readonly writes: Writes;
  private readonly leases = new Set<Session>();
  private readonly monitor: ConnectionMonitor;
  /** Writes and calls with locks that have not ended. */
  private readonly running = new Set<Promise<unknown>>();
  private readonly timeoutMs: number;
  private readonly closing = new AbortController();
  private ended: Promise<void> | undefined;

  /** @internal Use {@link connect}. */
  constructor(service: Service, timeoutMs: number) {
    this.timeoutMs = timeoutMs;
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
    return (await this.list(key))[0]?.value;
  }

  /**
   * Reads one key, or all keys with a prefix. Returns those that exist, sorted by key, each with its value and the revision of
   * its last change.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call. It is
   *   safe to retry.
   * @example
   * for (const { key, value } of await q.list({ prefix: "jobs/" })) console.log(key, value);
   */
  async list(keys: Keys): Promise<readonly Entry[]> {
    return (await this.service.read(keys)).entries.filter(isData);
  }

  /**
   * Sets a key. A string is stored as UTF-8. Returns the revision of the change.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`, the key
   *   may have been set, or may still be; the client does not repeat the write. `refused` if a node rejects it.
   * @example
   * await q.put("limits/rate", "100");
   */
  put(key: string, value: string | Uint8Array): Promise<number> {
    return this.track(this.writes.put(key, value));
  }

  /**
   * Deletes a key, or all keys with a prefix. Returns the number of keys that existed. Locks below the prefix stay held.
   * @throws QuorateError `unavailable` if no node serves the call within `timeoutMs`. If its `outcome` is `unknown`, the keys
   *   may have been deleted, or may still be. A deletion by prefix can take several steps, so it may also have deleted only
   *   some keys; the client does not repeat the write. `refused` if a node rejects it.
   * @example
   * await q.delete({ prefix: "jobs/" });
   */
  delete(keys: Keys): Promise<number> {
    return this.track(this.writes.delete(keys));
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
    return this.track(this.writes.transact(work));
  }

  /**
   * Watches one key, or all keys with a prefix. Resolves to the stream of changes when the watch has begun. The changes arrive
   * in order and exactly once, also while servers restart. The loop over them ends when `signal` aborts or the client is
   * closed.
   * @throws QuorateError `compacted`, also in the loop, if changes may have been missed, because their history was removed or
   *   the cluster was restored: read the keys again. `unavailable` if no node answers at the start. `refused` on ZooKeeper and
   *   Chubby, which store no history: use {@link live} there.
   * @example
   * for await (const { key, value } of await q.watch({ prefix: "jobs/" })) console.log(key, value);
   */
  async watch(
    keys: Keys,
    { after, signal }: WatchOptions = {},
  ): Promise<AsyncIterableIterator<Change>> {
    const { signal: closing } = this.closing;
    const stop = signal === undefined ? closing : AbortSignal.any([closing, signal]);
    const batches = this.service.watch(keys, { after, signal: stop });
    const first = await batches.next();
    return changesOf(first.done === true ? [] : first.value.changes, batches);
  }

  /**
   * Returns a map that follows all keys with a prefix. The names in the map do not contain the prefix.
   * @throws QuorateError `unavailable` or `refused` if the first read fails. During later outages the map keeps its last state.
   * @example
   * const limits = await q.live("limits/");
   * limits.get("rate"); // the latest value of limits/rate
   */
  live(prefix: string, onChange: OnChange = () => {}): Promise<LiveMap> {
    return LiveMap.open(this.service, prefix, onChange, this.closing.signal);
  }

  /**
   * Creates a lease, for keys that disappear when this process dies or is cut off. The client renews it in the background.
   * @param ttl - Seconds from the loss of the process until its keys disappear. A whole number, at least 2.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused`. A lease may have been created all the same,
   *   but it has no keys and expires by itself.
   * @example
   * const lease = await q.lease(10);
   * await lease.put("servers/web-1", "10.0.0.5:80");
   */
  async lease(ttl: number): Promise<Lease> {
    checkTtl(ttl);
    this.closing.signal.throwIfAborted();
    const session = await this.service.openSession(ttl);
    // `close` has not ended a session that was being opened.
    if (this.closing.signal.aborted) {
      await session.end();
      throw closed();
    }
    this.leases.add(session);
    // Otherwise the servers might renew a session that the client has given up, and its keys would stay.
    const end = (): void => void session.end().then(() => this.leases.delete(session));
    session.signal.addEventListener("abort", end, { once: true });
    return leaseOf(session);
  }

  /**
   * Runs `work` under a distributed lock, and returns its result. Clients that use the same name get the lock in the order of
   * their calls, and so does `etcdctl lock`.
   * @throws QuorateError `lost` if the lock was lost before `work` had ended. If its `outcome` is `unknown`, `work` has run at
   *   least in part, and its writes stay.
   * @throws QuorateError `unavailable` if the cluster cannot be reached, or `refused` if it rejects the request. `work` has not
   *   run then.
   * @throws the error of `work`, or the abort reason of `options.signal` if that ends the wait.
   * @example
   * await q.lock("reports", (lock) => lock.put("last-report", new Date().toISOString()));
   */
  lock<T>(
    name: string,
    work: (lock: Lock) => T | Promise<T>,
    options: LockOptions = {},
  ): Promise<T> {
    return this.hold(undefined, (locking) => withLock(locking, name, work, options));
  }

  /**
   * Like {@link lock}, but does not wait: if another call holds the lock, `work` does not run and `isAcquired` is false.
   * @throws the same errors as {@link lock}. After `lost` with the `outcome` `unknown`, `work` has run at least in part.
   * @example
   * const { isAcquired } = await q.tryLock("reindex", () => reindex());
   */
  tryLock<T>(
    name: string,
    work: (lock: Lock) => T | Promise<T>,
    options: LockOptions = {},
  ): Promise<Tried<T>> {
    return this.hold(undefined, async (locking): Promise<Tried<T>> => {
      const holder = await Holder.tryAcquire(locking, name, options);
      return holder ? { isAcquired: true, value: await holder.run(work) } : { isAcquired: false };
    });
  }

  /**
   * Runs `work` while at most `permits` calls with this name do so, on all machines together. Others wait in the order of their
   * calls. A permit is a lock, from `NAME/permit-1` on, and its token is comparable only with those of the same permit.
   * @param permits - From 1 to 1,000; the requests for a grant grow with this number. If callers differ, the highest one is the limit.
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
    return this.hold(undefined, (locking) => withPermit(locking, name, permits, work, options));
  }

  /**
   * Runs `work` each time that this client is elected among those that call this with the same name. If the leader
   * is cut off, `signal` aborts before another one is elected. Ends when `work` ends without a loss of the leadership.
   * To step down, abort `options.signal`: the next leader is elected when `work` has ended.
   * @throws the error of `work`, the abort reason of `options.signal`, or QuorateError `refused` or `closed`. An outage or a
   *   lost leadership is no error: the client campaigns again.
   * @example
   * await q.lead("mailer", async ({ signal }) => {
   *   while (!signal.aborted) await sendNextMail();
   * });
   */
  lead<T>(
    name: string,
    work: (leader: Lock) => T | Promise<T>,
    options: LockOptions = {},
  ): Promise<T> {
    return this.hold(options.signal, (locking) => lead(locking, name, work, options));
  }

  /**
   * Runs `work` once per period, on one of the clients that call this with the same name. Periods begin at the multiples of
   * `periodMs` since 1970 UTC, by that client's clock. If the current one has had no run, it begins at once. Runs do not overlap.
   *
   * Periods that pass during an outage or a long run are skipped, and counted in `run.missed`. A run that is interrupted is not
   * repeated, except with `repeatInterrupted`. The key `NAME.schedule/last-run` records the last run.
   * @returns Resolves after `options.signal` aborts or {@link close} is called, once the current run has ended.
   * @throws the error of `work`; the other clients then continue with the next period. QuorateError `refused` if a node rejects
   *   a request. An outage is no error: the client keeps trying.
   * @example
   * await q.every("cleanup", 60_000, ({ due }) => deleteCartsBefore(due));
   */
  every(
    name: string,
    periodMs: number,
    work: (run: Run) => unknown,
    options: EveryOptions = {},
  ): Promise<void> {
    return this.hold(options.signal, (locking) => every(locking, name, periodMs, work, options));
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
   * Follows the addresses that are registered under a name.
   * @param onChange - Called with each later list.
   * @throws QuorateError `unavailable` or `refused` if the first read fails. During later outages the last known list stays.
   * @example
   * const web = await q.discover("web");
   * await fetch(`http://${web.addresses[0]}/`);
   */
  discover(
    name: string,
    onChange: (addresses: readonly string[]) => void = () => {},
  ): Promise<Discovery> {
    return discover(this, name, onChange);
  }

  /**
   * Lists the locks and elections that are in use, with their holders and the number of waiters: one by its name, or all with a
   * prefix.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` if a node rejects the call. It is
   *   safe to retry.
   * @example
   * const [election] = await q.locks("mailer");
   * console.log(election?.holders[0]?.value ?? "no leader");
   */
  locks(names: Keys): Promise<readonly LockStatus[]> {
    return this.service.locks(names);
  }

  /**
   * Lists the members of the cluster, with the URLs on which they serve clients.
   * @throws QuorateError `unavailable` if no node answers within `timeoutMs`, or `refused` on Chubby, which does not list its
   *   nodes.
   * @example
   * for (const { name, urls } of await q.members()) console.log(name, urls);
   */
  members(): Promise<readonly ClusterMember[]> {
    return this.service.members();
  }

  /**
   * Reports the state of the connection once it is known, and then each change. While there are listeners, a request tests
   * the connection every two seconds.
   * @returns A function that removes the listener.
   * @example
   * q.onState((state) => console.log(state.type === "disconnected" ? state.error.message : state.type));
   */
  onState(listener: (state: ConnectionState) => void): () => void {
    return this.monitor.add(listener);
  }

  /**
   * Shuts the client down. Watches, leases and registrations end, and the signals of locks abort. Then it waits for the work
   * under locks and for writes that have begun, and closes the connection. A lock stays held until its work has ended, even if
   * that takes longer than the wait.
   *
   * It never rejects. Later calls throw a QuorateError `closed`.
   * @example
   * process.once("SIGTERM", () => q.close({ timeoutMs: 25_000 }));
   */
  close({ timeoutMs = this.timeoutMs }: CloseOptions = {}): Promise<void> {
    if (this.ended === undefined) {
      // Listeners that call this again must find the promise.
      this.ended = Promise.resolve().then(() => this.end(timeoutMs));
      this.closing.abort(closed());
      this.monitor.close();
    }
    return this.ended;
  }

  private hold<T>(
    signal: AbortSignal | undefined,
    use: (locking: Locking) => Promise<T>,
  ): Promise<T> {
    const { signal: stop, detach } = anyOf(this.closing.signal, signal);
    // A semaphore waits for all its permits.
    setMaxListeners(0, stop);
    return this.track(use({ service: this.service, stop })).finally(detach);
  }

  private track<T>(call: Promise<T>): Promise<T> {
    this.running.add(call);
    return call.finally(() => this.running.delete(call));
  }

  private async end(timeoutMs: number): Promise<void> {
    await Promise.all(Array.from(this.leases, (session) => session.end()));
    if (this.running.size === 0) return this.service.close();
    // A work may ignore its signal, or may itself wait for this call.
    await atMost(
      timeoutMs,
      Promise.allSettled(this.running).then(() => this.service.close()),
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

function leaseOf(session: Session): Lease {
  return {
    signal: session.signal,
    get isCertain() {
      return session.isCertain;
    },
    async put(key, value) {
      checkDataKey(key);
      return session.put(key, value);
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
