/** The client: keys, watches, locks and leaders on a cluster of Quorate or etcd, on ZooKeeper and on Chubby. */

import { setMaxListeners } from "node:events";

import { type ClientTls, closed, pause } from "@quorate/calls";

import { readAddresses } from "./addresses.ts";
import type { Entry, Keys } from "./keys.ts";
import { lead } from "./lead.ts";
import { LiveMap, type OnChange } from "./live-map.ts";
import { type Lock, type Locking, type LockOptions, withLock } from "./lock.ts";
import { checkDataKey, isData } from "./queue.ts";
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
import { anyOf } from "./signals.ts";
import { checkTtl } from "./validity.ts";
import { type Transaction, Writes } from "./writes.ts";

export interface ConnectOptions {
  /** Certificates as PEM. Also used if the addresses begin with `https://`, where `ca` may be omitted. */
  readonly tls?: ClientTls;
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

export class Quorate {
  private readonly service: Service;
  private readonly writes: Writes;
  private readonly leases = new Set<Session>();
  /** Calls of `lock` and `lead` that have not ended. */
  private readonly holders = new Set<Promise<unknown>>();
  private readonly timeoutMs: number;
  private readonly closing = new AbortController();
  private ended: Promise<void> | undefined;

  /** @internal Use {@link connect}. */
  constructor(service: Service, timeoutMs: number) {
    this.timeoutMs = timeoutMs;
    setMaxListeners(0, this.closing.signal);
    this.service = service;
    this.writes = new Writes(service);
  }

  /**
   * The value of a key; undefined if it does not exist.
   * @example
   * const rate = (await q.get("limits/rate")) ?? "100";
   */
  async get(key: string): Promise<string | undefined> {
    return (await this.list(key))[0]?.value;
  }

  /**
   * The keys of a range that exist, with values and revisions, in order.
   * @example
   * for (const { key, value } of await q.list({ prefix: "jobs/" })) console.log(key, value);
   */
  async list(keys: Keys): Promise<readonly Entry[]> {
    return (await this.service.read(keys)).entries.filter(isData);
  }

  /**
   * Sets a key. Returns the revision of the change.
   * @example
   * await q.put("limits/rate", "100");
   */
  put(key: string, value: string | Uint8Array): Promise<number> {
    return this.writes.put(key, value);
  }

  /**
   * Deletes a key, or all keys with a prefix. Returns the number of keys that existed.
   * On etcd and ZooKeeper these include the keys of locks below the prefix, which {@link list} omits: their holders lose them.
   * @example
   * await q.delete({ prefix: "jobs/" });
   */
  delete(keys: Keys): Promise<number> {
    return this.writes.delete(keys);
  }

  /**
   * Runs `work` as a transaction: its changes are committed atomically, and only if no other client has changed a key
   * that `work` has read. Otherwise `work` runs again, so it should have no side effects.
   * @example
   * await q.txn(async (tx) => tx.put("visits", String(Number((await tx.get("visits")) ?? 0) + 1)));
   */
  txn<T>(work: (transaction: Transaction) => T | Promise<T>): Promise<T> {
    return this.writes.transact(work);
  }

  /**
   * Resolves when the watch has begun. The changes arrive in order and each once, also while servers restart. The loop
   * over them ends with `signal` or the client.
   * @throws QuorateError `compacted`, also in the loop, if changes may have been missed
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
   * A map that follows all keys with a prefix. Its names do not contain the prefix.
   * @example
   * const limits = await q.live("limits/");
   * limits.get("rate"); // the latest value of limits/rate
   */
  live(prefix: string, onChange: OnChange = () => {}): Promise<LiveMap> {
    return LiveMap.open(this.service, prefix, onChange, this.closing.signal);
  }

  /**
   * A lease for keys that disappear when this process is lost.
   * @param ttl - Seconds from the loss of the process to that of the keys. A whole number, at least 2.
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
   * Runs `work` while no other client holds the lock. Clients with the same name wait in the order of their calls, also those
   * of `etcdctl lock`.
   * @throws QuorateError `lost` if the lock was lost before `work` had ended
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
   * Runs `work` each time that this client is elected among those that call this with the same name. If the leader
   * is cut off, `signal` aborts before another one is elected. Ends when `work` ends without a loss of the leadership.
   * To step down, abort `options.signal`: the next leader is elected when `work` has ended.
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
   * The locks and elections that are in use: one by its name, or all with a prefix.
   * @example
   * const [election] = await q.locks("mailer");
   * console.log(election?.holders[0]?.value ?? "no leader");
   */
  locks(names: Keys): Promise<readonly LockStatus[]> {
    return this.service.locks(names);
  }

  /**
   * Known members of the cluster.
   * @example
   * for (const { name, urls } of await q.members()) console.log(name, urls);
   */
  members(): Promise<readonly ClusterMember[]> {
    return this.service.members();
  }

  /**
   * Ends watches and leases, aborts the signals of locks, and closes the connection. A lock stays held until its work has
   * ended; this call waits for that for at most `timeoutMs`.
   * @example
   * process.once("SIGTERM", () => q.close());
   */
  close(): Promise<void> {
    this.ended ??= this.end();
    return this.ended;
  }

  private async hold<T>(
    signal: AbortSignal | undefined,
    use: (locking: Locking) => Promise<T>,
  ): Promise<T> {
    const { signal: stop, detach } = anyOf(this.closing.signal, signal);
    const holder = use({ service: this.service, stop });
    this.holders.add(holder);
    try {
      return await holder;
    } finally {
      detach();
      this.holders.delete(holder);
    }
  }

  private async end(): Promise<void> {
    this.closing.abort(closed());
    await Promise.all(Array.from(this.leases, (session) => session.end()));
    if (this.holders.size === 0) return this.service.close();
    const ended = Promise.allSettled(this.holders).then(() => this.service.close());
    // A work may ignore its signal, or may itself wait for this call.
    const waiting = new AbortController();
    await Promise.race([ended, pause(this.timeoutMs, { signal: waiting.signal })]);
    waiting.abort();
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
