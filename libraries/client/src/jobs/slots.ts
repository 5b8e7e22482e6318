/** Limits how many tasks of one process run at once. The others wait in the order of their calls. */

export class Slots {
  private free: number;
  private readonly waiting = new Set<() => void>();

  constructor(count: number) {
    this.free = count;
  }

  /** Waits for a slot. Resolves to the function that frees it, which may be called more than once. */
  async take(): Promise<() => void> {
    return this.takeIfFree() ?? new Promise((resolve) => this.waiting.add(() => resolve(this.taken())));
  }

  /** Works like {@link take}, but returns undefined instead of waiting. */
  takeIfFree(): (() => void) | undefined {
    if (this.free === 0) return undefined;
    this.free--;
    return this.taken();
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    const free = await this.take();
    return task().finally(free);
  }

  private taken(): () => void {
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
}
