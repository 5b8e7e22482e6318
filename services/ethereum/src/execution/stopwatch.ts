import { existsSync, openSync, readSync } from "node:fs";

/** Thrown when an execution exceeds its time limit. */
export class ExecutionTimeout extends Error {
  override readonly name = "ExecutionTimeout";
}

/**
 * Measures the processor time of an execution, so that nothing times out because the machine is busy or the process was
 * paused.
 */
export class Stopwatch {
  /** Returns the processor time that this thread has used, in milliseconds. */
  static cpuMs: () => number = threadClock() ?? processClock();
  limitMs: number = Infinity;
  private startMs = Stopwatch.cpuMs();

  /** Returns the milliseconds that the execution has spent. */
  read(): number {
    return Stopwatch.cpuMs() - this.startMs;
  }

  set(spentMs: number): void {
    this.startMs = Stopwatch.cpuMs() - spentMs;
  }

  throwIfLate(): void {
    if (this.read() > this.limitMs) throw new ExecutionTimeout("execution aborted");
  }

  /** Awaits a promise without counting the time that passes meanwhile. */
  without<T>(waiting: Promise<T>): Promise<T> {
    if (this.limitMs === Infinity) return waiting;
    const spentMs = this.read();
    return waiting.finally(() => this.set(spentMs));
  }
}

/**
 * Returns Linux's clock for this thread's processor time, for which Node 20 has no function. The whole process's time
 * is much higher after a start, while V8's other threads compile the code.
 */
function threadClock(): (() => number) | undefined {
  const path = "/proc/thread-self/schedstat";
  if (!existsSync(path)) return undefined;
  const [file, text] = [openSync(path, "r"), Buffer.alloc(24)];
  // The file begins with the time in nanoseconds, which stays 0 if the kernel keeps no such statistics.
  const read = () => Number.parseInt(text.toString("latin1", 0, readSync(file, text, { position: 0 })), 10) / 1e6;
  return read() > 0 ? read : undefined;
}

/**
 * Returns a clock of the whole process's time. Other threads inflate that, so each interval is capped by the wall
 * clock.
 */
export function processClock(): () => number {
  let last = { wallMs: 0, cpuMs: 0, totalMs: 0 };
  return () => {
    const { user, system } = process.cpuUsage();
    const [wallMs, cpuMs] = [performance.now(), (user + system) / 1000];
    last = { wallMs, cpuMs, totalMs: last.totalMs + Math.min(wallMs - last.wallMs, cpuMs - last.cpuMs) };
    return last.totalMs;
  };
}
