/**
 * Enforces that the handlers of a user's process are synchronous (K1). Code after an `await` would run outside of any step,
 * where its messages could overtake the records that they depend on. The check wraps the process, so that the node's own
 * processes pay nothing for it.
 */

import type { Process, Vocabulary } from "@quorate/kernel";

const HANDLERS = [
  "recover",
  "onStart",
  "onMessage",
  "onTimer",
  "onRequest",
  "onDurable",
  "onIdle",
  "onUnreachable",
  "urgent",
] as const;

/**
 * Returns a process that passes each call on, and throws if the handler returns a promise.
 *
 * @throws TypeError if `process` is not a process, or has a handler that is declared `async`.
 */
export function synchronous<V extends Vocabulary>(process: Process<V>): Process<V> {
  if (
    Object(process) !== process ||
    typeof process.onStart !== "function" ||
    typeof process.onMessage !== "function"
  ) {
    throw new TypeError(
      "`process` must be an object with the methods onStart and onMessage: `new MyProcess()`, not its class",
    );
  }
  const guarded = HANDLERS.flatMap((name) => {
    const handler: unknown = Reflect.get(process, name);
    if (typeof handler !== "function") return [];
    if (Object.prototype.toString.call(handler).includes("Async")) throw refusal(process, name);
    const call = (...args: readonly unknown[]): unknown => {
      const result: unknown = Reflect.apply(handler, process, args);
      if (typeof result !== "object" || result === null || !("then" in result)) return result;
      // Ignore a rejection of the promise, because the error below is the one to report.
      Promise.resolve(result).catch(() => {});
      throw refusal(process, name);
    };
    return [[name, call] as const];
  });
  // The cast is safe because the object has the same handlers as `process`.
  return Object.fromEntries(guarded) as unknown as Process<V>;
}

function refusal(process: object, handler: string): TypeError {
  const owner = "constructor" in process ? process.constructor.name : "Object";
  return new TypeError(
    `${owner === "Object" ? "" : `${owner}.`}${handler} is async, but the handlers of a process must finish before they return. Pass the work to your application with ctx.output(), and its result back with request()`,
  );
}
