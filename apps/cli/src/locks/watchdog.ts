/**
 * Ends a command if this process is killed. Its lock expires then, so the command would run beside that of the next
 * holder. The watchdog is a shell that reads from a pipe, which the operating system closes when this process ends.
 */

import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";

import { Descendants } from "./descendants.ts";

export interface Watchdog {
  /** Passes the identity of the command's process. */
  readonly watch: (identity: string) => void;
  readonly stop: () => void;
}

/** An empty line ends the watchdog. At the end of the pipe without one it runs {@link endJob}. */
const SCRIPT = `
trap '' TERM
root=
while read -r line; do
  [ -n "$line" ] || exit
  root=$line
done
exec "$@" "$root"`;

/**
 * Has no effect on systems without `/bin/sh`.
 * @param killMs - Time from SIGTERM to SIGKILL.
 */
export function startWatchdog(mark: string, killMs: number): Watchdog {
  const quorate = fileURLToPath(new URL("../../bin/quorate.mjs", import.meta.url));
  const end = [process.execPath, quorate, "lock", "end-job", mark, String(killMs)];
  // In a group of its own, so that signals to the group of this process do not reach it.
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

export async function endJob(mark: string, killMs: number, root: string): Promise<void> {
  const processes = new Descendants(mark, root);
  processes.signal("SIGTERM");
  processes.killAfter(killMs);
  await processes.ended();
}
