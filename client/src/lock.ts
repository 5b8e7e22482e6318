/** Locks in the order of their requests, with a fencing token that is higher for each later holder. */

import { QuorateError } from "@quorate/calls";

import { checkKey, type Keys } from "./keys.ts";
import type { Place, Service, Session } from "./service.ts";
import { lostLock } from "./validity.ts";
import { type Transaction, Writes } from "./writes.ts";

export interface LockOptions {
  /** Seconds after which the lock is free if its holder is lost. A whole number, at least 2. Default 10. */
  readonly ttl?: number;
  /** Stops waiting for the lock. The call then fails with the reason of the signal. */
  readonly signal?: AbortSignal;
  /** Text that other clients read in the key of the lock, such as the address of the holder. Default empty. */
  readonly value?: string;
}

/** A lock while it is held. */
export interface Lock {
  readonly name: string;
  /**
   * Increases with each holder. Send it with requests to other systems, which reject a lower one than they have seen.
   */
  readonly token: number;
  /**
   * Aborts when the lock is lost, before another client gets it. Code that blocks the process runs on before the signal can
   * abort, so write through the lock.
   */
  readonly signal: AbortSignal;
  /** Sets a key if the lock is held at that moment. @throws QuorateError `lost` otherwise */
  readonly put: (key: string, value: string | Uint8Array) => Promise<number>;
  /** Likewise. */
  readonly delete: (keys: Keys) => Promise<number>;
  /** Likewise. */
  readonly txn: <T>(work: (transaction: Transaction) => T | Promise<T>) => Promise<T>;
}

/** What locks need of a client. */
export interface Locking {
  readonly service: Service;
  readonly openSession: (ttlSeconds: number) => Promise<Session>;
}

const TTL_SECONDS = 10;

/**
 * Waits for the lock, runs `work` and releases the lock.
 * @throws QuorateError `lost` if the lock was lost before the work was done, even if `work` itself has not failed
 */
export async function withLock<T>(
  { service, openSession }: Locking,
  name: string,
  work: (lock: Lock) => T | Promise<T>,
  { ttl = TTL_SECONDS, signal, value = "" }: LockOptions,
): Promise<T> {
  checkKey(name);
  signal?.throwIfAborted();
  const opening = openSession(ttl);
  const session = await orAborted(opening, signal).catch((error: unknown): never => {
    // It may open later, and would last.
    void opening.then((late) => late.end()).catch(() => {});
    throw error;
  });
  try {
    const place = await orAborted(session.acquire(name, value, signal), signal);
    // The process may have been paused since the server has answered.
    const { isCertain } = session;
    if (!isCertain) throw lostLock(name);
    const lock = held(service, name, session, place);
    const result = await work(lock);
    if (lock.signal.aborted || !session.isCertain) throw lostMeanwhile(name);
    return result;
  } finally {
    await session.end();
  }
}

function held(service: Service, name: string, session: Session, place: Place): Lock {
  const lock = new AbortController();
  const onLost = (isPartial: boolean): QuorateError => {
    lock.abort(lostMeanwhile(name));
    return isPartial ? lostMeanwhile(name) : lostLock(name);
  };
  session.signal.addEventListener("abort", () => onLost(false), { once: true });
  const writes = new Writes(service, { place, onLost });
  return {
    name,
    token: place.token,
    signal: lock.signal,
    put: (key, value) => writes.put(key, value),
    delete: (keys) => writes.delete(keys),
    txn: (work) => writes.transact(work),
  };
}

/** The work may have changed something before. */
function lostMeanwhile(name: string): QuorateError {
  return new QuorateError("lost", `the lock ${name} was lost while its work ran`, "unknown");
}

/** Fails as soon as the signal aborts, whatever becomes of the promise. */
function orAborted<T>(promise: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const stop = (): void => reject(signal.reason as Error);
    if (signal.aborted) stop();
    signal.addEventListener("abort", stop, { once: true });
    void promise.then(resolve, reject).then(() => signal.removeEventListener("abort", stop));
  });
}
