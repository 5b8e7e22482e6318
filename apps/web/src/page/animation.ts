/** Calls a function for each frame that the browser draws, and passes it the time since the previous frame. */

import { IS_EMBEDDED } from "./embedding.ts";

/**
 * Upper limit on the time that we report between two frames. Browsers pause background tabs, so without a limit the
 * simulation would jump ahead when the reader returns.
 */
const FRAME_MS = 100;

/** Whether the reader has asked for as little motion as possible. */
export function prefersReducedMotion(): boolean {
  return matchMedia("(prefers-reduced-motion: reduce)").matches;
}

export class Animation {
  private readonly onFrame: (passedMs: number) => void;
  private lastMs = 0;
  private request = 0;
  private isRunning = false;
  /** Whether the page is in the viewport. An embedded page stops animating while it is scrolled out of view. */
  private isInSight = !IS_EMBEDDED;

  constructor(onFrame: (passedMs: number) => void) {
    this.onFrame = onFrame;
    if (!IS_EMBEDDED) return;
    new IntersectionObserver((changes) => {
      this.isInSight = changes.at(-1)!.isIntersecting;
      this.schedule();
    }).observe(document.body);
  }

  start(): void {
    this.isRunning = true;
    this.lastMs = performance.now();
    this.schedule();
  }

  stop(): void {
    this.isRunning = false;
    this.schedule();
  }

  private schedule(): void {
    cancelAnimationFrame(this.request);
    if (!this.isRunning || !this.isInSight) return;
    this.request = requestAnimationFrame((ms) => {
      const passedMs = Math.min(FRAME_MS, Math.max(0, ms - this.lastMs));
      this.lastMs = ms;
      this.onFrame(passedMs);
      this.schedule();
    });
  }
}
