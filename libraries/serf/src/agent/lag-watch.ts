/**
 * Detects when this process's event loop was blocked. The node then worsens its own health score (Lifeguard), which
 * makes it slower to suspect other members.
 */

/** Each check wakes an idle agent, which costs as much as a probe. So checks are no more frequent than probes. */
const EVERY_MS = 1000;
/**
 * The event loop counts as blocked if a timer is later than this, because a ping to this node would have timed out
 * meanwhile.
 */
const LATE_MS = 500;

export class LagWatch {
  private readonly handle: NodeJS.Timeout;
  private last = performance.now();

  constructor(onLate: (lateMs: number) => void) {
    this.handle = setInterval(() => {
      const now = performance.now();
      const lateMs = now - this.last - EVERY_MS;
      this.last = now;
      if (lateMs > LATE_MS) onLate(Math.round(lateMs));
    }, EVERY_MS);
    this.handle.unref();
  }

  stop(): void {
    clearInterval(this.handle);
  }
}
