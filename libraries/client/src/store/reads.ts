/**
 * Lets one client's concurrent reads share a round trip. They take turns on one connection, so a burst of them would
 * otherwise time out, and make the application's other calls wait.
 *
 * The reads of one step are sent at once if no others are under way. Those that come up meanwhile form the next batch.
 */

import { atMost, detached, QuorateError, requestMs } from "@quorate/calls";

import type { Page, Read, Store, StoreOptions } from "./store.ts";

interface Pending {
  readonly read: Read;
  readonly options: StoreOptions;
  /**
   * Reads of one kind have timeouts that differ by less than a factor of two. Only they share a batch, because it is
   * retried as a whole, and its timeout decides how long each attempt may hang.
   */
  readonly kind: number;
  /** When the read's timeout ends, on the clock of `performance.now`. */
  readonly deadline: number;
  readonly resolve: (answer: Page | "compacted") => void;
  readonly reject: (error: unknown) => void;
}

const MAX_READS = 500;
/** The next batch waits at most this long for the one before. It can then get a second connection. */
const BATCH_WAIT_MS = 250;

export class Reads {
  private readonly store: Store;
  private readonly timeoutMs: number;
  private waiting: Pending[] = [];
  private isSending = false;

  constructor(store: Store, timeoutMs: number) {
    this.store = store;
    this.timeoutMs = timeoutMs;
  }

  add(read: Read, options: StoreOptions): Promise<Page | "compacted"> {
    return new Promise((resolve, reject) => {
      const timeoutMs = requestMs(this.timeoutMs, options.limit);
      const kind = timeoutMs === this.timeoutMs ? 0 : Math.ceil(Math.log2(timeoutMs / this.timeoutMs));
      this.waiting.push({ read, options, kind, deadline: performance.now() + timeoutMs, resolve, reject });
      this.wake();
    });
  }

  private wake(): void {
    if (this.isSending) return;
    this.isSending = true;
    detached(() => queueMicrotask(() => void this.sendAll()));
  }

  private async sendAll(): Promise<void> {
    while (this.waiting.length > 0) await atMost(BATCH_WAIT_MS, this.send(this.take()));
    this.isSending = false;
  }

  /** Removes the next batch from the waiting reads: the oldest one, and others of its kind. */
  private take(): readonly Pending[] {
    const { kind } = this.waiting[0]!;
    const batch: Pending[] = [];
    const rest: Pending[] = [];
    for (const each of this.waiting) (each.kind === kind && batch.length < MAX_READS ? batch : rest).push(each);
    this.waiting = rest;
    return batch;
  }

  private async send(batch: readonly Pending[]): Promise<void> {
    try {
      const timeoutMs = Math.ceil(Math.max(...batch.map(({ deadline }) => deadline)) - performance.now());
      if (timeoutMs <= 0)
        throw new QuorateError("unavailable", "the database has not finished the earlier reads in time");
      const isBackground = batch.every(({ options }) => options.isBackground === true);
      const options = batch.length === 1 ? batch[0]!.options : { isBackground };
      const reads = batch.map(({ read }) => read);
      const answers = await this.store.call("reads", reads, { ...options, timeoutMs });
      for (const [index, answer] of answers.entries()) batch[index]!.resolve(answer);
      this.waiting.unshift(...batch.slice(answers.length));
      if (answers.length < batch.length) this.wake();
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
  }
}
