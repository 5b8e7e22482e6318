/** Thrown when an execution exceeds its time limit. */
export class ExecutionTimeout extends Error {
  override readonly name = "ExecutionTimeout";
}

/**
 * Measures the processor time of an execution, so that nothing times out because the machine is busy or the process was
 * paused.
 */
export class Stopwatch {
  /**
   * Returns the processor time that this thread has used, in milliseconds. The whole process's time is much higher
   * after a start, while V8's other threads compile the code.
   */
  static cpuMs = (): number => {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1000;
  };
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
