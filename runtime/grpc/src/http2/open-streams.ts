/**
 * The open streams of a connection. A few bytes of headers open one, and the process ends if its heap is exhausted. So the
 * streams of all connections share a budget.
 */

import { PendingMap } from "@quorate/kernel";
import type { SharedBudget } from "@quorate/net";

import type { HeaderBlock } from "./header-block.ts";
import type { Http2Stream } from "./stream.ts";

export class OpenStreams {
  private readonly byId = new PendingMap<number, Http2Stream>();
  private readonly most: number;
  private readonly budget: SharedBudget;
  private heldBytes = 0;

  /** @param most - Maximum number of streams. */
  constructor(most: number, budget: SharedBudget) {
    this.most = most;
    this.budget = budget;
  }

  get size(): number {
    return this.byId.size;
  }

  get isFull(): boolean {
    return this.size >= this.most || !this.budget.allows(0, this.heldBytes);
  }

  get(id: number): Http2Stream | undefined {
    return this.byId.get(id);
  }

  values(): Iterable<Http2Stream> {
    return this.byId.values();
  }

  add(stream: Http2Stream, headers: HeaderBlock): void {
    // A short field takes about twice the size that HPACK counts.
    stream.heapBytes += 2 * headers.size;
    this.heldBytes += stream.heapBytes;
    this.budget.charge(stream.heapBytes);
    this.byId.set(stream.id, stream);
  }

  /** A stream that has ended at once was never added. */
  delete({ id, heapBytes }: Http2Stream): void {
    if (!this.byId.has(id)) return;
    this.byId.delete(id);
    this.heldBytes -= heapBytes;
    this.budget.give(heapBytes);
  }
}
