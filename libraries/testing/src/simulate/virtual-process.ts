/** Gives each simulated host the parts of Node's `process` that the guide lists under "What a host owns". */

import fs from "node:fs";
import os from "node:os";
import util from "node:util";

import { escape } from "./escapes.ts";
import { mainGlobal, type Patches } from "./patches.ts";

/**
 * The events that a simulated process never gets. Their listeners would pile up on the real one, and disable Ctrl-C.
 */
const LIFE_EVENTS = /^(SIG|exit$|beforeExit$|uncaughtException|unhandledRejection$)/;

export function patchProcess(patches: Patches): void {
  patches.divert(os, "hostname", ({ name }) => name);
  for (const each of new Set([process, mainGlobal.process])) {
    patches.divertValue(each, "pid", ({ pid }) => pid);
    patches.divertObject(each, "env", ({ env }) => env);
    for (const name of ["on", "addListener", "prependListener"])
      patches.divert(each, name, (host, [event], original) => {
        if (event === "uncaughtException" || event === "unhandledRejection")
          host.world.note(host.name, `its handler for ${event} is ignored, so that no error goes unnoticed`);
        return LIFE_EVENTS.test(String(event)) ? each : original();
      });
  }
  patches.divert(process, "exit", (host, [code]) => {
    if (host.supervisor === undefined) throw escape(host, "the real process", "process.exit");
    host.supervisor.exit(code);
  });
  patches.divert(process, "loadEnvFile", ({ env }, [file = ".env"], original) => {
    if (env === undefined) return void original();
    // As in Node, a variable that is already set wins over the file.
    Object.assign(env, { ...util.parseEnv(fs.readFileSync(file as fs.PathLike, "utf8")), ...env });
  });
}
