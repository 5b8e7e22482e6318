/**
 * The code for servers uses these instead of global ones that test runners replace. Clients and nodes talk over real
 * sockets, so their timeouts and heartbeats need real time, also in a test with fake timers. The bundler imports them
 * into each module that uses such a global (see server-code.mjs).
 */

// Jest runs modules in a context of their own, and leaves the main one as it is.
const main = process.getBuiltinModule("node:vm").runInThisContext("globalThis");
const { now } = main.Date;
const nodePerformance = process.getBuiltinModule("node:perf_hooks").performance;
const realUptime = nodePerformance.now.bind(nodePerformance);
// While `simulate` runs, this property holds a function that returns the virtual time to code on a simulated host.
// Timers need no such help, because the simulator takes over the real ones.
const SIMULATED_NOW = Symbol.for("quorate.simulatedNow");

export const { setTimeout, setInterval, setImmediate, clearTimeout, clearInterval, clearImmediate } =
  process.getBuiltinModule("node:timers");
export const { queueMicrotask } = main;
/** Both Sinon and the simulator replace `now` on Node's own object. We follow that only while `simulate` runs. */
export const performance = {
  now: () => (main[SIMULATED_NOW] === undefined ? realUptime() : nodePerformance.now()),
  get timeOrigin() {
    return nodePerformance.timeOrigin;
  },
};
/** Replaces `Date.now`. */
export const dateNow = () => main[SIMULATED_NOW]?.() ?? now();
