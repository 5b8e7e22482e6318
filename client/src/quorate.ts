/** The client: keys, watches, locks and leaders on a cluster of Quorate or etcd, on ZooKeeper and on Chubby. */

import { closed } from "@quorate/calls";
import type { GrpcTls } from "@quorate/grpc/client";

import { readAddresses } from "./addresses.ts";
import type { Entry, Keys } from "./keys.ts";
import { lead } from "./lead.ts";
import { LiveMap, type OnChange } from "./live-map.ts";
import { type Lock, type Locking, type LockOptions, withLock } from "./lock.ts";
import type { Batch, Change, ClusterMember, Lease, Service, Session } from "./service.ts";
import { serviceAt } from "./services.ts";
import { type Transaction, Writes } from "./writes.ts";

export interface ConnectOptions {
  /** Certificates as PEM. Also used if the addresses begin with `https://`, where `ca` may be omitted. */
  readonly tls?: GrpcTls;
  readonly user?: string;
  /** At Chubby: the token that proves the client's name. */
  readonly password?: string;
  /** Time for a call, with the attempts at other nodes. Default 10 s. */
  readonly timeoutMs?: number;
}

export interface WatchOptions {
  /** Reports the changes after this revision, such as that of an entry. Default: those after the call. */
  readonly after?: number;
  /** Ends the watch. */
  readonly signal?: AbortSignal;
}

const TIMEOUT_MS = 10_000;

/**
 * Connects to a cluster at the first call.
 * @param addresses - `HOST:PORT` of one or more nodes: a list, or a text with commas. It begins with `zookeeper://` for a
 * ZooKeeper ensemble, and with `chubby://` for the HTTP ports of Chubby. Default: `QUORATE_ENDPOINTS`, or the
 * cluster of `quorate up` on this machine.
 * @throws TypeError for an invalid address
 */
export function connect(
  addresses?: string | readonly string[],
  options: ConnectOptions = {},
): Quorate {
  const { timeoutMs = TIMEOUT_MS } = options;
  return new Quorate(serviceAt(readAddresses(addresses), { ...options, timeoutMs }));
}

export class Quorate {
  private readonly service: Service;
  private readonly writes: Writes;
  private readonly sessions = new Set<Session>();
  private readonly closing = new AbortController();
  private ended: Promise<void> | undefined;

  /** @internal Use {@link connect}. */
  constructor(service: Service) {
    this.service = service;
    this.writes = new Writes(service);
  }

  /** The value of a key; undefined if it does not exist. */
  async get(key: string): Promise<string | undefined> {
    return (await this.list(key))[0]?.value;
  }

  /** The keys of a range that exist, with values and revisions, in order. */
  async list(keys: Keys): Promise<readonly Entry[]> {
    return (await this.service.read(keys)).entries;
  }

  /** Sets a key. Returns the revision of the change. */
  put(key: string, value: string | Uint8Array): Promise<number> {
    return this.writes.put(key, value);
  }

  /** Deletes a key, or all keys with a prefix. Returns the number of keys that existed. */
  delete(keys: Keys): Promise<number> {
    return this.writes.delete(keys);
  }

  /**
   * Runs `work` as a transaction: its changes are committed atomically, and only if no other client has changed a key
   * that `work` has read. Otherwise `work` runs again, so it should have no side effects.
   */
  txn<T>(work: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    return this.writes.transact(work);
  }

  /**
   * Resolves when the watch has begun. The changes arrive in order and each once, also while servers restart. The loop
   * over them ends with `signal` or the client.
   * @throws QuorateError `compacted`, also in the loop, if changes may have been missed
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

  /** A map that follows all keys with a prefix. Its names do not contain the prefix. */
  live(prefix: string, onChange: OnChange = () => {}): Promise<LiveMap> {
    return LiveMap.open(this.service, prefix, onChange, this.closing.signal);
  }

  /**
   * A lease for keys that disappear when this process is lost.
   * @param ttl - Seconds from the loss of the process to that of the keys. A whole number, at least 2.
   */
  lease(ttl: number): Promise<Lease> {
    return this.openSession(ttl);
  }

  /**
   * Runs `work` while no other client holds the lock. Clients with the same name wait in the order of their calls, also those
   * of `etcdctl lock`.
   * @throws QuorateError `lost` if the lock was lost before `work` had ended
   */
  lock<T>(
    name: string,
    work: (lock: Lock) => T | Promise<T>,
    options: LockOptions = {},
  ): Promise<T> {
    return withLock(this.locking, name, work, options);
  }

  /**
   * Runs `work` each time that this client is elected among those that call this with the same name. If the leader
   * is cut off, `signal` aborts before another one is elected. Ends when `work` ends without a loss of the leadership.
   */
  lead<T>(
    name: string,
    work: (leader: Lock) => T | Promise<T>,
    options: LockOptions = {},
  ): Promise<T> {
    return lead(this.locking, name, work, options);
  }

  private get locking(): Locking {
    return { service: this.service, openSession: (ttl) => this.openSession(ttl) };
  }

  private async openSession(ttlSeconds: number): Promise<Session> {
    if (!Number.isInteger(ttlSeconds) || ttlSeconds < 2) {
      throw new RangeError("the time of a lease is a whole number of seconds, at least 2");
    }
    const isClosed = (): boolean => this.closing.signal.aborted;
    if (isClosed()) throw closed();
    const session = await this.service.openSession(ttlSeconds);
    // `close` has not ended a session that was being opened.
    if (isClosed()) {
      await session.end();
      throw closed();
    }
    this.sessions.add(session);
    session.signal.addEventListener("abort", () => this.sessions.delete(session), { once: true });
    return session;
  }

  /** Known members of the cluster. */
  members(): Promise<readonly ClusterMember[]> {
    return this.service.members();
  }

  /** Ends watches, leases and locks, and closes the connection. */
  close(): Promise<void> {
    this.ended ??= this.end();
    return this.ended;
  }

  private async end(): Promise<void> {
    this.closing.abort();
    await Promise.all(Array.from(this.sessions, (session) => session.end()));
    await this.service.close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

async function* changesOf(
  first: readonly Change[],
  batches: AsyncGenerator<Batch, void, undefined>,
): AsyncGenerator<Change, void, undefined> {
  try {
    yield* first;
    for await (const { changes } of batches) yield* changes;
  } finally {
    await batches.return();
  }
}
