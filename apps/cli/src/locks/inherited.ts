/**
 * What a command would inherit without the lock. At its start Node stops ignoring signals, and marks inherited descriptors as it does its
 * own. So both are inferred.
 */

import fs from "node:fs";
import path from "node:path";
import { isatty } from "node:tty";

import { MARK_DESCRIPTOR, orEmpty } from "./process-table.ts";

export interface Inherited {
  /** Open files and pipes beyond the standard streams, as after `3>log`. Known only on Linux. */
  readonly descriptors: readonly number[];
  /** Whether this process may run under `nohup`, which leaves no standard stream on a terminal. */
  readonly ignoresHangup: boolean;
}

const STANDARD = [0, 1, 2];

/** Call it before this process opens files. */
export function findInherited(): Inherited {
  const targets = Array.from({ length: MARK_DESCRIPTOR }, (_, descriptor) =>
    orEmpty(() => fs.readlinkSync(`/proc/self/fd/${descriptor}`)),
  );
  const descriptors = [...targets.keys()].slice(STANDARD.length).filter((descriptor) => {
    const target = targets[descriptor]!;
    if (target.startsWith("/") || STANDARD.includes(targets.indexOf(target))) return target !== "";
    // Node has both ends of its own pipes.
    return target.startsWith("pipe:") && targets.indexOf(target) === targets.lastIndexOf(target);
  });
  const ignoresHangup = process.platform !== "win32" && !STANDARD.some((each) => isatty(each));
  return { descriptors, ignoresHangup };
}

/** The same command with SIGHUP ignored. One that cannot start stays as it is, since `nohup` would hide its error. */
export function underNohup(command: readonly string[]): readonly string[] {
  return isProgram("nohup") && isProgram(command[0] ?? "") ? ["nohup", ...command] : command;
}

function isProgram(name: string): boolean {
  const directories = name.includes("/") ? [""] : (process.env["PATH"] ?? "").split(path.delimiter);
  return directories.some((directory) => {
    const file = path.resolve(directory, name);
    try {
      fs.accessSync(file, fs.constants.X_OK);
      return fs.statSync(file).isFile();
    } catch {
      return false;
    }
  });
}
