/** Limits how many tasks of one process run at once. The others wait in the order of their calls. */

export class Slots {
  private free: number;
  private readonly waiting = new Set<() => void>();

  constructor(count: number) {
    this.free = count;
  }

  /** Waits for a slot. Resolves to the function that frees it, which may be called more than once. */
  async take(): Promise<() => void> {
    if (this.free > 0) this.free--;
    else await new Promise<void>((resolve) => this.waiting.add(resolve));
    let isFreed = false;
    return () => {
      if (isFreed) return;
      isFreed = true;
      const [next] = this.waiting;
      if (next === undefined) return void this.free++;
      this.waiting.delete(next);
      next();
    };
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    const free = await this.take();
    return task().finally(free);
  }
}
