import { startTimer } from "@quorate/calls";

import type { Wait } from "./connection.ts";

/** Lets a fixed number of queries run at once. The others wait in their order. */
export class Semaphore {
  private free: number;
  private readonly waiting = new Set<() => void>();

  constructor(size: number) {
    this.free = size;
  }

  /** Resolves to false if the timeout passes first. Otherwise the caller must call {@link release} afterwards. */
  async acquire({ timeoutMs, isBackground }: Wait): Promise<boolean> {
    if (this.free > 0) {
      this.free--;
      return true;
    }
    return new Promise((resolve) => {
      const finish = (isAcquired = true): void => {
        clearTimeout(timer);
        this.waiting.delete(finish);
        resolve(isAcquired);
      };
      const timer = startTimer(timeoutMs, () => finish(false));
      if (isBackground) timer?.unref();
      this.waiting.add(finish);
    });
  }

  release(): void {
    const [next] = this.waiting;
    if (next === undefined) this.free++;
    else next();
  }
}
