/**
 * Collects the connections that have output, and writes all of it at the end of the event-loop turn.
 *
 * One turn reads many requests from many sockets, and all responses of a connection are then sent with one write.
 * Connections share a pool of output buffers, since each needs a buffer only from its first response until the write
 * completes.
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
  /** The emptied list from the previous turn, which is reused to save an allocation. */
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
    // Allocate only what is needed when many connections have output. With full-size buffers, one event sent to 10,000
    // connections would allocate 650 MB.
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
