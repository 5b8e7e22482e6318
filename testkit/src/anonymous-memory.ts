/** The memory of processes without the files that they map, which the system can drop. Needs Linux. */

import fs from "node:fs";

const SAMPLE_MS = 100;

/** In megabytes; 0 if the process has ended. */
export function anonymousMegabytes(pid: number): number {
  try {
    const status = fs.readFileSync(`/proc/${pid}/status`, "utf8");
    return Math.round((Number(/^RssAnon:\s+(\d+)/m.exec(status)?.[1] ?? 0) * 1024) / 1e6);
  } catch {
    return 0;
  }
}

/** Samples processes until it is stopped. */
export class MemoryPeak {
  /** The most that one of them has had. */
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
