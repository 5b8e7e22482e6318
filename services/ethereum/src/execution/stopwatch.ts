/** Thrown when an execution exceeds its time limit. */
export class ExecutionTimeout extends Error {
  override readonly name = "ExecutionTimeout";
}

/**
 * Measures the processor time of an execution, so that nothing times out just because the machine is busy or the process
 * was paused. The system reports that time for the whole process, so other threads, such as a miner, can inflate it.
 * Each interval is therefore capped at the wall-clock time that has elapsed.
 */
export class Stopwatch {
  limitMs: number = Infinity;
  private spentMs = 0;
  /** The two clocks at the moment up to which `spentMs` counts. */
  private since = clocks();

  /** Returns the milliseconds that the execution has spent. */
  read(): number {
    const [since, now] = [this.since, clocks()];
    this.since = now;
    return (this.spentMs += Math.min(now.wallMs - since.wallMs, now.cpuMs - since.cpuMs));
  }

  set(spentMs: number): void {
    this.spentMs = spentMs;
    this.since = clocks();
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

function clocks() {
  const { user, system } = process.cpuUsage();
  return { wallMs: performance.now(), cpuMs: (user + system) / 1000 };
}
