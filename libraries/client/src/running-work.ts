/**
 * Decides which calls may still get a lock while the client closes. Work that is running may need further locks to
 * finish. Any other call would begin work that has too little time left, so it is refused. The async context tells the
 * two apart.
 *
 * A handle from `acquire` can be passed anywhere, so the async context cannot tell which code works under it. Therefore
 * all calls are admitted as long as any handle is open that was granted before `close`.
 */

import { AsyncLocalStorage } from "node:async_hooks";

/** The work of one holder. */
interface Task {
  readonly owner: RunningWork;
  isRunning: boolean;
  /**
   * Whether `close` tells the work to stop at once, as it does for a leader. The calls that such work has waiting are
   * then rejected. Those that it makes afterwards are admitted, because it may need a lock to clean up.
   */
  readonly stepsDown?: boolean;
}

/** What one call that takes locks needs to know about its client's shutdown. */
export interface Admission {
  /** Aborts when the call may no longer get its lock. */
  readonly signal: AbortSignal;
  /** Runs the call's work, so that the calls which that work makes count as nested. */
  readonly run: <T>(work: () => T | Promise<T>) => Promise<T>;
  /** Must be called when the call has ended. */
  readonly end: () => void;
}

/** The tasks within which the current code runs. They may belong to several clients, and may have ended since. */
const context = new AsyncLocalStorage<readonly Task[]>();

export class RunningWork {
  private readonly closing: AbortSignal;
  private readonly stopping: AbortSignal;
  /** The calls that running work has made, each with the tasks that it is nested in. */
  private readonly nested = new Map<AbortController, readonly Task[]>();
  /** One task for all handles that were granted before `close`. It is running while `count` of them are open. */
  private readonly handles = { owner: this, isRunning: false, count: 0 };

  /**
   * @param closing - Aborts when `close` is called.
   * @param stopping - Aborts when running work has to stop too.
   */
  constructor(closing: AbortSignal, stopping: AbortSignal) {
    this.closing = closing;
    this.stopping = stopping;
    for (const signal of [closing, stopping]) signal.addEventListener("abort", () => this.refuseUnneeded());
  }

  /** Call this in the context of the application's call, before any `await`. */
  admit(use: "function" | "handle" | "schedule" | "leader"): Admission {
    const run: Admission["run"] = (work) => {
      if (use !== "handle") return this.run(work, use === "leader");
      return this.closing.aborted ? Promise.try(work) : this.hold(work);
    };
    const tasks = runningTasks().filter(({ owner }) => owner === this);
    const isDispensable = tasks.at(-1)?.stepsDown === true && !this.closing.aborted;
    const own = [...(isDispensable ? [] : tasks), this.handles].filter(({ isRunning }) => isRunning);
    const isEndless = use === "schedule" || use === "leader";
    if (isEndless || own.length === 0 || this.stopping.aborted) return { signal: this.closing, run, end() {} };
    const call = new AbortController();
    this.nested.set(call, own);
    return { signal: call.signal, run, end: () => void this.nested.delete(call) };
  }

  /** Counts a handle as open until `work` has ended, which happens when the handle is closed. */
  private async hold<T>(work: () => T | Promise<T>): Promise<T> {
    const { handles } = this;
    handles.count++;
    handles.isRunning = true;
    try {
      return await work();
    } finally {
      handles.isRunning = --handles.count > 0;
      if (this.closing.aborted) this.refuseUnneeded();
    }
  }

  private async run<T>(work: () => T | Promise<T>, stepsDown: boolean): Promise<T> {
    const task = { owner: this, isRunning: true, stepsDown };
    try {
      return await context.run([...runningTasks(), task], work);
    } finally {
      task.isRunning = false;
      if (this.closing.aborted) this.refuseUnneeded();
    }
  }

  /** Ends the wait of each nested call whose surrounding work has ended, or has to stop. */
  private refuseUnneeded(): void {
    for (const [call, tasks] of this.nested) {
      if (this.stopping.aborted || !tasks.some(({ isRunning }) => isRunning)) call.abort(this.closing.reason);
    }
  }
}

function runningTasks(): readonly Task[] {
  return context.getStore()?.filter(({ isRunning }) => isRunning) ?? [];
}
