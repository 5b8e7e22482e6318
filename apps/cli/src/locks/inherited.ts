/**
 * Works out which open files and ignored signals a command would inherit if it were run directly, without the lock. We
 * have to infer both, because Node erases the evidence at startup: it resets ignored signals, and gives inherited
 * descriptors the same flags as its own.
 */

import fs from "node:fs";
import path from "node:path";
import { isatty } from "node:tty";

import { TAG_DESCRIPTOR, orEmpty } from "./process-table.ts";

export interface Inherited {
  /** Open files and pipes beyond the standard streams, as after `3>log`. Known only on Linux. */
  readonly descriptors: readonly number[];
  /** Whether this process appears to run under `nohup`. We assume so if none of its standard streams is a terminal. */
  readonly ignoresHangup: boolean;
}

const STANDARD = [0, 1, 2];

/** Infers what this process inherited from its parent. Call it before the process opens any files. */
export function findInherited(): Inherited {
  const targets = Array.from({ length: TAG_DESCRIPTOR }, (_, descriptor) =>
    orEmpty(() => fs.readlinkSync(`/proc/self/fd/${descriptor}`)),
  );
  const descriptors = [...targets.keys()].slice(STANDARD.length).filter((descriptor) => {
    const target = targets[descriptor]!;
    if (target.startsWith("/") || STANDARD.includes(targets.indexOf(target))) return target !== "";
    // Skip pipes that appear twice. They are Node's internal pipes, which this process has open at both ends.
    return target.startsWith("pipe:") && targets.indexOf(target) === targets.lastIndexOf(target);
  });
  const ignoresHangup = process.platform !== "win32" && !STANDARD.some((each) => isatty(each));
  return { descriptors, ignoresHangup };
}

/**
 * Wraps a command in `nohup`, so that it ignores SIGHUP. A command that cannot be started is left unwrapped, because
 * `nohup` would hide the error.
 */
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
