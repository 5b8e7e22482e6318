/** Gives each simulated host its own view of Node's `process`. */

import os from "node:os";

import { escape } from "./escapes.ts";
import { mainGlobal, type Patches } from "./patches.ts";

/** The events that a simulated process never gets. Their listeners would pile up on the real one, and disable Ctrl-C. */
const LIFE_EVENTS = /^(SIG|exit$|beforeExit$|uncaughtException|unhandledRejection$)/;

export function patchProcess(patches: Patches): void {
  patches.divert(os, "hostname", ({ name }) => name);
  for (const each of new Set([process, mainGlobal.process])) {
    patches.divertValue(each, "pid", ({ pid }) => pid);
    patches.divertValue(each, "env", ({ env }) => env);
    for (const name of ["on", "addListener", "prependListener"])
      patches.divert(each, name, (_, [event], original) => (LIFE_EVENTS.test(String(event)) ? each : original()));
  }
  patches.divert(process, "exit", (host, [code = 0]) => {
    if (host.supervisor === undefined) throw escape(host, "the real process", "process.exit");
    const error = new Error(`the process exited with the code ${String(code)}`);
    if (Number(code) === 0) host.supervisor.onSuccess();
    else host.supervisor.onFailure(error);
    // The call must not return. Nobody reports this error, because the process is dead.
    throw error;
  });
}
