/**
 * Locks a data directory against a second process, in the manner of Dekker's algorithm: each process first raises its
 * flag, and then looks for other flags. If two processes start together, at least one sees the other. So they never
 * both continue, although sometimes neither does.
 *
 * The flag is an empty file, which cannot be half-written. Its name holds the process's pid, start time and boot id.
 * The start time reveals whether the process has exited or its pid was reused, and any process may then remove the
 * flag.
 *
 * A process in another container has no pid here, and systems without `/proc` provide no start time. For those cases,
 * each process also listens on a socket beside its flag. The lock works on one machine only, not on a network file
 * system.
 *
 * We do not use the system's file lock, which `node:sqlite` could take, because a member of an earlier release would
 * not see it, and because a process loses that lock as soon as its own code reads the file, as in a copy of the folder.
 */

import { isError } from "@quorate/kernel";
import fs from "node:fs";
import { join } from "node:path";

import { type Files } from "./disk.ts";
import { errnoOf, StorageError } from "./errors.ts";
import { listenIn, probe } from "./lock-socket.ts";

/** Identifies a process even if its pid is reused. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Start time in ticks since boot; "0" if the system does not provide it. */
  readonly started: string;
  /** Identifies the boot of the machine; "0" if the system does not provide it. */
  readonly boot: string;
}

/** The processes of this machine; tests replace them. */
export interface Processes {
  self(): ProcessIdentity;
  alive(identity: ProcessIdentity): boolean;
}

/** The lock's Unix socket has the name of the lock file, plus this suffix. */
const SOCKET = ".socket";

/** Locks held by this process, for systems without start times. */
const held = new Set<string>();

/** Whether a file in a data directory is a lock file or a lock's socket. */
export function isLockName(name: string): boolean {
  return parseName(name.endsWith(SOCKET) ? name.slice(0, -SOCKET.length) : name) !== undefined;
}

/** The process that holds the lock of a directory; undefined if it is free. */
export async function lockHolder(
  files: Files,
  directory: string,
  processes: Processes,
): Promise<ProcessIdentity | undefined> {
  for (const name of await files.list(directory)) {
    const owner = parseName(name);
    if (owner !== undefined && (await isRunning(owner, directory, processes))) return owner;
  }
  return undefined;
}

async function isRunning(owner: ProcessIdentity, directory: string, processes: Processes): Promise<boolean> {
  const hasStartTime = owner.started !== "0";
  if (hasStartTime && processes.alive(owner)) return true;
  const socket = await probe(directory, nameOf(owner) + SOCKET);
  // Trust the lock's socket if there is one. A pid without a start time is only the fallback, because another program
  // may have that pid by now.
  return socket === "unknown" ? !hasStartTime && processes.alive(owner) : socket === "listening";
}

/** A lock that is held until it is released. */
export class DirectoryLock {
  private readonly files: Files;
  private readonly path: string;
  private readonly closeSocket: () => void;

  /** Takes the lock. @throws StorageError `locked` if a living process holds it. */
  static async take(files: Files, directory: string, processes: Processes): Promise<DirectoryLock> {
    const self = processes.self();
    const name = nameOf(self);
    const path = join(directory, name);
    // Check whether another process has a lock file with the same name as ours. That can happen if the system provides
    // no process start times, because an earlier process or one in another container may have the same pid.
    const namesake = await probe(directory, name + SOCKET);
    if (namesake === "listening") {
      throw new StorageError({ code: "locked", path: directory, pid: self.pid });
    }
    if (namesake === "abandoned") await removeStale(files, path + SOCKET);
    // Listen on the socket before creating the lock file. A process in another container would consider a lock file
    // without a socket stale.
    const closeSocket = await listenIn(directory, name + SOCKET);
    try {
      await createLockFile(files, path, self);
    } catch (error) {
      closeSocket();
      throw error;
    }
    held.add(path);
    const lock = new DirectoryLock(files, path, closeSocket);
    try {
      for (const other of await files.list(directory)) {
        const owner = parseName(other);
        if (owner === undefined || other === name) continue;
        const otherPath = join(directory, other);
        if (await isRunning(owner, directory, processes)) {
          throw new StorageError({ code: "locked", path: directory, pid: owner.pid });
        }
        await removeStale(files, otherPath + SOCKET);
        await removeStale(files, otherPath);
      }
    } catch (error) {
      await lock.release();
      throw error;
    }
    return lock;
  }

  private constructor(files: Files, path: string, closeSocket: () => void) {
    this.files = files;
    this.path = path;
    this.closeSocket = closeSocket;
  }

  /** Releases the lock. */
  async release(): Promise<void> {
    held.delete(this.path);
    try {
      await this.files.unlink(this.path);
    } finally {
      this.closeSocket();
    }
  }
}

async function createLockFile(files: Files, path: string, self: ProcessIdentity): Promise<void> {
  try {
    const file = await files.open(path, "create");
    await file.close();
  } catch (error) {
    if (!isError(error) || errnoOf(error.cause) !== "EEXIST") throw error;
    // A lock file with our name already exists. If the name includes the process's start time, it is unique, so this
    // process must already hold the lock. Otherwise the file may be left over from a dead process with the same pid.
    if (self.started !== "0" || held.has(path)) {
      throw new StorageError({ code: "locked", path, pid: self.pid });
    }
  }
}

/**
 * Removes a stale lock file or socket. The file may be gone already, because two processes that start together can both
 * try to remove it.
 */
async function removeStale(files: Files, path: string): Promise<void> {
  try {
    await files.unlink(path);
  } catch (error) {
    if (!isError(error) || errnoOf(error.cause) !== "ENOENT") throw error;
  }
}

function nameOf({ pid, started, boot }: ProcessIdentity): string {
  return `lock.${pid}.${started}.${boot}`;
}

function parseName(name: string): ProcessIdentity | undefined {
  const [, pid, started, boot] = /^lock\.(\d{1,10})\.(\d{1,20})\.([0-9a-f]{1,8})$/.exec(name) ?? [];
  if (pid === undefined || started === undefined || boot === undefined) return undefined;
  return { pid: Number(pid), started, boot };
}

/** The processes of this machine, from /proc if it exists. */
export const machineProcesses: Processes = {
  self(): ProcessIdentity {
    const { pid } = process;
    return { pid, started: statusOf(pid)?.started ?? "0", boot: bootOf() };
  },
  alive({ pid, started, boot }: ProcessIdentity): boolean {
    if (boot !== bootOf()) return false;
    if (started !== "0") {
      const status = statusOf(pid);
      return status?.started === started && status.state !== "Z" && status.state !== "X";
    }
    try {
      process.kill(pid, 0);
      return true;
    } catch (error) {
      return errnoOf(error) === "EPERM";
    }
  },
};

/**
 * Reads a process's state and start time, which are fields 3 and 22 of `/proc/PID/stat`. The command name in field 2
 * can contain any character, so parsing starts after it.
 */
function statusOf(pid: number): { state: string; started: string } | undefined {
  const text = readText(`/proc/${pid}/stat`);
  const fields = text?.slice(text.lastIndexOf(")") + 2).split(" ");
  const [state, started] = [fields?.[0], fields?.[19]];
  return state === undefined || started === undefined ? undefined : { state, started };
}

function bootOf(): string {
  return readText("/proc/sys/kernel/random/boot_id")?.slice(0, 8) ?? "0";
}

function readText(path: string): string | undefined {
  // On Windows, `/proc` would be an ordinary folder on the current drive.
  if (process.platform === "win32") return undefined;
  try {
    return fs.readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
