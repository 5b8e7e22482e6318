/** Sends what a host prints to the timeline. Printing it would repeat every line for hundreds of seeds. */

import fs from "node:fs";
import { format, stripVTControlCharacters } from "node:util";

import { type AppProcess, outside } from "./app-process.ts";
import { mainGlobal, type Patches } from "./patches.ts";

type Chunk = string | Uint8Array;

export function patchOutput(patches: Patches): void {
  for (const name of ["log", "info", "debug", "warn", "error"])
    patches.divert(console, name, (host, args) => print(host, () => format(...args)));
  for (const stream of [mainGlobal.process.stdout, mainGlobal.process.stderr]) {
    patches.divert(stream, "write", (host, args) => {
      print(host, () => Buffer.from(args[0] as Chunk).toString());
      callBack(args);
      return true;
    });
  }
  // Loggers such as pino bypass the streams, and write to the file descriptors.
  for (const name of ["write", "writeSync", "writeFileSync", "appendFileSync", "fsync", "fsyncSync"]) {
    patches.divert(fs, name, (host, args, original) => {
      const [fd, chunk, offset, length] = args;
      if (fd !== 1 && fd !== 2) return original();
      if (name.startsWith("fsync")) return callBack(args);
      let bytes = Buffer.from(chunk as Chunk);
      if (typeof chunk !== "string" && typeof offset === "number")
        bytes = bytes.subarray(offset, typeof length === "number" ? offset + length : undefined);
      print(host, () => bytes.toString());
      callBack(args, bytes.length, chunk);
      return bytes.length;
    });
  }
}

function print({ world, name, isAlive }: AppProcess, text: () => string): void {
  if (world.isTraced && isAlive) world.note(name, stripVTControlCharacters(outside(text)).trimEnd());
}

/**
 * Reports success to a write's callback, if it has one. No virtual time may pass first: a logger in a module serves all
 * hosts and all runs, and would wait for ever if this host crashed in between.
 */
function callBack(args: readonly unknown[], ...results: unknown[]): void {
  const callback = args.at(-1);
  if (typeof callback === "function") mainGlobal.process.nextTick(callback, null, ...results);
}
