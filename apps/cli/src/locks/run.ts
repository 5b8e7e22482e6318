/** `quorate lock run` and `quorate elect`: a command that runs only while this process holds a lock. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import os from "node:os";
import { setTimeout as pause } from "node:timers/promises";

import type { Chubby, HeldLock } from "@quorate/chubby/client";

import type { ClusterFlags } from "../cluster/endpoints.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { lockPath, untilSignal, withFile, withFileForLong } from "./cell.ts";
import { startWatchdog } from "./watchdog.ts";

interface HoldFlags extends ClusterFlags {
  /** In seconds. */
  readonly delay: number;
}

export interface RunFlags extends HoldFlags {
  readonly try?: boolean;
  readonly shared?: boolean;
}

export interface ElectFlags extends HoldFlags {
  readonly value?: string;
}

/** A command that ignores the loss of its lock for this time is killed, before the lock-delay is over. */
const KILL_MS = 5000;
const POLL_MS = 20;

/** Runs a command under a lock. Its exit status is that of the command, or 1 if the lock is lost. */
export async function run(
  name: string,
  command: readonly string[],
  flags: RunFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  const mode = flags.shared === true ? "shared" : "exclusive";
  const open = { create: "may", lockDelayMs: 1000 * flags.delay } as const;
  const work = async (cell: Chubby, path: string): Promise<ExitStatus> => {
    if (flags.try !== true) {
      const lock = await orSignal(cell, () => cell.lock(path, { ...open, mode }));
      return hold(lock, command, terminal);
    }
    const lock = await (await cell.open(path, open)).tryAcquire(mode);
    if (lock !== undefined) return hold(lock, command, terminal);
    terminal.complain(`quorate: another process holds ${path}`);
    return EXIT.failed;
  };
  return withFileForLong(lockPath(name), flags, work);
}

/** Runs a command each time that this process becomes the leader, until the command ends by itself. */
export async function elect(
  name: string,
  command: readonly string[],
  flags: ElectFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  if (command.length === 0) {
    return withFile(lockPath(name), flags, async (cell, path) => {
      const leader = await cell.read(path);
      const isHeld = leader !== undefined && (await cell.lockStatus(path)).holders.length > 0;
      if (isHeld) terminal.write(`${Buffer.from(leader.contents).toString("utf8")}\n`);
      else terminal.complain(`quorate: ${path} has no leader`);
      return isHeld ? EXIT.fine : EXIT.failed;
    });
  }
  const value = flags.value ?? `${os.hostname()} ${process.pid}`;
  return withFileForLong(lockPath(name), flags, async (cell, path) => {
    for (;;) {
      const lock = await orSignal(cell, async () => {
        const held = await cell.lock(path, { lockDelayMs: 1000 * flags.delay });
        return (await cell.writeAsHolder(held, path, value)) ? held : "lost";
      });
      if (lock === "lost") continue;
      const status = await hold(lock, command, terminal);
      if (lock.isHeld) return status;
    }
  });
}

/** Waits for a lock. A signal ends the command. */
async function orSignal<T>(cell: Chubby, acquire: () => Promise<T>): Promise<T> {
  const lock = await untilSignal(cell, acquire);
  if (lock === undefined) throw new CliError({ code: "reported" });
  return lock;
}

/** Runs a command, and ends it when the lock is lost. */
async function hold(
  lock: HeldLock,
  [file = "", ...args]: readonly string[],
  terminal: Terminal,
): Promise<ExitStatus> {
  const env = { ...process.env, QUORATE_SEQUENCER: lock.sequencer };
  // Without a terminal the command leads a group of processes, so that signals also reach what a script has started.
  const isGroup = !process.stdin.isTTY && process.platform !== "win32";
  const child = spawn(file, args, { stdio: "inherit", env, detached: isGroup });
  const { pid } = child;
  const stopWatchdog = pid === undefined ? undefined : startWatchdog(isGroup ? -pid : pid, KILL_MS);
  const signal = (name: "SIGINT" | "SIGTERM" | "SIGKILL"): void => {
    if (!isGroup || pid === undefined) child.kill(name);
    else signalGroup(pid, name);
  };
  /** The group, once it has received a signal. */
  let stopped: number | undefined;
  const stop = (name: "SIGINT" | "SIGTERM"): void => {
    if (isGroup) stopped = pid;
    signal(name);
  };
  let kill: NodeJS.Timeout | undefined;
  const onLoss = (): void => {
    terminal.complain(`quorate: the lock ${lock.sequencer} is lost`);
    stop("SIGTERM");
    kill = setTimeout(() => signal("SIGKILL"), KILL_MS);
  };
  // A terminal sends SIGINT to the command as well, unless it is in a group of its own.
  const onInterrupt = (): void => {
    if (isGroup) stop("SIGINT");
  };
  const onTerminate = (): void => stop("SIGTERM");
  lock.signal.addEventListener("abort", onLoss, { once: true });
  process.on("SIGINT", onInterrupt);
  process.on("SIGTERM", onTerminate);
  // When a terminal is closed, a command in a group of its own gets no signal, and would go on without the lock.
  process.on("SIGHUP", onTerminate);
  try {
    // The status of the command is passed on, whatever it is.
    const [status] = (await once(child, "close")) as [ExitStatus | null];
    const result = lock.isHeld ? (status ?? EXIT.failed) : EXIT.failed;
    // A shell ends at a signal, without waiting for the processes that it has started.
    if (stopped !== undefined) await endGroup(stopped);
    return result;
  } finally {
    clearTimeout(kill);
    stopWatchdog?.();
    lock.signal.removeEventListener("abort", onLoss);
    process.off("SIGINT", onInterrupt);
    process.off("SIGTERM", onTerminate);
    process.off("SIGHUP", onTerminate);
  }
}

/** Waits until a group has no processes, and kills those that are left after {@link KILL_MS}. */
async function endGroup(group: number): Promise<void> {
  const deadline = performance.now() + KILL_MS;
  while (signalGroup(group, 0)) {
    if (performance.now() > deadline) return void signalGroup(group, "SIGKILL");
    await pause(POLL_MS);
  }
}

/** Returns false if the group has no process that can receive the signal. */
function signalGroup(group: number, name: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(-group, name);
  } catch {
    return false;
  }
}
