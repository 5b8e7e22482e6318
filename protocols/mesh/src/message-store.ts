/**
 * The messages that applications publish, and the buffer in which every member keeps the recent ones. The buffer has
 * two uses: a member passes its contents to others that have lost them, and a message that arrives too early waits
 * there for its predecessors.
 *
 * A server usually publishes one small message in a turn of the event loop, so most batches have a single message. The
 * objects of such a batch take many times the memory of its data. The buffer therefore keeps each field in an array of
 * its own, and builds the objects again when a batch is read.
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
  /** The batch was published at this time or earlier, on this member's clock. */
  readonly publishedAt: number;
}

/** Says that a publisher's messages up to `last` are not kept, and were published at `publishedAt` or earlier. */
export interface Dropped {
  readonly last: number;
  readonly publishedAt: number;
}

/** What all stored batches of one publisher share. */
interface Origin {
  readonly publisher: Actor;
  readonly name: string;
  /** For each batch's first sequence number, how many batches the store had taken before that batch. */
  readonly positions: Map<number, number>;
}

/** The stored batches in the order of their arrival. A batch has the same index in every array. */
class Columns {
  readonly origin: Origin[] = [];
  readonly first: number[] = [];
  readonly writes: number[] = [];
  readonly storedAt: number[] = [];
  readonly publishedAt: number[] = [];
  /** The topic of the batch's first message. */
  readonly topic: string[] = [];
  /** The data of the batch's only message, or all its messages if it has several. */
  readonly content: (Publication["data"] | readonly Publication[])[] = [];
}

/** Estimates the memory that a message takes. The constant stands for the bookkeeping around its data. */
export function publicationBytes({ topic, data }: Publication): number {
  return 128 + topic.length + data.length;
}

export function batchBytes({ messages }: MessageBatch): number {
  return messages.reduce((sum, each) => sum + publicationBytes(each), 0);
}

export function lastOf({ first, messages }: MessageBatch): number {
  return first + messages.length - 1;
}

export class MessageStore {
  /** For each publisher, the latest of its messages that this member does not keep. */
  readonly dropped: Map<Actor, Dropped> = new Map();
  private readonly origins: Map<Actor, Origin> = new Map();
  private readonly columns: Columns = new Columns();
  /** How many batches have been dropped. A batch's index in the columns is its position minus this number. */
  private offset = 0;
  private readonly keptBytes: number;
  private bytes = 0;

  /**
   * @param keptBytes - The latest batches of this total size stay until they expire. The buffer may hold up to a third
   *   more.
   */
  constructor(keptBytes: number) {
    this.keptBytes = keptBytes;
  }

  get(publisher: Actor, first: number): MessageBatch | undefined {
    const index = this.indexOf(publisher, first);
    return index === undefined ? undefined : this.batchAt(index);
  }

  add(batch: MessageBatch, now: number, publishedAt: number): void {
    const { publisher, name, first, messages } = batch;
    if (this.indexOf(publisher, first) !== undefined) return;
    const bytes = batchBytes(batch);
    // When the buffer is full, free a quarter of it at once, so that the next batches fit without another eviction.
    if (this.bytes + bytes > (4 / 3) * this.keptBytes) this.dropWhile(() => this.bytes + bytes > this.keptBytes);
    const { columns } = this;
    const origin = this.origins.get(publisher) ?? { publisher, name, positions: new Map<number, number>() };
    this.origins.set(publisher, origin);
    origin.positions.set(first, this.offset + columns.first.length);
    columns.origin.push(origin);
    columns.first.push(first);
    columns.writes.push(batch.writes);
    columns.storedAt.push(now);
    columns.publishedAt.push(publishedAt);
    columns.topic.push(messages[0]!.topic);
    columns.content.push(messages.length === 1 ? messages[0]!.data : messages);
    this.bytes += bytes;
  }

  /** Drops the batches that were stored before `time`. */
  expire(time: number): void {
    this.dropWhile((storedAt) => storedAt < time);
  }

  /** Returns the lowest sequence number above `after` that is stored for a publisher, or Infinity if there is none. */
  firstAfter(publisher: Actor, after: number): number {
    if (this.indexOf(publisher, after + 1) !== undefined) return after + 1;
    let lowest = Infinity;
    for (const first of this.origins.get(publisher)?.positions.keys() ?? []) {
      if (first > after) lowest = Math.min(lowest, first);
    }
    return lowest;
  }

  /** Yields a publisher's consecutive batches from sequence number `first` on. */
  *run(publisher: Actor, first: number): Iterable<Stored> {
    let index = this.indexOf(publisher, first);
    while (index !== undefined) {
      const batch = this.batchAt(index);
      yield { batch, publishedAt: this.columns.publishedAt[index]! };
      index = this.indexOf(publisher, lastOf(batch) + 1);
    }
  }

  markDropped(publisher: Actor, last: number, publishedAt: number): void {
    if (last > (this.dropped.get(publisher)?.last ?? 0)) this.dropped.set(publisher, { last, publishedAt });
  }

  private indexOf(publisher: Actor, first: number): number | undefined {
    const position = this.origins.get(publisher)?.positions.get(first);
    return position === undefined ? undefined : position - this.offset;
  }

  private batchAt(index: number): MessageBatch {
    const { columns } = this;
    const { publisher, name } = columns.origin[index]!;
    const content = columns.content[index]!;
    const isSingle = typeof content === "string" || "byteLength" in content;
    const messages = isSingle ? [{ topic: columns.topic[index]!, data: content }] : content;
    return { publisher, name, first: columns.first[index]!, writes: columns.writes[index]!, messages };
  }

  /** Drops batches, oldest first, until `shouldDrop` returns false. */
  private dropWhile(shouldDrop: (storedAt: number) => boolean): void {
    const { columns } = this;
    let count = 0;
    for (; count < columns.first.length && shouldDrop(columns.storedAt[count]!); count++) {
      const batch = this.batchAt(count);
      const { publisher, positions } = columns.origin[count]!;
      positions.delete(batch.first);
      if (positions.size === 0) this.origins.delete(publisher);
      this.bytes -= batchBytes(batch);
      this.markDropped(publisher, lastOf(batch), columns.publishedAt[count]!);
    }
    // The cast is safe because every field of `Columns` is an array.
    for (const column of Object.values(columns) as unknown[][]) column.splice(0, count);
    this.offset += count;
  }
}
