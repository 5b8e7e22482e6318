/**
 * Finds all processes that a command has started, directly or indirectly.
 *
 * The process group is not enough, because `timeout` and `setsid` leave it. Following parent ids is not enough either,
 * because that chain breaks when a parent exits. So we give the command a tag that its descendants inherit: an
 * environment variable, plus an open file for processes that clear their environment.
 */

import type { ChildProcess, SpawnOptions } from "node:child_process";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { pause } from "@quorate/calls";

import { TAG_DESCRIPTOR, type ProcessRow, processTable } from "./process-table.ts";
import { killTree } from "./windows.ts";

const MIN_POLL_MS = 10;
const MAX_POLL_MS = 320;

/**
 * Returns a unique name for the environment variable that tags a job's processes. Each job has its own name, so a
 * nested job carries both tags.
 */
export function newTag(): string {
  return `UNDER_QUORATE_LOCK_${randomBytes(8).toString("hex")}`;
}

/**
 * Starts a process with the extra environment variables in `env`. The process gets the `tag`, so that we can
 * find its descendants later.
 * @param descriptors - Open files that the process inherits under the same numbers.
 */
export function withTag(
  tag: string,
  env: Readonly<Record<string, string>>,
  descriptors: readonly number[],
  start: (options: SpawnOptions) => ChildProcess,
): ChildProcess {
  const file = openTag(tag);
  const below = Array.from({ length: TAG_DESCRIPTOR }, (_, index) =>
    index < 3 ? "inherit" : descriptors.includes(index) ? index : "ignore",
  );
  try {
    return start({ env: { ...process.env, ...env, [tag]: "1" }, stdio: [...below, file ?? "ignore"] });
  } finally {
    if (file !== undefined) fs.closeSync(file);
  }
}

export class Descendants {
  private readonly tag: string;
  /**
   * Identities of the job's processes that the last scan found. We remember them because a process can no longer be
   * found through its parent once that parent has exited.
   */
  private known: ReadonlySet<string>;
  private child: ChildProcess | undefined;
  private isKilling = false;

  /** @param known - Process identities that {@link add} returned in another process. */
  constructor(tag: string, ...known: readonly string[]) {
    this.tag = tag;
    this.known = new Set(known);
  }

  /** Adds the command itself, and returns its identity. */
  add(child: ChildProcess): string {
    const identity = processTable(this.tag).find(({ pid }) => pid === child.pid)?.identity ?? "";
    this.child = child;
    this.known = new Set([identity]);
    return identity;
  }

  signal(name: NodeJS.Signals): void {
    if (process.platform === "win32") {
      // Windows has no signals to forward, so we can only kill. Ctrl-C needs nothing from us, because the console has
      // already sent it to all of the processes.
      if (name !== "SIGINT" && this.child !== undefined) killTree(this.child);
      return;
    }
    const rows = this.find();
    // If no process was found, the system may have no process table, so signal the child directly.
    if (rows.length === 0) this.child?.kill(name);
    for (const { pid, isForeground } of rows) {
      // On Ctrl-C the terminal has already sent SIGINT to the foreground processes. Do not send another, because many
      // programs skip their cleanup on a second SIGINT.
      if (name === "SIGINT" && isForeground) continue;
      try {
        process.kill(pid, name);
      } catch {
        // The process has ended, or belongs to another user.
      }
    }
  }

  killAfter(ms: number): void {
    setTimeout(() => {
      this.isKilling = true;
      this.signal("SIGKILL");
    }, ms).unref();
  }

  /**
   * Resolves once all of the processes have exited.
   * @param onWait - Called once, with the remaining process ids, if the wait is long.
   */
  async ended(onWait?: (pids: readonly number[]) => void): Promise<void> {
    for (let waitMs = MIN_POLL_MS; ; waitMs *= 2) {
      const rows = this.find();
      // Scan twice, because a process can start a child and exit while we are reading the table.
      if (rows.length === 0 && this.find().length === 0) return;
      if (this.isKilling) this.signal("SIGKILL");
      if (waitMs === MAX_POLL_MS) onWait?.(rows.map(({ pid }) => pid));
      await pause(Math.min(waitMs, MAX_POLL_MS));
    }
  }

  private find(): readonly ProcessRow[] {
    const table = processTable(this.tag);
    const found = new Set(table.filter(({ identity, isTagged }) => isTagged || this.known.has(identity)));
    // Add all descendants. Iterating over a Set also visits the rows that are added on the way.
    for (const { pid } of found) for (const row of table) if (row.parent === pid) found.add(row);
    this.known = new Set(Array.from(found, ({ identity }) => identity));
    return [...found];
  }
}

/**
 * Opens a file that a job's processes inherit, so that we can recognize them. Returns undefined if the file cannot be
 * created, in which case only an environment variable identifies the processes.
 */
function openTag(tag: string): number | undefined {
  try {
    const file = path.join(os.tmpdir(), tag);
    const descriptor = fs.openSync(file, "wx");
    fs.unlinkSync(file);
    return descriptor;
  } catch {
    return undefined;
  }
}
