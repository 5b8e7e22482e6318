/**
 * Lets hosts use the calls that compute on Node's thread pool, such as `crypto.subtle`, which JWT libraries need. They
 * finish at a moment that the seed does not decide. So virtual time stands still until they have, and their results
 * arrive in the order of the calls.
 *
 * As with timers, we take over the objects that Node creates for the work. That also reaches a function that was saved
 * before the simulation, as in `const scrypt = promisify(crypto.scrypt)`.
 */

import { AsyncResource, createHook } from "node:async_hooks";
import crypto from "node:crypto";
import { clearImmediate, clearTimeout, setImmediate, setTimeout } from "node:timers";

import { type AppProcess, outside, running } from "./app-process.ts";
import { escape, functionsOf } from "./escapes.ts";
import { mainGlobal, type Patches } from "./patches.ts";

type Callback = (...args: unknown[]) => unknown;

/** The native side of a `zlib` stream. One of the arguments of `init` is the function to call after each `write`. */
interface ZlibHandle {
  init: Callback;
  write: Callback;
  readonly writeSync: Callback;
}

/** How long virtual time waits for a file or a native addon, in real milliseconds. */
const CALLBACK_MS = 30_000;

/** Takes over the functions that return a promise for work on other threads. */
export function patchThreadPool(patches: Patches): void {
  const subtle = Object.getPrototypeOf(crypto.subtle) as object;
  // The types of Node do not declare this global.
  const webAssembly = Reflect.get(globalThis, "WebAssembly") as object;
  const functions = [
    ...functionsOf(subtle).map((name) => [subtle, name] as const),
    ...["compile", "instantiate"].map((name) => [webAssembly, name] as const),
  ];
  for (const [owner, name] of functions) {
    patches.divert(owner, name, (process, _, original) => {
      const result = outside(original) as Promise<unknown>;
      process.world.waitFor(result);
      return new Promise((resolve) => void process.after(0, () => resolve(result)));
    });
  }
}

/** Takes over a job of `node:crypto` that Node is constructing. Only an asynchronous job is then given a callback. */
export function adoptCryptoJob(process: AppProcess, job: object): void {
  const set = (callback: Callback): void => {
    let results: unknown[] = [];
    const finished = new Promise<void>((resolve) => {
      const value = (...args: unknown[]): void => {
        results = args;
        resolve();
      };
      Object.defineProperty(job, "ondone", { value });
    });
    process.world.waitFor(finished);
    process.after(
      0,
      AsyncResource.bind(() => void callback.apply(job, results)),
    );
  };
  Object.defineProperty(job, "ondone", { set, configurable: true });
}

/**
 * Whether a native addon has created this resource. Node's other types are in capitals, and scripts use
 * `AsyncResource`.
 */
export function isOfAddon(type: string, resource: object): boolean {
  return /[a-z]/.test(type) && !(resource instanceof AsyncResource);
}

/**
 * Stops virtual time until a file has been read, or until an addon such as bcrypt has done its work. We cannot reach
 * the callback, so unlike the results of `node:crypto`, this one is not held back for a step of its host.
 */
export function awaitCallback(process: AppProcess, asyncId: number, type: string): void {
  const finished = new Promise<void>((resolve) => {
    let lastChance: NodeJS.Immediate | undefined;
    const end = (id: number): void => {
      if (id !== asyncId) return;
      hook.disable();
      clearTimeout(timer);
      clearImmediate(lastChance);
      resolve();
    };
    const giveUp = (): void => {
      escape(process, "another thread", `${type} has not ended within ${CALLBACK_MS} ms`);
      end(asyncId);
    };
    // Newer versions of Node call an addon's callback without the async context in which its work began.
    const before = (id: number): void => (id === asyncId ? running.enterWith(process) : undefined);
    const hook = createHook({ before, after: end, destroy: end }).enable();
    // Loading a large application can block the thread for the whole time. Node then runs timers before it collects the
    // work that has finished meanwhile, so we give up only at the end of that turn of the event loop.
    const timer = outside(() => setTimeout(() => void (lastChance = setImmediate(giveUp)), CALLBACK_MS));
  });
  process.world.waitFor(finished);
}

/** Makes a `zlib` stream that Node is constructing work on the main thread. */
export function adoptZlib(resource: object): void {
  const handle = resource as ZlibHandle;
  const { init } = handle;
  handle.init = (...initArgs) => {
    const onWritten = initArgs.find((each) => typeof each === "function") as Callback;
    handle.write = (...args) => {
      handle.writeSync(...args);
      mainGlobal.process.nextTick(() => onWritten.call(handle));
    };
    return init.apply(handle, initArgs);
  };
}
