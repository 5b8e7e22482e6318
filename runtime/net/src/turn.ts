/**
 * Batches work at the end of a turn, which is one pass of the event loop. Once all of the turn's input has been
 * handled, the processes send their batches, the log is written once, and each connection gets one write.
 */

/** Tasks that wait for a message on {@link channel}, in a runtime without `setImmediate`. */
const tasks: (() => void)[] = [];
let channel: InstanceType<typeof MessageChannel> | undefined;

/**
 * Runs `task` after the input that is available now, like Node's `setImmediate`. In a browser it posts a message
 * instead of using a timer, because browsers delay nested timers by 4 ms, and a hidden tab's timers by a second or
 * more.
 */
export function soon(task: () => void): void {
  if (typeof setImmediate === "function") return void setImmediate(task);
  if (channel === undefined) {
    channel = new MessageChannel();
    channel.port1.addEventListener("message", () => tasks.shift()?.());
    channel.port1.start();
  }
  tasks.push(task);
  channel.port2.postMessage(undefined);
}

/**
 * Lets the program exit even though this timer is pending. In a browser, a timer is just a number and keeps nothing
 * alive.
 */
export function unref(timer: NodeJS.Timeout): NodeJS.Timeout {
  return typeof timer === "object" ? timer.unref() : timer;
}

export class Turn {
  private scheduled = false;
  private steps: (() => void)[] = [];
  private writes: (() => void)[] = [];
  private readonly defer: (run: () => void) => void;

  /**
   * @param defer - Schedules `run` for after the current event-loop iteration has handled its input. The simulator
   *   supplies its own.
   */
  constructor(defer: (run: () => void) => void = soon) {
    this.defer = defer;
  }

  /**
   * Runs `step` once the current event-loop iteration has handled all its input, and before the callbacks of {@link
   * atEnd}.
   */
  whenDrained(step: () => void): void {
    this.steps.push(step);
    this.schedule();
  }

  /** Runs `write` at the end of the current event-loop iteration, after all callbacks of {@link whenDrained}. */
  atEnd(write: () => void): void {
    this.writes.push(write);
    this.schedule();
  }

  private schedule(): void {
    if (this.scheduled) return;
    this.scheduled = true;
    this.defer(() => this.run());
  }

  private run(): void {
    const { steps } = this;
    this.steps = [];
    try {
      for (const step of steps) step();
    } finally {
      // The writes that the steps have added need no iteration of their own, but further steps do.
      this.scheduled = false;
      if (this.steps.length > 0) this.schedule();
    }
    // Run the writes now, including those that the `whenDrained` callbacks have just added. If a write adds such a
    // callback, it runs in the next iteration.
    this.flush();
  }

  /** Runs the callbacks of {@link atEnd} now. Work that blocks the event loop for long uses this to send a message. */
  flush(): void {
    const { writes } = this;
    this.writes = [];
    for (const write of writes) write();
  }
}
