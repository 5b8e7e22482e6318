/**
 * How Quorate calls the application's functions (docs/reference/conventions.md).
 *
 * Node passes the values of every `AsyncLocalStorage` on to the timers, sockets and promises that a call creates. We
 * share those between callers, so a listener would inherit the context of whoever began the batch or opened the
 * connection, and its queries would join that caller's transaction. The functions here choose the context instead. They
 * enable no async hooks, and in a browser, which has no such context, they simply make the call.
 */

import type { AsyncLocalStorage, AsyncResource } from "node:async_hooks";

import type { Log } from "@quorate/net/log";

/** The module is not imported, because this file also loads in a browser. */
const hooks = (globalThis as { readonly process?: Partial<NodeJS.Process> }).process?.getBuiltinModule?.(
  "node:async_hooks",
);
const empty = hooks && emptyResource();

/**
 * The global property for the one storage that keeps its value in {@link detached}. `simulate` sets it, because it must
 * know which host's code is running. It is global because an application's bundle may have its own copy of the client.
 */
export const KEPT_STORAGE: unique symbol = Symbol.for("quorate.keptStorage");
const globals: object & { readonly [KEPT_STORAGE]?: AsyncLocalStorage<unknown> } = globalThis;

/** Runs `task`, and all that it starts, outside the async context of any caller. */
export function detached<T>(task: () => T): T {
  if (empty === undefined) return task();
  const kept = globals[KEPT_STORAGE];
  const store = kept?.getStore();
  // Each task gets a resource of its own, because `enterWith` would otherwise leave a value behind for all later tasks.
  const own = empty.runInAsyncScope(newResource);
  return own.runInAsyncScope(store === undefined ? task : () => kept!.run(store, task));
}

/** Returns an object that behaves like `owner`, except that the named methods run {@link detached}. */
export function withDetached<T extends object>(owner: T, methods: readonly string[]): T {
  if (hooks === undefined) return owner;
  // All calls share one resource, because the handlers of a process are a hot path.
  const resource = detached(newResource);
  const wrapper: T = Object.create(owner);
  for (const method of methods) {
    if (typeof Reflect.get(owner, method) !== "function") continue;
    const value = (...args: unknown[]): unknown =>
      resource.runInAsyncScope(Reflect.get(owner, method) as (...args: unknown[]) => unknown, owner, ...args);
    Object.defineProperty(wrapper, method, { value, enumerable: true });
  }
  return wrapper;
}

/**
 * Ties a function to the context of the current caller, whoever calls it later. It works like `AsyncResource.bind`,
 * but is cheap enough to call for each query.
 */
export function inCallerContext<Args extends unknown[], T>(callback: (...args: Args) => T): (...args: Args) => T {
  if (hooks === undefined) return callback;
  const resource = newResource();
  return (...args) => resource.runInAsyncScope(callback, undefined, ...args);
}

/**
 * Calls an application's listener, {@link detached}. If the listener throws or rejects, the error is logged, so that it
 * does not disrupt our own work.
 * @param name - Says which listener it is, such as `the listener of onState`.
 */
export function notify(logger: Log, name: string, listener: () => unknown): void {
  const report = (err: unknown): void => logger.error({ err }, `${name} has thrown an error`);
  detached(() => {
    try {
      const result = listener();
      if (result !== undefined) Promise.resolve(result).catch(report);
    } catch (error) {
      report(error);
    }
  });
}

function newResource(): AsyncResource {
  return new hooks!.AsyncResource("quorate", { requireManualDestroy: true });
}

/**
 * A new resource inherits the context in which this file is loaded. That is usually empty, but a framework may load a
 * route's modules during its first request. Node has no call that clears a context, so we clear the symbols under which
 * the resource keeps it. Their names depend on Node's version and options, so we clear all except the numeric ids.
 */
function emptyResource(): AsyncResource {
  const resource = newResource();
  for (const key of Object.getOwnPropertySymbols(resource)) {
    if (typeof Reflect.get(resource, key) !== "number") Reflect.set(resource, key, undefined);
  }
  return resource;
}
