/**
 * Detects that the disk has stopped making a process's records durable, which makes this node fall behind the others.
 */

import { unref } from "@quorate/net/turn";

const TICK_MS = 500;
/**
 * The disk counts as stalled after this many timer ticks without a completed write. Counting ticks instead of time
 * avoids blaming the disk for a pause of the event loop.
 */
const STALLED_TICKS = 6;

/** Explains a stalled disk to clients and operators. */
export const DISK_HANGS = "the disk of this node is not completing writes";

export class StallWatch {
  private ticks = 0;
  private timer: NodeJS.Timeout | undefined;
  private readonly isWaiting: () => boolean;

  /** @param isWaiting - Tells whether any record is waiting for the disk. */
  constructor(isWaiting: () => boolean) {
    this.isWaiting = isWaiting;
  }

  get isStalled(): boolean {
    return this.ticks > STALLED_TICKS;
  }

  /** Called when a record begins to wait. The watch runs only while records wait, so that an idle process can sleep. */
  watch(): void {
    this.timer ??= unref(setInterval(() => this.tick(), TICK_MS));
  }

  /** Called when a write has completed. */
  progress(): void {
    this.ticks = 0;
  }

  stop(): void {
    clearInterval(this.timer);
    this.timer = undefined;
  }

  private tick(): void {
    this.ticks = this.isWaiting() ? this.ticks + 1 : 0;
    if (this.ticks === 0) this.stop();
  }
}
