/**
 * Prepares the runtime for simulated hosts, and restores it afterwards. Every change applies only to code on a host,
 * so the test runner and other tests keep their real timers, even while a simulation runs.
 */

import { createHook } from "node:async_hooks";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";

import { KEPT_STORAGE } from "@quorate/calls";

import { patchAbortSignals } from "./abort-signals.ts";
import { currentProcess, outside, running, stopTracking } from "./app-process.ts";
import { checkResource, patchEscapes } from "./escapes.ts";
import { patchFetch } from "./fetch.ts";
import { patchOutput } from "./output.ts";
import { mainGlobal, Patches } from "./patches.ts";
import { adoptCryptoJob, adoptZlib, awaitAddon, isOfAddon, patchThreadPool } from "./thread-pool.ts";
import { patchClocks, patchRandomness } from "./virtual-clock.ts";
import { adoptImmediate, adoptTimeout, patchTimers } from "./virtual-timers.ts";

const patches = new Patches();
/** The number of simulations in progress. Concurrent tests share the patches, and the last one removes them. */
let users = 0;

export async function inSandbox<Result>(task: () => Promise<Result>): Promise<Result> {
  if ("bun" in process.versions || "deno" in process.versions)
    throw new Error("simulate needs Node's async hooks, which Bun and Deno lack; run this test with Node");
  try {
    if (users++ === 0) install();
    return await task();
  } finally {
    if (--users === 0) {
      patches.restore();
      syncBuiltinESMExports();
      stopTracking();
    }
  }
}

function install(): void {
  // A client's listeners and scheduled jobs leave their caller's async context, but must stay on their host.
  patches.set(globalThis, KEPT_STORAGE, running);
  patchTimers(patches);
  patchAbortSignals(patches);
  patchClocks(patches);
  patchRandomness(patches);
  patchThreadPool(patches);
  patchOutput(patches);
  patchEscapes(patches);
  patchFetch(patches);
  patches.divert(os, "hostname", ({ name }) => name);
  for (const each of new Set([process, mainGlobal.process])) patches.divertValue(each, "pid", ({ pid }) => pid);
  catchStrayErrors();
  // This lets named imports, as in `import { readFile } from "node:fs"`, see the patches.
  syncBuiltinESMExports();
  const hook = createHook({
    init(asyncId, type, _trigger, resource) {
      const process = type === "PROMISE" ? undefined : currentProcess();
      if (process === undefined) return;
      if (type === "Timeout") adoptTimeout(process, resource);
      else if (type === "Immediate") adoptImmediate(process, resource);
      else if (type === "ZLIB") adoptZlib(resource);
      else if (type.endsWith("REQUEST") && !type.startsWith("HTTP")) adoptCryptoJob(process, resource);
      else if (isOfAddon(type, resource)) awaitAddon(process, asyncId, type);
      else checkResource(process, type, resource);
    },
  }).enable();
  patches.onRestore(() => hook.disable());
}

/**
 * Turns a host's unhandled rejection or uncaught exception into a failure of its run, which then has a seed and a
 * timeline. The test runner must not see the error, because it would fail the test at once without them.
 */
function catchStrayErrors(): void {
  patches.divert(mainGlobal.process, "emit", (process, [event, error], original) => {
    if (event !== "unhandledRejection" && event !== "uncaughtException") return outside(original);
    process.fail(error);
    return true;
  });
}
