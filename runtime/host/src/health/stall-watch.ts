/** Detects that the records of a process no longer become durable. Its node then falls behind the others. */

import { unref } from "@quorate/net/turn";

const TICK_MS = 500;
/** Ticks instead of a time, since a pause of the event loop is no fault of the disk. */
const STALLED_TICKS = 6;

export class StallWatch {
  /** Why the process cannot serve clients; "" if it can. */
  fault = "";
  private ticks = 0;
  private timer: NodeJS.Timeout | undefined;

  /** @param onChange - Called when {@link fault} has changed. */
  start(isWaiting: () => boolean, onChange: () => void): void {
    this.timer = setInterval(() => {
      this.ticks = isWaiting() ? this.ticks + 1 : 0;
      const fault =
        this.ticks > STALLED_TICKS ? "the disk of this node is not completing writes" : "";
      if (fault === this.fault) return;
      this.fault = fault;
      onChange();
    }, TICK_MS);
    unref(this.timer);
  }

  /** A write is complete. */
  progress(): void {
    this.ticks = 0;
  }

  stop(): void {
    clearInterval(this.timer);
  }
}
