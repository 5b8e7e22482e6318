/** The clock of a development chain, in seconds. Tests can move it forward, and restoring a snapshot sets it back. */

import { refused } from "../rpc/errors.ts";

/** A saved state of the clock, from which it can resume. */
export interface ClockState {
  readonly now: number;
  readonly skipped: number;
  readonly next: number | undefined;
  readonly interval: number | undefined;
}

export class Clock {
  /** If set, the fixed number of seconds between blocks, regardless of how much real time has passed. */
  interval: number | undefined;
  /** How many seconds the chain's time is ahead of the host's clock. */
  private offset = 0;
  /** How many seconds a test has skipped since the last block. */
  private skipped = 0;
  /** The timestamp that a test has set for the next block. */
  private next: number | undefined;

  /**
   * Returns the timestamp for the next block.
   * @param last - The head block's timestamp.
   */
  timestampAfter(last: number): number {
    if (this.next !== undefined) return this.next;
    if (this.interval !== undefined) return last + this.interval + this.skipped;
    // Each block must be at least a second after its parent, so blocks in quick succession run ahead of the clock.
    return Math.max(hostTime() + this.offset, last + Math.max(this.skipped, 1));
  }

  /**
   * Moves the clock forward.
   * @returns how many seconds the chain is now ahead of the host's clock.
   */
  increase(seconds: number): number {
    this.offset += seconds;
    this.skipped += seconds;
    if (this.next !== undefined) this.next += seconds;
    return this.offset;
  }

  /**
   * Sets the clock to `now`, from where it keeps running.
   * @throws RpcError if `now` is before `last`, the head block's timestamp.
   */
  set(now: number, last: number): void {
    if (now < last) throw refused(`Timestamp ${now} is lower than previous block's timestamp ${last}`);
    this.restore({ now, skipped: now - last, next: undefined, interval: this.interval });
  }

  /**
   * Fixes the next block's timestamp.
   * @throws RpcError unless it is after `last`, the head block's timestamp.
   */
  setNext(timestamp: number, last: number): void {
    if (timestamp <= last) {
      throw refused(`Timestamp ${timestamp} is lower than or equal to previous block's timestamp ${last}`);
    }
    this.next = timestamp;
  }

  /** Call this for each new block. If a test chose the block's timestamp, the clock continues from that time. */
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
