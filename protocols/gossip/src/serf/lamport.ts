/** A Lamport clock (Lamport 1978). As in Serf, `time` is the timestamp of the next message, not of the last one. */

import { type LTime, LTIME_MAX } from "./messages.ts";

export class LamportClock {
  time: LTime = 1;

  /** Returns the time of a new message and increments the clock. */
  increment(): LTime {
    return this.time++;
  }

  /** Advances the clock past the time of a received message. */
  witness(ltime: LTime): void {
    if (ltime >= this.time && ltime < LTIME_MAX) this.time = ltime + 1;
  }
}
