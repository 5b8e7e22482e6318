/** The client for the simulator, which runs the production code on a simulated network. */

import { checkTimeout } from "@quorate/calls";
import type { Dial } from "@quorate/grpc/client";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";

import { TIMEOUT_MS } from "../connect.ts";
import { Quorate } from "../quorate.ts";
import { Etcd } from "./etcd.ts";

/**
 * The default logger in a simulation. It drops warnings about outages, which are normal there. A refusal by the cluster
 * fails the run, and so does the error of a job or a listener, such as a failed assertion.
 */
const SIMULATION_LOG: Log = {
  ...consoleLog,
  warn(facts: string | { readonly code?: string }, text: string = "") {
    if (typeof facts === "object" && facts.code === "refused") SIMULATION_LOG.error(text);
  },
  error(facts: string | { readonly err?: unknown }) {
    // The simulator turns an unhandled rejection into a failure of the run.
    void Promise.reject(typeof facts === "string" ? new Error(facts) : facts.err);
  },
};

/**
 * Creates the same client as `connect` does for etcd's API, but on connections that `dial` opens. The simulator
 * uses it to run the production client on a simulated network.
 */
export function connectThrough(
  dial: Dial,
  endpoints: readonly string[],
  timeoutMs: number = TIMEOUT_MS,
  logger: Log = SIMULATION_LOG,
): Quorate {
  checkTimeout(timeoutMs);
  checkLogger(logger);
  const anonymous = { tls: undefined, user: undefined, password: undefined };
  return new Quorate(new Etcd({ ...anonymous, endpoints, timeoutMs, dial }), timeoutMs, logger);
}
