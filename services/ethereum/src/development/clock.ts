/** The time of a development chain, in seconds. Tests move it forward, and snapshots take it back. */

import { refused } from "../rpc/errors.ts";

/** A moment from which a clock can continue. */
export interface ClockState {
  readonly now: number;
  readonly skipped: number;
  readonly next: number | undefined;
  readonly interval: number | undefined;
}

export class Clock {
  /** Seconds between all blocks, whatever time has passed. */
  interval: number | undefined;
  /** Seconds by which the chain is ahead of the host. */
  private offset = 0;
  /** Seconds that were added since the last block. */
  private skipped = 0;
  /** The timestamp that a test has set for the next block. */
  private next: number | undefined;

  /** @param last - The timestamp of the head. */
  timestampAfter(last: number): number {
    if (this.next !== undefined) return this.next;
    if (this.interval !== undefined) return last + this.interval + this.skipped;
    // Blocks in quick succession are ahead of the clock, since each needs a second of its own.
    return Math.max(hostTime() + this.offset, last + Math.max(this.skipped, 1));
  }

  /** @returns the seconds by which the chain is ahead of the host. */
  increase(seconds: number): number {
    this.offset += seconds;
    this.skipped += seconds;
    if (this.next !== undefined) this.next += seconds;
    return this.offset;
  }

  /** Sets the time, which runs on. @throws RpcError if it is before `last`. */
  set(now: number, last: number): void {
    if (now < last)
      throw refused(`Timestamp ${now} is lower than previous block's timestamp ${last}`);
    this.restore({ now, skipped: now - last, next: undefined, interval: this.interval });
  }

  /** @throws RpcError unless it is after `last`. */
  setNext(timestamp: number, last: number): void {
    if (timestamp <= last) {
      throw refused(
        `Timestamp ${timestamp} is lower than or equal to previous block's timestamp ${last}`,
      );
    }
    this.next = timestamp;
  }

  /** Time continues from a block with a timestamp that a test has chosen. */
  onBlock(timestamp: number): void {
    const isChosen = this.next !== undefined || this.interval !== undefined || this.skipped > 0;
    if (isChosen) this.offset = timestamp - hostTime();
    this.skipped = 0;
    this.next = undefined;
  }

  save(): ClockState {
    const { offset, skipped, next, interval } = this;
    return { now: hostTime() + offset, skipped, next, interval };
  }

  restore({ now, skipped, next, interval }: ClockState): void {
    this.offset = now - hostTime();
    this.skipped = skipped;
    this.next = next;
    this.interval = interval;
  }
}

function hostTime(): number {
  return Math.floor(Date.now() / 1000);
}
