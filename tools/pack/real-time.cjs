/**
 * The code for servers uses these instead of the global ones, which a test runner may replace by fake timers. Clients and
 * nodes talk over real sockets, so their timeouts and heartbeats need real time.
 */
"use strict";

const timers = process.getBuiltinModule("node:timers");
// Jest runs modules in a context of their own, and leaves the main one as it is.
const main = process.getBuiltinModule("node:vm").runInThisContext("globalThis");

module.exports = {
  setTimeout: timers.setTimeout,
  setInterval: timers.setInterval,
  setImmediate: timers.setImmediate,
  clearTimeout: timers.clearTimeout,
  clearInterval: timers.clearInterval,
  clearImmediate: timers.clearImmediate,
  queueMicrotask: main.queueMicrotask,
  performance: process.getBuiltinModule("node:perf_hooks").performance,
  realDateNow: main.Date.now,
};
