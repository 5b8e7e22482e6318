/**
 * Decides how much longer the broadcast waits for an overdue message before it repairs the tree (mesh-R12).
 *
 * Plumtree assumes that a message which was announced, but has not arrived in time, was lost at a broken link. On a
 * slow network, or among overloaded members, it is merely late. Each needless repair then adds a link and duplicates,
 * which slow the mesh down further. So, like TCP's retransmission timeout, the wait follows the observed delays.
 */

/** The wait is this multiple of the longest recent delay. */
const MARGIN = 3;
/**
 * The wait shrinks by 1 ms every `DECAY` milliseconds, so that repairs become fast again some time after an overload.
 */
const DECAY = 50;
/** The longest wait, in intervals. By then anti-entropy has usually fetched what was missing. */
const INTERVALS_MAX = 8;
const OVERDUE_MAX = 4096;

export class GraftTimeout {
  /** For each overdue message, when it became overdue or was last requested. */
  private readonly overdue: Map<string, number> = new Map();
  private readonly limitMs: number;
  /** The time at which the wait will have shrunk to nothing. */
  private endsAt = -Infinity;

  constructor(intervalMs: number) {
    this.limitMs = INTERVALS_MAX * intervalMs;
  }

  /** Returns how much longer to wait for an overdue message. If that is 0, the caller must request it now. */
  remainingMs(id: string, now: number): number {
    // Messages that never arrive would stay in the map forever, so clear it when it is full. That is harmless: the
    // other overdue messages just wait longer.
    if (this.overdue.size >= OVERDUE_MAX) this.overdue.clear();
    const since = this.overdue.get(id) ?? now;
    const remainingMs = Math.max(0, Math.floor(since + (this.endsAt - now) / DECAY - now));
    this.overdue.set(id, remainingMs > 0 ? since : now);
    return remainingMs;
  }

  onDelivered(id: string, now: number): void {
    const since = this.overdue.get(id);
    if (since === undefined) return;
    this.overdue.delete(id);
    const waitMs = Math.min(this.limitMs, MARGIN * (now - since));
    this.endsAt = Math.max(this.endsAt, now + DECAY * waitMs);
  }
}
