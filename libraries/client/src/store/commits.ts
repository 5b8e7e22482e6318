/**
 * Lets one client's concurrent writes share a transaction. Writes of keys commit one after the other, and each
 * transaction waits for the disk and the standby, so a few thousand at once would otherwise run out of time. Each write
 * still gets its own revision and result.
 *
 * The writes of one step are sent at once if no others are under way. Those that come up meanwhile form the next batch.
 * A batch is tried only once, because each of its writes has its own signal and timeout. If it was certainly not
 * executed, they go on separately.
 */

import { atMost, detached, type Limit, QuorateError, requestMs, waitFor } from "@quorate/calls";

import type { Committed } from "../backend.ts";
import type { Store, StoreCommit, StoreOptions } from "./store.ts";

interface Write {
  readonly commit: StoreCommit;
  readonly bytes: number;
  readonly limit: Limit | undefined;
  /** When the write's timeout ends, on the clock of `performance.now`. */
  readonly deadline: number;
  readonly resolve: (result: Promise<Committed>) => void;
}

/** The limits on a batch's writes and bytes. The write that reaches either limit is the last one in its batch. */
const MOST = { writes: 100, bytes: 100_000 };
/** The next batch waits at most this long for the one before, whose connection may be half-open. */
const BATCH_WAIT_MS = 1000;
const NO_RETRY = AbortSignal.abort();

export class Commits {
  private readonly store: Store;
  private readonly timeoutMs: number;
  private readonly waiting: Write[] = [];
  private isSending = false;

  constructor(store: Store, timeoutMs: number) {
    this.store = store;
    this.timeoutMs = timeoutMs;
  }

  /** @param bytes - The size of the commit's keys and values. */
  add(commit: StoreCommit, bytes: number, limit: Limit | undefined): Promise<Committed> {
    return new Promise((resolve) => {
      this.waiting.push({
        commit,
        bytes,
        limit,
        deadline: performance.now() + requestMs(this.timeoutMs, limit),
        resolve,
      });
      if (!this.isSending) detached(() => queueMicrotask(() => void this.sendAll()));
      this.isSending = true;
    });
  }

  private async sendAll(): Promise<void> {
    for (let batch = this.take(); batch.length > 0; batch = this.take()) {
      const results = batch.length === 1 ? [this.sendAlone(batch[0]!)] : this.sendTogether(batch);
      for (const [index, { resolve }] of batch.entries()) resolve(results[index]!);
      await atMost(Math.min(BATCH_WAIT_MS, this.timeoutMs), Promise.allSettled(results));
    }
    this.isSending = false;
  }

  /** Removes the next batch from the waiting writes, and rejects those that have given up. */
  private take(): readonly Write[] {
    const batch: Write[] = [];
    for (let bytes = 0; this.waiting.length > 0 && batch.length < MOST.writes && bytes < MOST.bytes;) {
      const write = this.waiting.shift()!;
      if (write.limit?.signal.aborted === true || leftMs(write) <= 0) {
        write.resolve(
          Promise.reject(new QuorateError("unavailable", "the database has not finished the earlier writes in time")),
        );
        continue;
      }
      batch.push(write);
      bytes += write.bytes;
    }
    return batch;
  }

  private async sendAlone(write: Write): Promise<Committed> {
    return (await this.send([write], { limit: write.limit }))[0]!;
  }

  private sendTogether(batch: readonly Write[]): readonly Promise<Committed>[] {
    const sent = this.send(batch, { signal: NO_RETRY });
    return batch.map(async (write, index) => {
      const wait = () => waitFor(sent, { timeoutMs: leftMs(write) }, "no answer", "unknown");
      try {
        return (await (write.limit?.attempt(true, wait) ?? wait()))[index]!;
      } catch (error) {
        if (error instanceof QuorateError && error.outcome === "never" && leftMs(write) > 0)
          return this.sendAlone(write);
        throw error;
      }
    });
  }

  private send(batch: readonly Write[], options: StoreOptions): Promise<readonly Committed[]> {
    return this.store.call(
      "commit",
      batch.map(({ commit }) => commit),
      { ...options, timeoutMs: Math.max(...batch.map(leftMs)) },
    );
  }
}

function leftMs({ deadline }: Write): number {
  return Math.ceil(deadline - performance.now());
}
