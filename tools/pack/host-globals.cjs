/**
 * The code for servers uses these instead of global ones that test runners replace. Clients and nodes talk over real sockets,
 * so their timeouts and heartbeats need real time, also in a test with fake timers.
 */
"use strict";

const timers = process.getBuiltinModule("node:timers");
// Jest runs modules in a context of their own, and leaves the main one as it is.
const main = process.getBuiltinModule("node:vm").runInThisContext("globalThis");

const { now } = main.Date;
// While `simulate` runs, this property holds a function that returns the virtual time to code on a simulated host.
// Timers and `performance` need no such help, because the simulator takes over the real ones.
const SIMULATED_NOW = Symbol.for("quorate.simulatedNow");

module.exports = {
  setTimeout: timers.setTimeout,
  setInterval: timers.setInterval,
  setImmediate: timers.setImmediate,
  clearTimeout: timers.clearTimeout,
  clearInterval: timers.clearInterval,
  clearImmediate: timers.clearImmediate,
  queueMicrotask: main.queueMicrotask,
  performance: process.getBuiltinModule("node:perf_hooks").performance,
  /** Replaces `Date.now`. */
  realDateNow: () => main[SIMULATED_NOW]?.() ?? now(),
  /** Replaces `Error` after `instanceof`: the errors of Node's modules belong to the main context. */
  AnyError: { [Symbol.hasInstance]: (it) => it instanceof Error || it instanceof main.Error },
};
