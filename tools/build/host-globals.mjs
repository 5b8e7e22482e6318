/**
 * The code for servers uses these instead of global ones that test runners replace. Clients and nodes talk over real sockets,
 * so their timeouts and heartbeats need real time, also in a test with fake timers. The bundler imports them into each
 * module that uses such a global (see server-code.mjs).
 */

// Jest runs modules in a context of their own, and leaves the main one as it is.
const main = process.getBuiltinModule("node:vm").runInThisContext("globalThis");
const { now } = main.Date;
// While `simulate` runs, this property holds a function that returns the virtual time to code on a simulated host.
// Timers and `performance` need no such help, because the simulator takes over the real ones.
const SIMULATED_NOW = Symbol.for("quorate.simulatedNow");

export const { setTimeout, setInterval, setImmediate, clearTimeout, clearInterval, clearImmediate } =
  process.getBuiltinModule("node:timers");
export const { queueMicrotask } = main;
export const { performance } = process.getBuiltinModule("node:perf_hooks");
/** Replaces `Date.now`. */
export const dateNow = () => main[SIMULATED_NOW]?.() ?? now();
