/**
 * Terminates the command if this process is killed. Otherwise the lock would expire, and the command would keep running
 * alongside the next holder's command.
 *
 * The watchdog is a shell that reads from a pipe, which the operating system closes when this process dies.
 */

import { builtFile } from "@quorate/net/built-file";
import { spawn } from "node:child_process";

import { Descendants } from "./descendants.ts";

export interface Watchdog {
  /** Tells the watchdog the identity (process id and start time) of the command's process. */
  readonly watch: (identity: string) => void;
  readonly stop: () => void;
}

/**
 * The watchdog's shell script. It exits when it reads an empty line. If the pipe closes before that, it runs {@link
 * endJob}.
 */
const SCRIPT = `
trap '' TERM
root=
while read -r line; do
  [ -n "$line" ] || exit
  root=$line
done
exec "$@" "$root"`;

/**
 * Starts the watchdog. It does nothing on systems without `/bin/sh`.
 * @param killMs - Time from SIGTERM to SIGKILL.
 */
export function startWatchdog(tag: string, killMs: number): Watchdog {
  const end = [process.execPath, builtFile("quorate.js"), "lock", "end-job", tag, String(killMs)];
  // Detach the watchdog into its own process group, so that signals to our group do not kill it.
  const shell = spawn("/bin/sh", ["-c", SCRIPT, "quorate-watchdog", ...end], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  shell.on("error", () => {});
  shell.stdin.on("error", () => {});
  return {
    watch: (identity) => void (identity === "" || shell.stdin.write(`${identity}\n`)),
    stop: () => void shell.stdin.end("\n"),
  };
}

export async function endJob(tag: string, killMs: number, root: string): Promise<void> {
  const processes = new Descendants(tag, root);
  processes.signal("SIGTERM");
  processes.killAfter(killMs);
  await processes.ended();
}
