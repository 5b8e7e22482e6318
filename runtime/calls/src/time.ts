/** An abortable sleep, and exponential backoff between retries. */

import type { Timers } from "@quorate/net/wait";

export interface PauseOptions {
  /** Ends the pause early, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Whether Node may exit while the pause is still running. Default false. */
  readonly isBackground?: boolean;
}

export function pause(ms: number, { signal, isBackground }: PauseOptions = {}, timers?: Timers): Promise<void> {
  return new Promise((resolve) => {
    if (signal?.aborted === true) return resolve();
    const end = (): void => {
      (timers?.clearTimeout ?? clearTimeout)(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = (timers?.setTimeout ?? setTimeout)(end, ms);
    // In a test that imitates a browser, a timer is only a number.
    if (isBackground === true && typeof timer === "object") timer.unref();
    signal?.addEventListener("abort", end, { once: true });
  });
}

/**
 * Exponential backoff with jitter. It pauses only after each full round of the endpoints, so failing over to the next
 * node is immediate.
 */
export class Backoff {
  private readonly endpoints: number;
  private readonly maxMs: number;
  private attempts = 0;

  constructor(endpoints: number, maxMs: number = MAX_PAUSE_MS) {
    this.endpoints = endpoints;
    this.maxMs = maxMs;
  }

  reset(): void {
    this.attempts = 0;
  }

  async wait(options?: PauseOptions): Promise<void> {
    if (++this.attempts % this.endpoints !== 0) return;
    const round = this.attempts / this.endpoints;
    const longest = Math.min(this.maxMs, BASE_PAUSE_MS * 2 ** round);
    await pause(longest * (0.5 + Math.random() / 2), options);
  }
}

const BASE_PAUSE_MS = 25;
const MAX_PAUSE_MS = 1000;
