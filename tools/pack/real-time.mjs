/**
 * Replaces these global names in the code for servers. A test runner with fake timers replaces the global ones, but clients
 * and nodes talk over real sockets, so their timeouts and heartbeats need real time.
 */
import { performance as clock } from "node:perf_hooks";
import timers from "node:timers";

export const {
  clearImmediate,
  clearInterval,
  clearTimeout,
  setImmediate,
  setInterval,
  setTimeout,
} = timers;
export const performance = clock;

// Jest runs modules in a context of their own, and leaves the main one as it is.
const main = process.getBuiltinModule("node:vm").runInThisContext("globalThis");
export const { queueMicrotask } = main;
const { now } = main.Date;
export { now as "Date.now" };
