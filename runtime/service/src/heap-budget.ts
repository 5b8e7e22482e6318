/**
 * Services without a thread of their own share the heap of the node, and the node ends if it is exhausted. So all of them
 * reject additions while their states together exceed a part of it, whatever their quotas.
 */

import { heapPart } from "@quorate/net";

export class HeapBudget {
  private readonly bytes: number;
  private readonly states: Set<() => number> = new Set();

  constructor(bytes: number) {
    this.bytes = bytes;
  }

  /**
   * Counts a state until the returned function is called.
   * @param heapBytes - Its estimated size in the heap. It is called for each write, so it must only read counters.
   */
  add(heapBytes: () => number): () => void {
    this.states.add(heapBytes);
    return () => void this.states.delete(heapBytes);
  }

  get isExceeded(): boolean {
    let total = 0;
    for (const heapBytes of this.states) total += heapBytes();
    return total > this.bytes;
  }
}

/** Half of this thread's heap; the rest is for requests and snapshots. NODE_OPTIONS=--max-old-space-size=MB changes it. */
export const heapBudget: HeapBudget = new HeapBudget(heapPart(1 / 2));
