/**
 * The open streams of a connection. A client can open a stream with a few bytes of headers, and the process crashes if
 * its heap is exhausted. The streams of all connections therefore share a memory budget.
 */

import { PendingMap } from "@quorate/kernel";
import type { SharedBudget } from "@quorate/net";

import type { HeaderBlock } from "./header-block.ts";
import type { Http2Stream } from "./stream.ts";

export class OpenStreams {
  private readonly byId = new PendingMap<number, Http2Stream>();
  private readonly maxStreams: number;
  private readonly budget: SharedBudget;
  private heldBytes = 0;

  /** @param maxStreams - Maximum number of streams. */
  constructor(maxStreams: number, budget: SharedBudget) {
    this.maxStreams = maxStreams;
    this.budget = budget;
  }

  get size(): number {
    return this.byId.size;
  }

  get isFull(): boolean {
    return this.size >= this.maxStreams || !this.budget.allows(0, this.heldBytes);
  }

  get(id: number): Http2Stream | undefined {
    return this.byId.get(id);
  }

  values(): Iterable<Http2Stream> {
    return this.byId.values();
  }

  add(stream: Http2Stream, headers: HeaderBlock): void {
    // A short header field takes about twice as much heap as the size that HPACK counts for it.
    stream.heapBytes += 2 * headers.size;
    this.heldBytes += stream.heapBytes;
    this.budget.charge(stream.heapBytes);
    this.byId.set(stream.id, stream);
  }

  /**
   * Removes a stream and returns its memory to the budget. A stream that closed while it was being opened was never
   * added, and is ignored.
   */
  delete({ id, heapBytes }: Http2Stream): void {
    if (!this.byId.has(id)) return;
    this.byId.delete(id);
    this.heldBytes -= heapBytes;
    this.budget.give(heapBytes);
  }
}
