/**
 * The queue in front of an application's machine, and the loop that works through it outside the replica's steps.
 *
 * Jobs that change or copy the state run alone. Queries only look at it, so those that are next to each other in the
 * queue run side by side, and the next job of another kind waits for all of them.
 */

import { detached } from "@quorate/calls";
import { soon } from "@quorate/host/portable";

/** The queue counts as full at this many bytes. A job's size is that of its command plus {@link JOB_BYTES}. */
const QUEUE_BYTES = 1 << 20;
const JOB_BYTES = 128;
/** Above this queue size, reads are refused. It leaves room for the largest command, plus 100,000 reads. */
const OVERLOAD_BYTES = 32 << 20;
/** After working for this long, the loop lets the event loop send heartbeats and handle messages. */
const SLICE_MS = 5;

/** A caller on this member that is waiting for a command's result. */
export interface ResultReceiver {
  resolve(result: unknown): void;
  reject(error: unknown): void;
}

export interface CommandJob {
  readonly type: "command";
  readonly position: number;
  readonly version: number;
  readonly bytes: Uint8Array;
  caller: ResultReceiver | undefined;
}

export type Job =
  | CommandJob
  /** A job that runs alone, such as a snapshot. If it throws or rejects, the machine has failed. */
  | { readonly type: "task"; readonly run: () => unknown }
  /**
   * A read or a digest. Later jobs wait for it even if its caller has given up, because it may still be using the
   * machine.
   */
  | { readonly type: "query"; readonly run: () => Promise<void> | undefined };

export interface Worker {
  applyCommand(job: CommandJob): Promise<void> | undefined;
  /** Called when a job has thrown. `where` completes the words "the state machine has failed". */
  fail(cause: unknown, where: string): void;
}

export class Jobs {
  isStopped = false;
  private readonly worker: Worker;
  private queue: Job[] = [];
  private queuedBytes = 0;
  /** The promise of the loop, or undefined while the loop is idle. */
  private working: Promise<void> | undefined;
  /** Work on the machine that the loop does not await: queries, and the copies of isolated snapshots. */
  private readonly background = new Set<Promise<void>>();
  /** How many queries the next job of another kind has to wait for, and the function that ends its wait. */
  private queries = 0;
  private wake: (() => void) | undefined;
  private steps = 0;
  private sliceEndMs = 0;

  constructor(worker: Worker) {
    this.worker = worker;
  }

  get isFull(): boolean {
    return this.queuedBytes >= QUEUE_BYTES;
  }

  /**
   * Whether new reads must be refused because the queue is too long. The replica stops delivering commands by itself,
   * but reads would keep piling up if the machine hangs.
   */
  get isOverloaded(): boolean {
    return this.queuedBytes >= OVERLOAD_BYTES;
  }

  /** A counter that rises while the loop gets on, or undefined while it has nothing to do. */
  get progress(): number | undefined {
    return this.working && this.steps;
  }

  /** Adds a job. It never runs synchronously, because the caller may be in the middle of a protocol step. */
  add(job: Job): void {
    if (this.isStopped) return;
    this.queue.push(job);
    this.queuedBytes += sizeOf(job);
    // The loop also runs the jobs of later callers, so it must not inherit this one's async context.
    this.working ??= detached(() => this.work());
  }

  /** Resolves when the jobs so far are done, or the loop has stopped. */
  async drained(): Promise<void> {
    await Promise.race([new Promise<void>((run) => this.add({ type: "task", run })), this.working]);
  }

  /** Drops the waiting jobs. Resolves when no method of the machine is running any more. */
  async stop(): Promise<void> {
    this.isStopped = true;
    await this.working;
    await Promise.all(this.background);
  }

  /** Makes {@link stop} wait for work that runs beside the loop. If it rejects, the machine has failed. */
  track(work: Promise<void>, where: string): Promise<void> {
    const tracked = work
      .catch((error: unknown) => this.worker.fail(error, where))
      .then(() => void this.background.delete(tracked));
    this.background.add(tracked);
    return tracked;
  }

  /**
   * A long job calls this between its parts, and awaits the result if there is one, so that the event loop gets a turn.
   * @param isProgress - False for work beside the loop, which must not hide that the loop itself hangs.
   */
  step(isProgress: boolean = true): Promise<void> | undefined {
    if (isProgress) this.steps++;
    return performance.now() > this.sliceEndMs ? this.pause() : undefined;
  }

  private async pause(): Promise<void> {
    await new Promise<void>((resolve) => soon(resolve));
    this.sliceEndMs = performance.now() + SLICE_MS;
  }

  private async work(): Promise<void> {
    await Promise.resolve();
    this.sliceEndMs = performance.now() + SLICE_MS;
    while (this.queue.length > 0) {
      const jobs = this.queue;
      this.queue = [];
      for (const job of jobs) {
        if (this.queries > 0 && job.type !== "query") await new Promise<void>((resolve) => (this.wake = resolve));
        if (this.isStopped) break;
        try {
          // Await only real promises, so that a synchronous state machine does not pay for a microtask per job.
          const running = this.begin(job);
          if (isThenable(running)) await running;
        } catch (error) {
          this.worker.fail(error, job.type === "command" ? ` at command ${job.position}` : "");
        }
        this.queuedBytes -= sizeOf(job);
        const paused = this.step();
        if (paused !== undefined) await paused;
      }
    }
    this.working = undefined;
  }

  private begin(job: Job): unknown {
    if (job.type === "command") return this.worker.applyCommand(job);
    if (job.type === "task") return job.run();
    const running = job.run();
    if (running === undefined) return undefined;
    this.queries++;
    void this.track(running, "").then(() => (--this.queries === 0 ? this.wake?.() : undefined));
    return undefined;
  }
}

function sizeOf(job: Job): number {
  return job.type === "command" ? JOB_BYTES + job.bytes.length : JOB_BYTES;
}

export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof value === "object" && value !== null && "then" in value && typeof value.then === "function";
}
