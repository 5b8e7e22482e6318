/**
 * The deadlines of all running calls, on a hashed timing wheel (Varghese and Lauck, 1987, scheme 6).
 *
 * Almost every call ends before its deadline, so adding and removing one must be cheap: a call is linked into the
 * list of its slot and unlinked when it ends. One timer runs while there are deadlines. They fire up to two ticks
 * late.
 */

/** An object with a deadline. Only the timing wheel, {@link Deadlines}, may change these fields. */
export interface Timed {
  /** When the deadline expires, on the clock of `performance.now()`. */
  deadlineAt: number;
  earlier: Timed | undefined;
  later: Timed | undefined;
  /** The object's slot in the wheel, or -1 if it is not in the wheel. */
  slot: number;
  onDeadline(): void;
}

const tickMs = 10;
const slots = 1024;

/** The timing wheel: a ring of slots, each with a linked list of deadlines. */
export class Deadlines {
  private readonly heads: (Timed | undefined)[] = Array.from({ length: slots });
  private count = 0;
  /** The last processed tick. */
  private tick = 0;
  private timer: NodeJS.Timeout | undefined;

  /** Calls `timed.onDeadline` once, `ms` from now, unless it is removed first. */
  add(timed: Timed, ms: number): void {
    const now = performance.now();
    timed.deadlineAt = now + ms;
    if (this.count++ === 0) this.start(now);
    const slot = Math.floor(timed.deadlineAt / tickMs + 1) & (slots - 1);
    const head = this.heads[slot];
    timed.slot = slot;
    timed.earlier = undefined;
    timed.later = head;
    if (head !== undefined) head.earlier = timed;
    this.heads[slot] = timed;
  }

  /** Removes a deadline, if there is one. */
  remove(timed: Timed): void {
    if (timed.slot < 0) return;
    const { earlier, later } = timed;
    if (earlier === undefined) this.heads[timed.slot] = later;
    else earlier.later = later;
    if (later !== undefined) later.earlier = earlier;
    timed.slot = -1;
    timed.earlier = undefined;
    timed.later = undefined;
    this.count--;
  }

  /** Removes all deadlines. */
  stop(): void {
    clearInterval(this.timer);
    this.timer = undefined;
    this.heads.fill(undefined);
    this.count = 0;
  }

  private start(now: number): void {
    if (this.timer !== undefined) return;
    this.tick = Math.floor(now / tickMs);
    this.timer = setInterval(() => this.advance(), tickMs);
    this.timer.unref();
  }

  private advance(): void {
    const now = performance.now();
    const due = Math.floor(now / tickMs);
    // After a long pause of the process, many ticks are overdue. Process at most one revolution of the timing wheel,
    // because that already visits every slot.
    for (let tick = Math.max(this.tick + 1, due - slots + 1); tick <= due; tick++) {
      this.expire(tick & (slots - 1), now);
    }
    this.tick = due;
    if (this.count > 0) return;
    clearInterval(this.timer);
    this.timer = undefined;
  }

  private expire(slot: number, now: number): void {
    const expired: Timed[] = [];
    for (let timed = this.heads[slot]; timed !== undefined; timed = timed.later) {
      if (timed.deadlineAt <= now) expired.push(timed);
    }
    for (const timed of expired) {
      if (timed.slot < 0) continue;
      this.remove(timed);
      timed.onDeadline();
    }
  }
}

/**
 * Converts a grpc-timeout header such as `250m`, up to eight digits and a unit, to milliseconds; NaN if it is
 * malformed.
 */
export function parseTimeout(text: string): number {
  const last = text.length - 1;
  if (last < 1 || last > 8) return Number.NaN;
  let value = 0;
  for (let i = 0; i < last; i++) {
    const digit = text.charCodeAt(i) - 48;
    if (digit < 0 || digit > 9) return Number.NaN;
    value = value * 10 + digit;
  }
  switch (text[last]) {
    case "H":
      return value * 3_600_000;
    case "M":
      return value * 60_000;
    case "S":
      return value * 1_000;
    case "m":
      return value;
    case "u":
      return value / 1e3;
    case "n":
      return value / 1e6;
    default:
      return Number.NaN;
  }
}
