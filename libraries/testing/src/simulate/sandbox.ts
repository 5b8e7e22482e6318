/**
 * Prepares the runtime for simulated hosts, and restores it afterwards. Every change applies only to code on a host,
 * so the test runner and other tests keep their real timers, even while a simulation runs.
 */

import { createHook } from "node:async_hooks";
import { syncBuiltinESMExports } from "node:module";

import { KEPT_STORAGE } from "@quorate/calls";

import { patchAbortSignals } from "./abort-signals.ts";
import { currentProcess, outside, running, stopTracking } from "./app-process.ts";
import { checkResource, patchEscapes } from "./escapes.ts";
import { patchFetch } from "./fetch.ts";
import { patchModules } from "./modules.ts";
import { patchOutput } from "./output.ts";
import { mainGlobal, Patches } from "./patches.ts";
import { originOf } from "./rejections.ts";
import { patchSockets } from "./sockets.ts";
import { adoptCryptoJob, adoptZlib, awaitCallback, isOfAddon, patchThreadPool } from "./thread-pool.ts";
import { patchClocks, patchRandomness } from "./virtual-clock.ts";
import { patchProcess } from "./virtual-process.ts";
import { adoptImmediate, adoptTimeout, patchTimers } from "./virtual-timers.ts";

/** The types of Node's async resources for operations on files. */
const FILE_REQUEST = /^(FSREQ|FILEHANDLECLOSEREQ)/;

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
  patchSockets(patches);
  patchModules(patches);
  patchProcess(patches);
  catchStrayErrors();
  // This lets named imports, as in `import { readFile } from "node:fs"`, see the patches.
  syncBuiltinESMExports();
  const hook = createHook({
    init(asyncId, type, _trigger, resource) {
      const process = type === "PROMISE" || type === "TickObject" ? undefined : currentProcess();
      if (process === undefined) return;
      if (type === "Timeout") adoptTimeout(process, resource);
      else if (type === "Immediate") adoptImmediate(process, resource);
      else if (type === "ZLIB") adoptZlib(resource);
      else if (type.endsWith("REQUEST") && !type.startsWith("HTTP")) adoptCryptoJob(process, resource);
      else if (FILE_REQUEST.test(type) || isOfAddon(type, resource)) awaitCallback(process, asyncId, type);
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
  patches.divert(mainGlobal.process, "emit", (process, [event, error, promise], original) => {
    if (event !== "unhandledRejection" && event !== "uncaughtException") return outside(original);
    process.fail(error, event === "unhandledRejection" ? { origin: originOf(promise) } : undefined);
    // The error has interrupted Node's queue of callbacks. The rest of it must run before the next step or the run's
    // end.
    process.world.waitFor(outside(() => new Promise((resolve) => setImmediate(resolve))));
    return true;
  });
}
