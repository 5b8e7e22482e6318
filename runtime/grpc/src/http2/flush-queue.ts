/**
 * Collects the connections that have output, and writes all of it at the end of the event-loop turn.
 *
 * One turn reads many requests from many sockets, and all responses of a connection are then sent with one write.
 * Connections share a pool of output buffers, since each needs a buffer only from its first response until the write
 * completes.
 */

import type { Turn } from "@quorate/net";

/** An object whose buffered output is written at the end of the current event-loop iteration. */
export interface Flushable {
  flush(): void;
}

/**
 * Size of a pooled output buffer. A connection with more output in one event-loop iteration allocates its own buffer.
 */
const outputBufferBytes = 65_536;

const maxPooledBuffers = 64;

/** The list of connections to flush, and the pool of their buffers. */
export class FlushQueue {
  private readonly turn: Pick<Turn, "atEnd">;
  private waiting: Flushable[] = [];
  /** An empty array that is swapped with `waiting` at each flush, to save an allocation. */
  private spare: Flushable[] = [];
  private readonly pool: Buffer[] = [];
  private readonly flush: () => void;

  constructor(turn: Pick<Turn, "atEnd">) {
    this.turn = turn;
    this.flush = () => this.flushAll();
  }

  /** Schedules a flush at the end of the current event-loop iteration. */
  add(flushable: Flushable): void {
    if (this.waiting.push(flushable) === 1) this.turn.atEnd(this.flush);
  }

  /** An output buffer of at least `bytes`. */
  take(bytes: number): Buffer {
    if (bytes > outputBufferBytes) return Buffer.allocUnsafeSlow(bytes);
    // When many connections have output at once, allocate only the bytes that each one needs. With a full-size buffer
    // each, one event sent to 10,000 connections would allocate 650 MB.
    if (this.waiting.length >= maxPooledBuffers) return Buffer.allocUnsafe(bytes);
    return this.pool.pop() ?? Buffer.allocUnsafeSlow(outputBufferBytes);
  }

  /** Returns a buffer to the pool, once its bytes are not used any more. */
  give(buffer: Buffer): void {
    if (buffer.length === outputBufferBytes && this.pool.length < maxPooledBuffers) {
      this.pool.push(buffer);
    }
  }

  private flushAll(): void {
    const flushing = this.waiting;
    this.waiting = this.spare;
    for (let i = 0; i < flushing.length; i++) flushing[i]!.flush();
    flushing.length = 0;
    this.spare = flushing;
  }
}
