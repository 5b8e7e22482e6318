/**
 * Ends a command if this process is killed. Its lock expires then, so the command would run beside that of the next
 * holder. The watchdog is a shell that reads from a pipe, which the operating system closes when this process ends.
 */

import { spawn } from "node:child_process";

/** A line releases the command; the end of the pipe without one ends it. */
const SCRIPT = `
read -r line && exit
kill -s TERM -- "$1" || exit
left=$2
while [ $((left -= 1)) -ge 0 ]; do
  sleep 1
  kill -s 0 -- "$1" || exit
done
kill -s KILL -- "$1"`;

/**
 * Starts a watchdog. Has no effect on systems without `/bin/sh`.
 *
 * @param target - The id of a process, or the negative id of a group of processes.
 * @param killMs - Time from SIGTERM to SIGKILL.
 * @returns A function that stops the watchdog.
 */
export function startWatchdog(target: number, killMs: number): () => void {
  const seconds = String(Math.ceil(killMs / 1000));
  // In a group of its own, so that signals to the group of this process do not reach it.
  const shell = spawn("/bin/sh", ["-c", SCRIPT, "quorate-watchdog", String(target), seconds], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  shell.on("error", () => {});
  shell.stdin.on("error", () => {});
  return () => shell.stdin.end("\n");
}
