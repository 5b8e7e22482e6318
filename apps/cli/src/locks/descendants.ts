/**
 * The processes that a command has started. A process group does not contain them all: `timeout` and `setsid` leave it. Nor does the
 * tree of parents, once a parent has ended. So the command gets a mark that its descendants inherit: a variable, and an open file
 * for those that clear their environment.
 */

import type { ChildProcess, SpawnOptions } from "node:child_process";
import { randomBytes } from "node:crypto";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";

import { pause } from "@quorate/calls";

import { MARK_DESCRIPTOR, type ProcessRow, processTable } from "./process-table.ts";

const LEAST_POLL_MS = 10;
const MOST_POLL_MS = 320;

/** The name of a variable, so that a job within a job has both marks. */
export function newMark(): string {
  return `UNDER_QUORATE_LOCK_${randomBytes(8).toString("hex")}`;
}

/**
 * Starts a process that has the mark, and further variables.
 * @param descriptors - Open files that it inherits, under the same numbers.
 */
export function withMark(
  mark: string,
  env: Readonly<Record<string, string>>,
  descriptors: readonly number[],
  start: (options: SpawnOptions) => ChildProcess,
): ChildProcess {
  const file = openMark(mark);
  const below = Array.from({ length: MARK_DESCRIPTOR }, (_, index) =>
    index < 3 ? "inherit" : descriptors.includes(index) ? index : "ignore",
  );
  try {
    return start({
      env: { ...process.env, ...env, [mark]: "1" },
      stdio: [...below, file ?? "ignore"],
    });
  } finally {
    if (file !== undefined) fs.closeSync(file);
  }
}

export class Descendants {
  private readonly mark: string;
  /** Identities of the processes that were found last. They may lose their parents later. */
  private known: ReadonlySet<string>;
  private child: ChildProcess | undefined;
  private isKilling = false;

  /** @param known - Results of {@link add} in another process. */
  constructor(mark: string, ...known: readonly string[]) {
    this.mark = mark;
    this.known = new Set(known);
  }

  /** Adds the command itself, and returns its identity. */
  add(child: ChildProcess): string {
    const identity = processTable(this.mark).find(({ pid }) => pid === child.pid)?.identity ?? "";
    this.child = child;
    this.known = new Set([identity]);
    return identity;
  }

  signal(name: NodeJS.Signals): void {
    const rows = this.find();
    // The system may have no table of processes.
    if (rows.length === 0) this.child?.kill(name);
    for (const { pid, isForeground } of rows) {
      // The terminal has sent it, and a second one often means to skip the cleanup.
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

  /** Resolves when no process is left. @param onWait - Called once if that takes long. */
  async ended(onWait?: (pids: readonly number[]) => void): Promise<void> {
    for (let waitMs = LEAST_POLL_MS; ; waitMs *= 2) {
      const rows = this.find();
      // A process can start another one and end while the table is read.
      if (rows.length === 0 && this.find().length === 0) return;
      if (this.isKilling) this.signal("SIGKILL");
      if (waitMs === MOST_POLL_MS) onWait?.(rows.map(({ pid }) => pid));
      await pause(Math.min(waitMs, MOST_POLL_MS));
    }
  }

  private find(): readonly ProcessRow[] {
    const table = processTable(this.mark);
    const found = new Set(
      table.filter(({ identity, isMarked }) => isMarked || this.known.has(identity)),
    );
    // The loop also visits the rows that it adds.
    for (const { pid } of found) for (const row of table) if (row.parent === pid) found.add(row);
    this.known = new Set(Array.from(found, ({ identity }) => identity));
    return [...found];
  }
}

/** Undefined without a writable directory. The variable remains then. */
function openMark(mark: string): number | undefined {
  try {
    const file = path.join(os.tmpdir(), mark);
    const descriptor = fs.openSync(file, "wx");
    fs.unlinkSync(file);
    return descriptor;
  } catch {
    return undefined;
  }
}
