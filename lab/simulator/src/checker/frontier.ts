/**
 * The queue of the breadth-first search. It holds the states of one depth, packed one after another into chunks of
 * integers.
 */

import type { PackedState } from "./space.ts";

const CHUNK = 1 << 16;
/**
 * Each queued state starts with a header of this many integers: the state's id, its length, and the two halves of its
 * fingerprint.
 */
const HEAD = 4;
const READ = new Int32Array(0);

export class Frontier {
  count = 0;
  private readonly chunks: Int32Array[] = [];
  /** Number of used integers in the last chunk. */
  private used = 0;
  private readingChunk = 0;
  private readingAt = 0;

  push(number: number, { data, at, length, low, high }: PackedState): void {
    const room = HEAD + length;
    let chunk = this.chunks.at(-1);
    if (chunk === undefined || this.used + room > chunk.length) {
      // A -1 in place of the next record marks the end of a chunk.
      if (chunk !== undefined && this.used < chunk.length) chunk[this.used] = -1;
      chunk = new Int32Array(Math.max(CHUNK, room));
      this.chunks.push(chunk);
      this.used = 0;
    }
    chunk[this.used] = number;
    chunk[this.used + 1] = length;
    chunk[this.used + 2] = low;
    chunk[this.used + 3] = high;
    for (let i = 0; i < length; i++) chunk[this.used + HEAD + i] = data[at + i]!;
    this.used += room;
    this.count++;
  }

  /** Reads the next state into `body`, which is valid until the next read. Returns the state's id. */
  read(body: PackedState): number {
    let chunk = this.chunks[this.readingChunk]!;
    if (this.readingAt >= chunk.length || chunk[this.readingAt] === -1) {
      // Drop the chunk that has been read, so that its memory can be freed.
      this.chunks[this.readingChunk] = READ;
      chunk = this.chunks[++this.readingChunk]!;
      this.readingAt = 0;
    }
    const at = this.readingAt;
    body.data = chunk;
    body.at = at + HEAD;
    body.length = chunk[at + 1]!;
    body.low = chunk[at + 2]!;
    body.high = chunk[at + 3]!;
    this.readingAt = at + HEAD + body.length;
    return chunk[at]!;
  }
}
