/**
 * Wraps the method with which the application's pool lends a connection. While `run` opens an ORM's transaction, that
 * ORM gets its connection behind a wrapper. Every other caller gets the plain connection.
 */

import { AsyncLocalStorage } from "node:async_hooks";
import type { EventEmitter } from "node:events";

type Method = (...args: unknown[]) => unknown;

/** A pool whose methods we have wrapped. */
export type WrappedPool = Record<string, Method>;

/** Tells a pool on whose behalf it is called. */
interface Scope {
  readonly tx: { readonly enlistments: readonly { readonly pool: WrappedPool; onBypass(): Error | undefined }[] };
  /** Is set for the code of an ORM's transaction function and its hooks, but not for the application's function. */
  readonly enlistment?: {
    readonly isEnding: boolean;
    isWaitingFor(pool: WrappedPool): boolean;
    wrap(taken: Promise<unknown>, giveBack: Method): Promise<unknown>;
  };
}

export const scopes: AsyncLocalStorage<Scope | undefined> = new AsyncLocalStorage();

/**
 * Returns a function that makes calls in the present async context, but outside any run. A promise reaction that is
 * registered here makes the calls, because `AsyncResource` would not leave a context of the library cls-hooked.
 */
export function captureContext(): <T>(work: () => Promise<T>) => Promise<T> {
  const calls: (() => void)[] = [];
  let wake: (value?: unknown) => void;
  void scopes.run(undefined, async () => {
    for (;;) {
      await new Promise((resolve) => (wake = resolve));
      while (calls.length > 0) calls.shift()!();
    }
  });
  return (work) => new Promise((resolve) => (calls.push(() => resolve(work())), wake()));
}

/**
 * A wrapped connection has a method under this key, which releases the wrapper and passes the real connection to its
 * argument.
 */
export const UNWRAP: unique symbol = Symbol("unwrap");

const wrapped = new WeakSet<object>();

/**
 * Wraps a pool of `pg`, `mysql2` or `mariadb`, whose connections have a `release` method.
 * @throws TypeError for anything else
 */
export function wrapDriverPool(caller: string, given: unknown): WrappedPool {
  // A pool of `mysql2/promise` passes all calls on to one with callbacks.
  const pool: WrappedPool = Object(given).pool?.promise ? Object(given).pool : Object(given);
  if (wrapped.has(pool)) return pool;
  wrapTaking(caller, pool, "totalCount" in pool ? "connect" : "getConnection");
  // The single queries of a `mariadb` pool do not go through `getConnection`.
  for (const name of "taskQueueSize" in pool ? ["query", "execute"] : []) {
    const original = pool[name]!.bind(pool);
    pool[name] = (...args) => {
      const refusal = refusalOf(scopes.getStore(), pool);
      return refusal === undefined ? original(...args) : Promise.reject(refusal);
    };
  }
  return pool;
}

/**
 * Wraps an ORM's own pool.
 * @param returns - The methods that take a connection back. The first one is for a normal release.
 * @throws TypeError if the pool lacks the method `take`
 */
export function wrapOrmPool(caller: string, given: unknown, take: string, ...returns: readonly string[]): WrappedPool {
  const pool: WrappedPool = Object(given);
  if (wrapped.has(pool)) return pool;
  wrapTaking(caller, pool, take, (real) => pool[returns[0]!]!(real));
  for (const name of returns) {
    const original = pool[name]!;
    pool[name] = function (connection) {
      const unwrap: Method | undefined = Object(connection)[UNWRAP];
      return unwrap ? Promise.resolve(unwrap(original.bind(this))) : original.call(this, connection);
    };
  }
  return pool;
}

function wrapTaking(
  caller: string,
  pool: WrappedPool,
  take: string,
  release: Method = (real) => Object(real).release(),
): void {
  const original = pool[take];
  if (typeof original !== "function") {
    throw new TypeError(
      `${caller} has found no pool: it cannot enlist a single connection, an open transaction, or a driver other than pg, mysql2 and mariadb`,
    );
  }
  wrapped.add(pool);
  pool[take] = function (...args) {
    const scope = scopes.getStore();
    if (scope === undefined) return original.apply(this, args);
    // A new socket would keep the scope for life, and run the callbacks of the pool's later users in it.
    const call = (...all: unknown[]) => scopes.run(undefined, () => original.apply(this, all));
    const { enlistment } = scope;
    const refusal = refusalOf(scope, pool);
    if (refusal === undefined && !enlistment?.isWaitingFor(pool)) return call(...args);
    // The cast is safe because of the test before it.
    const callback = typeof args.at(-1) === "function" ? (args.pop() as Method) : undefined;
    const taken = new Promise((resolve, reject) => {
      if (refusal !== undefined) reject(refusal);
      else if (callback === undefined && take !== "connect") resolve(call(...args));
      else call(...args, (error: unknown, real: EventEmitter) => (error ? reject(error) : resolve(guarded(real))));
    });
    const result = refusal === undefined ? enlistment!.wrap(taken, release) : taken;
    if (callback === undefined) return result;
    // oxlint-disable-next-line promise/no-callback-in-promise -- The caller uses the driver's callbacks.
    return void result.then((connection) => callback(null, connection, Object(connection).release), callback);
  };
}

/** Keeps an error that `pg` receives together with the login from ending the process before the wrapper can listen. */
function guarded(real: EventEmitter): EventEmitter {
  queueMicrotask(() => real.off("error", ignore));
  return real.on("error", ignore);
}

function ignore(): void {}

/** Returns the error for a query of the function or of a before-commit hook that must not go past its handle. */
function refusalOf(scope: Scope | undefined, pool: WrappedPool): Error | undefined {
  if (scope === undefined || scope.enlistment?.isEnding === false) return undefined;
  return scope.tx.enlistments.find((each) => each.pool === pool)?.onBypass();
}
