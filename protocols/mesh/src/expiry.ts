/**
 * Frees the memory of expired entries (mesh-R10).
 *
 * The writer gives an entry its expiry time, and each replica removes the entry when its own clock has reached that
 * time. No message is needed. The entry's dot stays covered by the version vector, so a replica that has been away, or
 * whose clock is behind, cannot bring the entry back.
 *
 * Reads skip expired entries by themselves, so this can run in the background. It searches all keys instead of keeping
 * an index by time, because an index would cost more memory than a counter does.
 */

import type { KeyList, Store } from "./store.ts";
import type { Ctx } from "./vocabulary.ts";

/** At most this many keys are removed in one step, so that a mass expiry does not block the event loop. */
const KEYS_PER_STEP = 1000;
/**
 * A search takes about 10 ms for this many bytes of counters. A larger store is searched less often, so that searching
 * takes about the same share of the processor's time.
 */
const BYTES_PER_TICK = 8 << 20;

export class Expiry {
  /** The keys that the last search has found, and that have not been removed yet. */
  private found: KeyList = [];
  private ticks = 0;

  /** Searches for expired entries if that is due, and begins to remove them. Call it once per interval. */
  onTick(ctx: Ctx, store: Store, wallMs: number): void {
    if (this.found.length > 0 || ++this.ticks * BYTES_PER_TICK < store.bytes) return;
    this.ticks = 0;
    this.found = store.findExpired(this.limitMs(wallMs));
    if (this.found.length > 0) this.sweep(ctx, store, wallMs);
  }

  /** Removes some of the entries that were found, and sets the timer for the rest. */
  sweep(ctx: Ctx, store: Store, wallMs: number): void {
    const { found } = this;
    ctx.note({ type: "sweep", wallMs });
    for (let count = 0; count < KEYS_PER_STEP && found.length > 0; count++) {
      const key = found.pop()!;
      store.expire(found.pop()!, key, this.limitMs(wallMs));
    }
    if (found.length > 0) ctx.setTimer("sweep", 1);
  }

  /** Returns the latest expiry time that is due for removal, which is simply the time of day. */
  protected limitMs(wallMs: number): number {
    return wallMs;
  }
}
