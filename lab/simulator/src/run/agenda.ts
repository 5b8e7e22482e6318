/** Holds the tasks that a workload has scheduled for later in virtual time. They run outside of all nodes. */

import { type Due, Heap, OUT } from "../simulator/heap.ts";

export class Agenda {
  /** Number of tasks that have run. */
  done = 0;
  private readonly tasks: Heap<Due & { readonly task: () => void }> = new Heap();
  private order = 0;

  /** Time of the next task; `Infinity` if there is none. */
  get nextTime(): number {
    return this.tasks.peek()?.time ?? Infinity;
  }

  /**
   * Schedules a task and returns a function that cancels it. Tasks with the same time run in the order in which they
   * were added.
   */
  add(time: number, task: () => void): () => void {
    const entry = { time, order: this.order++, at: OUT, task };
    this.tasks.push(entry);
    return () => {
      if (entry.at !== OUT) this.tasks.remove(entry);
    };
  }

  runNext(): void {
    const entry = this.tasks.peek()!;
    this.tasks.remove(entry);
    this.done++;
    entry.task();
  }
}
