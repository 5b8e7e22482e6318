/**
 * Moves the timers of simulated hosts into virtual time.
 *
 * Libraries for fake timers, such as `@sinonjs/fake-timers`, do not fit here. They have one queue for the whole
 * program, whereas we must pause or drop the timers of a single host, and order them among the simulator's other
 * events. They also replace the global functions, which misses code that saved a reference earlier, as in `const {
 * setTimeout } = require("node:timers/promises")`.
 *
 * So we let Node create its usual timer object, and take it over in an async hook: the real timer is postponed for
 * weeks, and the simulator calls its callback. Every way to start a timer passes through that hook, including
 * `timers/promises` and `util.promisify(setTimeout)`. The price is that we use fields which Node does not document.
 * docs/internals/private-members.md lists them.
 */

import { AsyncResource } from "node:async_hooks";
import timers from "node:timers";

import type { AppProcess } from "./app-process.ts";
import { mainGlobal, type Patches } from "./patches.ts";

type Callback = (...args: unknown[]) => void;

interface NodeTimeout extends NodeJS.Timeout {
  _idleTimeout: number;
  /** The callback. `clearTimeout` removes it. */
  _onTimeout: Callback;
  readonly _timerArgs: unknown[] | undefined;
  readonly _repeat: number | null;
}

interface NodeImmediate {
  _onImmediate: Callback | null;
  readonly _argv: unknown[] | undefined;
  readonly _destroyed: boolean;
}

/** Node's own functions, saved before a test can install fake ones. */
const real = { ...timers };
/**
 * The type name of the `AsyncResource` in which a timer's callback runs. That resource restores the async context that
 * started the timer, so that the application's `AsyncLocalStorage` works.
 */
const SCOPE = "QuorateTimer";
const LONGEST_DELAY_MS = 2 ** 31 - 1;
/** The real timers of each process, which we clear when it ends so that they do not keep Node running. */
const postponed = new WeakMap<AppProcess, NodeTimeout[]>();
const clearedImmediates = new WeakSet<object>();

/** Lets simulated hosts use Node's timers, even if the test runner has replaced the global functions with fakes. */
export function patchTimers(patches: Patches): void {
  const names = ["setTimeout", "setInterval", "setImmediate", "clearTimeout", "clearInterval"] as const;
  for (const name of names) patches.divert(globalThis, name, (_, args) => Reflect.apply(real[name], undefined, args));
  patches.divert(globalThis, "clearImmediate", (_, [immediate]) => {
    if (typeof immediate === "object" && immediate !== null) clearedImmediates.add(immediate);
  });
  // Jest's fake timers also replace `nextTick`, on their own copy of `process`.
  if (process !== mainGlobal.process)
    patches.divert(process, "nextTick", (_, [task, ...args]) => mainGlobal.process.nextTick(task as Callback, ...args));
  patches.divert(globalThis, "queueMicrotask", (_, [task]) => {
    void Promise.resolve().then(task as () => void);
  });
}

/** Takes over a `Timeout` that Node is constructing. */
export function adoptTimeout(process: AppProcess, resource: object): void {
  const timeout = resource as NodeTimeout;
  const delayMs = Math.trunc(timeout._idleTimeout);
  timeout._idleTimeout = LONGEST_DELAY_MS;
  const scope = new AsyncResource(SCOPE, { requireManualDestroy: true });
  let cancel: (() => void) | undefined;
  const isCleared = (): boolean => typeof timeout._onTimeout !== "function";
  // A timer that has fired is not cleared until its process ends, because `refresh` may still start it again.
  const fire = (): void => {
    if (timeout._repeat !== null) arm();
    scope.runInAsyncScope(timeout._onTimeout, timeout, ...(timeout._timerArgs ?? []));
  };
  const arm = (): NodeTimeout => {
    cancel?.();
    cancel = process.setTimer(delayMs, fire, isCleared);
    return timeout;
  };
  timeout.refresh = arm;
  if (process.isAlive) postponedOf(process).push(timeout);
  // A timer of a dead process is cleared as soon as Node has finished constructing it.
  else void Promise.resolve().then(() => real.clearTimeout(timeout));
  arm();
}

/** Takes over an `Immediate` that Node is constructing. Node will call a placeholder instead of the callback. */
export function adoptImmediate(process: AppProcess, resource: object): void {
  const immediate = resource as NodeImmediate;
  const [callback, args = []] = [immediate._onImmediate!, immediate._argv];
  let hasPlaceholderRun = false;
  immediate._onImmediate = () => (hasPlaceholderRun = true);
  const isCleared = (): boolean => clearedImmediates.has(immediate) || (immediate._destroyed && !hasPlaceholderRun);
  const scope = new AsyncResource(SCOPE, { requireManualDestroy: true });
  const fire = (): void => scope.runInAsyncScope(callback, immediate, ...args);
  process.after(0, fire, undefined, isCleared);
}

function postponedOf(process: AppProcess): NodeTimeout[] {
  const known = postponed.get(process);
  if (known !== undefined) return known;
  const pending: NodeTimeout[] = [];
  postponed.set(process, pending);
  process.onCrash(() => {
    for (const timeout of pending.splice(0)) real.clearTimeout(timeout);
  });
  return pending;
}
