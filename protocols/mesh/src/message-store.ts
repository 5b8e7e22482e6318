/**
 * The messages that applications publish, and the buffer in which every member keeps the recent ones. The buffer has
 * two uses: a member passes its contents to others that have lost them, and a message that arrives too early waits
 * there for its predecessors.
 */

import type { Actor } from "@quorate/clocks";

export interface Publication {
  readonly topic: string;
  /** The message: JSON text, or the application's own bytes. */
  readonly data: string | Uint8Array;
}

/** Consecutive messages of one publisher, which travel together. A batch is never split or merged. */
export interface MessageBatch {
  readonly publisher: Actor;
  /** The publisher's display name. The batch carries it because it may arrive before the news of the publisher does. */
  readonly name: string;
  /** The sequence number of the first message. Each publisher numbers its messages from 1. */
  readonly first: number;
  /** How many changes the publisher had made before. No member delivers the batch until it has them (mesh-R26). */
  readonly writes: number;
  readonly messages: readonly Publication[];
}

export interface Stored {
  readonly batch: MessageBatch;
  readonly bytes: number;
  readonly storedAt: number;
  /** The batch was published at this time or earlier, on this member's clock. */
  readonly publishedAt: number;
}

/** Says that a publisher's messages up to `last` are not kept, and were published at `publishedAt` or earlier. */
export interface Dropped {
  readonly last: number;
  readonly publishedAt: number;
}

/** The memory that a stored batch takes besides its messages. Most batches have only one message. */
const BATCH_OVERHEAD_BYTES = 256;

/** Estimates the memory that a message takes. The constant stands for the objects around its data. */
export function publicationBytes({ topic, data }: Publication): number {
  return 128 + topic.length + data.length;
}

export function lastOf({ first, messages }: MessageBatch): number {
  return first + messages.length - 1;
}

export class MessageStore {
  /** For each publisher, the latest of its messages that this member does not keep. */
  readonly dropped: Map<Actor, Dropped> = new Map();
  /** The batches by publisher and first sequence number, in the order of their arrival. */
  private readonly batches: Map<string, Stored> = new Map();
  private readonly limitBytes: number;
  private bytes = 0;

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  get(publisher: Actor, first: number): MessageBatch | undefined {
    return this.batches.get(`${publisher}.${first}`)?.batch;
  }

  add(batch: MessageBatch, now: number, publishedAt: number): void {
    const key = `${batch.publisher}.${batch.first}`;
    if (this.batches.has(key)) return;
    const bytes = batch.messages.reduce((sum, each) => sum + publicationBytes(each), BATCH_OVERHEAD_BYTES);
    // When the buffer is full, free a quarter of it at once, so that the next batches fit without another eviction.
    if (this.bytes + bytes > this.limitBytes) this.dropWhile(() => this.bytes + bytes > 0.75 * this.limitBytes);
    this.batches.set(key, { batch, bytes, storedAt: now, publishedAt });
    this.bytes += bytes;
  }

  /** Drops the batches that were stored before `time`. */
  expire(time: number): void {
    this.dropWhile(({ storedAt }) => storedAt < time);
  }

  /** Returns the lowest sequence number above `after` that is stored for a publisher, or Infinity if there is none. */
  firstAfter(publisher: Actor, after: number): number {
    if (this.get(publisher, after + 1) !== undefined) return after + 1;
    let lowest = Infinity;
    for (const { batch } of this.batches.values()) {
      if (batch.publisher === publisher && batch.first > after) lowest = Math.min(lowest, batch.first);
    }
    return lowest;
  }

  /** Returns a publisher's consecutive batches from sequence number `first` on, up to about `limitBytes`. */
  run(publisher: Actor, first: number, limitBytes: number): readonly Stored[] {
    const run: Stored[] = [];
    let stored = this.batches.get(`${publisher}.${first}`);
    for (let bytes = 0; stored !== undefined && bytes < limitBytes;) {
      run.push(stored);
      bytes += stored.bytes;
      stored = this.batches.get(`${publisher}.${lastOf(stored.batch) + 1}`);
    }
    return run;
  }

  markDropped(publisher: Actor, last: number, publishedAt: number): void {
    if (last > (this.dropped.get(publisher)?.last ?? 0)) this.dropped.set(publisher, { last, publishedAt });
  }

  private dropWhile(shouldDrop: (oldest: Stored) => boolean): void {
    for (const [key, stored] of this.batches) {
      if (!shouldDrop(stored)) return;
      this.batches.delete(key);
      this.bytes -= stored.bytes;
      this.markDropped(stored.batch.publisher, lastOf(stored.batch), stored.publishedAt);
    }
  }
}
