/**
 * Enforces that handlers, invariants and similar callbacks are synchronous (K1).
 *
 * Code after an `await` runs outside of any step. In production, its messages could overtake the records that they
 * depend on. The simulator and the model checker would finish before that code has run, and report that nothing is
 * wrong with it. So every driver uses these checks on the code that a user passes in.
 */

/**
 * Thrown for a callback that is `async` or returns a promise. This is a usage error, so the simulator and the model
 * checker rethrow it instead of reporting a bug in the protocol.
 */
export class AsyncCallbackError extends TypeError {
  override readonly name = "AsyncCallbackError";
}

/** The methods of a `Process` that a driver calls. */
export const HANDLERS: readonly string[] = [
  "recover",
  "onStart",
  "onMessage",
  "onTimer",
  "onRequest",
  "onDurable",
  "onIdle",
  "onUnreachable",
  "urgent",
];

/**
 * Returns the result of calling `owner[method]`, after checking that it is not a promise.
 * @throws AsyncCallbackError that names the method.
 */
export function synchronous<T>(result: T, owner: object, method: string): T {
  if (typeof result !== "object" || result === null) return result;
  if (!("then" in result) || typeof result.then !== "function") return result;
  // Ignore a rejection of the promise, because the error below is the one to report.
  if (result instanceof Promise) result.catch(() => {});
  throw refusal(owner, method, "is async");
}

/**
 * Throws if one of the named methods is declared `async` or as a generator. This also catches methods that a test would
 * never get to call.
 * @throws AsyncCallbackError that names the method.
 */
export function refuseAsync(owner: object, methods: readonly string[]): void {
  for (const method of methods) {
    const kind = kindOf(Reflect.get(owner, method));
    if (kind.startsWith("Async")) throw refusal(owner, method, "is async");
    if (kind === "GeneratorFunction") throw refusal(owner, method, "is a generator");
  }
}

/**
 * Rejects a process that has any `async` method, or that contains such a process in a field. Methods other than
 * handlers count too, because a handler can call one and drop its promise, which no driver would notice.
 * @throws AsyncCallbackError that names the method.
 */
export function refuseAsyncProcess(process: object): void {
  const processes = new Set([process]);
  for (const each of processes) {
    refuseAsync(each, HANDLERS);
    for (const [name, value] of Object.entries(each)) {
      if (kindOf(value).startsWith("Async")) throw refusal(each, name, "is async");
      if (isProcess(value)) processes.add(value);
    }
    const method = asyncMethodOf(Reflect.getPrototypeOf(each));
    if (method !== undefined) throw refusal(each, method, "is async");
  }
}

/** Whether a value has the two handlers that every process needs. */
export function isProcess(value: unknown): value is object {
  if (typeof value !== "object" || value === null) return false;
  return ["onStart", "onMessage"].every((name) => typeof Reflect.get(value, name) === "function");
}

/**
 * Returns an object that behaves like `owner`, except that the named methods throw if they return a promise.
 * @throws AsyncCallbackError if one of them is declared `async`.
 */
export function withSynchronous<T extends object>(owner: T, methods: readonly string[]): T {
  refuseAsync(owner, methods);
  const guarded: T = Object.create(owner);
  for (const method of methods) {
    const original: unknown = Reflect.get(owner, method);
    if (typeof original !== "function") continue;
    const value = (...args: readonly unknown[]): unknown =>
      synchronous<unknown>(Reflect.apply(original, owner, args), owner, method);
    Object.defineProperty(guarded, method, { value, enumerable: true });
  }
  return guarded;
}

/** Caches the prototypes that were found to have no `async` method, because simulations start processes very often. */
const cleared = new WeakSet<object>();

function asyncMethodOf(prototype: object | null): string | undefined {
  if (prototype === null || cleared.has(prototype)) return undefined;
  // Read the descriptors instead of the values, so that no getter runs.
  for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(prototype))) {
    if (kindOf(value).startsWith("Async")) return name;
  }
  const inherited = asyncMethodOf(Reflect.getPrototypeOf(prototype));
  if (inherited === undefined) cleared.add(prototype);
  return inherited;
}

/** Returns how a function was declared, such as `AsyncFunction`, or "" for an ordinary function or any other value. */
function kindOf(value: unknown): string {
  return typeof value === "function" ? String(Reflect.get(value, Symbol.toStringTag) ?? "") : "";
}

function refusal(owner: object, method: string, problem: string): AsyncCallbackError {
  const className = "constructor" in owner ? owner.constructor.name : "Object";
  const name = className === "Object" ? method : `${className}.${method}`;
  const advice = isProcess(owner)
    ? "the handlers of a process must finish before they return. Pass the work to your application with ctx.output(), and its result back with request(). To test async code, use simulate() of quorate/testing"
    : "it must finish before it returns, because nothing waits for its result. Remove `async`, and return no promise";
  return new AsyncCallbackError(`${name} ${problem}, but ${advice}`);
}
