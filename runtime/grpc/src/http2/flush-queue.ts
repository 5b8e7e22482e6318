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
 * Size of a pooled output buffer. A connection with more output in one event-loop iteration gets a larger one.
 */
const outputBufferBytes = 65_536;

const maxPooledBuffers = 64;

/**
 * Limits for the pool of larger buffers. A long response fills one buffer while the socket writes another. Without the
 * pool, such a response would allocate twice its own size in new buffers, and the operating system would have to clear
 * all that memory.
 */
const maxLargeBuffers = 2;
const maxLargeBytes = 2 << 20;

/** The list of connections to flush, and the pool of their buffers. */
export class FlushQueue {
  private readonly turn: Pick<Turn, "atEnd">;
  private waiting: Flushable[] = [];
  /** An empty array that is swapped with `waiting` at each flush, to save an allocation. */
  private spare: Flushable[] = [];
  private readonly pool: Buffer[] = [];
  private readonly largePool: Buffer[] = [];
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
    if (bytes > outputBufferBytes) {
      // A pooled buffer that is too small is dropped, so that the pool adapts to the size in demand.
      const pooled = this.largePool.pop();
      return pooled !== undefined && pooled.length >= bytes ? pooled : Buffer.allocUnsafeSlow(bytes);
    }
    // When many connections have output at once, allocate only the bytes that each one needs. With a full-size buffer
    // each, one event sent to 10,000 connections would allocate 650 MB.
    if (this.waiting.length >= maxPooledBuffers) return Buffer.allocUnsafe(bytes);
    return this.pool.pop() ?? Buffer.allocUnsafeSlow(outputBufferBytes);
  }

  /** Returns a buffer to the pool, once its bytes are not used any more. */
  give(buffer: Buffer): void {
    if (buffer.length === outputBufferBytes && this.pool.length < maxPooledBuffers) {
      this.pool.push(buffer);
    } else if (buffer.length > outputBufferBytes && buffer.length <= maxLargeBytes) {
      if (this.largePool.push(buffer) > maxLargeBuffers) this.largePool.shift();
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
