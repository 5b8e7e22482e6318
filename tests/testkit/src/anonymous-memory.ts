/**
 * Measures the anonymous memory of processes. It excludes memory-mapped files, whose pages the system can drop. Needs
 * Linux.
 */

import fs from "node:fs";

const SAMPLE_MS = 100;

/** Returns a process's anonymous memory in megabytes, or 0 if the process has exited. */
export function anonymousMegabytes(pid: number): number {
  try {
    const status = fs.readFileSync(`/proc/${pid}/status`, "utf8");
    return Math.round((Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0) * 1024) / 1e6);
  } catch {
    return 0;
  }
}

/** Tracks the peak anonymous memory of some processes by sampling them until `stop` is called. */
export class MemoryPeak {
  /** The highest memory that any single process has reached so far. */
  megabytes = 0;
  private readonly timer: NodeJS.Timeout;

  constructor(pids: () => readonly number[]) {
    this.timer = setInterval(() => {
      this.megabytes = Math.max(this.megabytes, ...pids().map(anonymousMegabytes));
    }, SAMPLE_MS).unref();
  }

  stop(): void {
    clearInterval(this.timer);
  }
}
