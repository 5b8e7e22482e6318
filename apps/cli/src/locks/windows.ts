/** Starts and stops commands on Windows, which has neither executable scripts nor signals. */

import { type ChildProcess, spawn, type SpawnOptions, spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";

const EXTENSIONS = ".COM;.EXE;.BAT;.CMD";

/**
 * Like `spawn`, but also starts batch files. Many programs are batch files on Windows, among them `npm` and every
 * command that npm installs, and only `cmd.exe` can run those.
 * @throws Error if an argument cannot be passed to a batch file.
 */
export function spawnOnWindows(name: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  const file = findProgram(name);
  if (file === undefined || !/\.(bat|cmd)$/i.test(file)) return spawn(file ?? name, args, options);
  const line = [file, ...args].map((each) => quoteForBatch(each)).join(" ");
  // `/d` skips the user's AutoRun commands, `/v:off` keeps `!` literal, and `/s` removes the outer pair of quotes.
  const flags = ["/d", "/e:on", "/v:off", "/s", "/c", `"${line}"`];
  return spawn(systemProgram("cmd.exe"), flags, { ...options, windowsVerbatimArguments: true });
}

/**
 * Quotes an argument so that `cmd.exe` passes it on unchanged, and runs no part of it as a command.
 * @throws Error for a line break, at which `cmd.exe` would cut off the command.
 */
export function quoteForBatch(argument: string): string {
  if (/[\r\n]/.test(argument)) throw new Error("a batch file's arguments cannot have line breaks");
  // Leave plain words alone, because a script that compares `%1` with a word would see the quotes.
  if (/^[\w.:/\\@+-]+$/.test(argument)) return argument;
  const escaped = argument
    // The program's own parser takes a backslash before a quote for an escape, unless it is doubled.
    .replaceAll(/(\\+)(?="|$)/g, "$1$1")
    .replaceAll('"', '""')
    // Quotes do not stop the expansion of `%NAME%`. An empty substring of `%cd%` after each percent sign does.
    .replaceAll("%", "%%cd:~,%");
  return `"${escaped}"`;
}

/** Kills a process and its descendants. Killing only the process would leave a batch file's programs running. */
export function killTree(child: ChildProcess): void {
  // Windows soon reuses the id of a process that has exited.
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  const flags = ["/pid", String(child.pid), "/t", "/f"];
  const { status } = spawnSync(systemProgram("taskkill.exe"), flags, { stdio: "ignore" });
  if (status !== 0) child.kill();
}

/**
 * Searches for a program as `cmd.exe` does: in the working directory and on the PATH, with each extension in PATHEXT.
 */
function findProgram(name: string): string | undefined {
  const { PATH = "", PATHEXT = EXTENSIONS } = process.env;
  const directories = /[\\/]/.test(name) ? [""] : ["", ...PATH.replaceAll('"', "").split(";")];
  const runnable = PATHEXT.split(";").filter((each) => /^\.(com|exe|bat|cmd)$/i.test(each));
  // A file without an extension is never the program. Beside `npm.cmd`, for example, `npm` is a script for Git Bash.
  const extensions = path.extname(name) === "" ? runnable : ["", ...runnable];
  return directories
    .flatMap((directory) => extensions.map((end) => path.resolve(directory, name + end)))
    .find((file) => fs.existsSync(file) && fs.statSync(file).isFile());
}

function systemProgram(name: string): string {
  return path.join(process.env["SystemRoot"] ?? String.raw`C:\Windows`, "System32", name);
}
