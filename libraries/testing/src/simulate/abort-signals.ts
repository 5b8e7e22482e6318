/**
 * Keeps Node's abort signals from holding finished runs in memory.
 *
 * Node keeps a global reference to each signal from `AbortSignal.any` or `AbortSignal.timeout` that has a listener,
 * because the signal may still abort. A simulated host never cleans up: its code just stops at a crash or at the end of
 * the run. A single listener that is left behind, such as that of an open watch, would then retain the whole run.
 */

import { getEventListeners } from "node:events";
import timers from "node:timers";

import { mainGlobal, type Patches } from "./patches.ts";
import type { World } from "./world.ts";

/** We keep the real function, because a test runner may replace the module's property with a fake later. */
const { setTimeout: realSetTimeout } = timers;
/** The signals that `AbortSignal.any` has returned in each run. */
const combined = new WeakMap<World, AbortSignal[]>();

export function patchAbortSignals(patches: Patches): void {
  patches.divert(mainGlobal.AbortSignal, "any", ({ world }, _, original) => {
    const signal = original() as AbortSignal;
    combined.getOrInsert(world, []).push(signal);
    return signal;
  });
  // For `AbortSignal.timeout`, removing the listeners is not enough. Node keeps the signal's timer until the signal is
  // garbage collected. The timer references the run and the run references the signal, so that never happens. We
  // therefore build the signal from a plain controller.
  patches.divert(mainGlobal.AbortSignal, "timeout", (_, [delayMs], original) => {
    // The original throws the usual error for a delay that is not an unsigned 32-bit integer.
    if (typeof delayMs !== "number" || delayMs !== delayMs >>> 0) return original();
    const controller = new mainGlobal.AbortController();
    const abort = (): void =>
      controller.abort(new mainGlobal.DOMException("The operation was aborted due to timeout", "TimeoutError"));
    realSetTimeout(abort, delayMs).unref();
    return controller.signal;
  });
}

/**
 * Removes the listeners from a finished run's signals. It does not abort them, because that would run the hosts' code.
 */
export function releaseAbortSignals(world: World): void {
  for (const signal of combined.get(world) ?? []) {
    for (const listener of getEventListeners(signal, "abort") as (() => void)[]) {
      for (const capture of [false, true]) signal.removeEventListener("abort", listener, { capture });
    }
  }
}
