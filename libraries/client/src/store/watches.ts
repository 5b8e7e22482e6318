/**
 * Wakes a client's watches when their keys have changed. A hint does not say which keys those are, because any role may
 * listen to it. So one request asks that for all waiting watches, and only those that are affected read their changes.
 */

import { detached, pause } from "@quorate/calls";

import { isIn, type Range, type Store } from "./store.ts";

interface Waiter {
  readonly range: Range;
  /**
   * The watch has no unreported changes up to this revision. It advances during the wait, so that a quiet watch is
   * never compacted.
   */
  revision: number;
  readonly wake: () => void;
}

/**
 * The pause after a request that has found only other keys. It limits what each instance pays for writes that it does
 * not watch.
 */
const UNRELATED_MS = 100;

export class Watches {
  /** Counts the hints, so that a watch can tell whether one has arrived while it was not waiting. */
  hints = 0;
  private readonly store: Store;
  private readonly waiters = new Set<Waiter>();
  private isAsking = false;
  private mustAsk = false;

  constructor(store: Store) {
    this.store = store;
  }

  get isWaiting(): boolean {
    return this.waiters.size > 0;
  }

  isBehind(revision: number): boolean {
    return [...this.waiters].some((waiter) => waiter.revision !== revision);
  }

  /**
   * Waits until a range may have changed after a revision, or until the signal aborts. Resolves to the revision from
   * which to read on.
   * @param hints - The value of {@link hints} before the watch's last read.
   */
  next(range: Range, revision: number, hints: number, signal: AbortSignal): Promise<number> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.waiters.delete(waiter);
        signal.removeEventListener("abort", wake);
        resolve(waiter.revision);
      };
      const waiter = { range, revision, wake };
      this.waiters.add(waiter);
      signal.addEventListener("abort", wake);
      if (signal.aborted) wake();
      else if (hints !== this.hints) this.askSoon();
    });
  }

  onHint(): void {
    this.hints++;
    this.askSoon();
  }

  /** Wakes all waiting watches. Each then sends a read of its own, and so learns of the store's error. */
  wakeAll(): void {
    for (const { wake } of this.waiters) wake();
  }

  private askSoon(): void {
    this.mustAsk = true;
    if (!this.isAsking) void detached(() => this.ask());
  }

  private async ask(): Promise<void> {
    this.isAsking = true;
    while (this.mustAsk && this.isWaiting) {
      this.mustAsk = false;
      const waiters = [...this.waiters];
      const after = waiters.reduce((least, { revision }) => Math.min(least, revision), Infinity);
      const unknown = { revision: after, keys: null };
      const { revision, keys } = await this.store
        .call("touched", { after }, { isBackground: true })
        .catch(() => unknown);
      let isUnrelated = revision > after;
      for (const waiter of waiters) {
        if (keys === null || waiter.revision > revision || keys.some((key) => isIn(waiter.range, key))) {
          isUnrelated = false;
          waiter.wake();
        } else waiter.revision = revision;
      }
      if (isUnrelated) await pause(UNRELATED_MS, { isBackground: true });
    }
    this.isAsking = false;
  }
}
