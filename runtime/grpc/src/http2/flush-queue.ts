/**
 * Collects the connections with output, and writes all of it at the end of the event-loop turn.
 *
 * A turn reads many requests from many sockets; all responses of a connection are sent with one write. Connections
 * share a pool of output buffers, since each needs one only between its first response and the completion of the
 * write.
 */

import type { Turn } from "@quorate/net";

/** An object with output to write at the end of the turn. */
export interface Flushable {
  flush(): void;
}

/** Size of a pooled output buffer; a connection that needs more in one turn allocates its own. */
const outputBufferBytes = 65_536;

const maxPooledBuffers = 64;

/** The list of connections to flush, and the pool of their buffers. */
export class FlushQueue {
  private readonly turn: Pick<Turn, "atEnd">;
  private waiting: Flushable[] = [];
  /** The last list of connections, reused for the next turn. */
  private spare: Flushable[] = [];
  private readonly pool: Buffer[] = [];
  private readonly flush: () => void;

  constructor(turn: Pick<Turn, "atEnd">) {
    this.turn = turn;
    this.flush = () => this.flushAll();
  }

  /** Schedules a flush at the end of this turn. */
  add(flushable: Flushable): void {
    if (this.waiting.push(flushable) === 1) this.turn.atEnd(this.flush);
  }

  /** An output buffer of at least `bytes`. */
  take(bytes: number): Buffer {
    if (bytes > outputBufferBytes) return Buffer.allocUnsafeSlow(bytes);
    // One event for 10,000 connections would allocate 650 MB.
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
