/**
 * Services without a worker thread share the main thread's heap, and the node crashes if that heap runs out. So their
 * states have a common budget. While it is exceeded, all these services reject writes that add data, whatever their own
 * quotas allow.
 */

import { heapPart } from "@quorate/net";

export class HeapBudget {
  private readonly bytes: number;
  private readonly states: Set<() => number> = new Set();

  constructor(bytes: number) {
    this.bytes = bytes;
  }

  /**
   * Counts a service's state against the budget until the returned function is called.
   * @param heapBytes - Returns the state's estimated size on the heap. It is called for each write, so it must only
   *   read counters.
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

/**
 * The budget for all states in this thread: half of its heap, which leaves the rest for requests and snapshots.
 * `NODE_OPTIONS=--max-old-space-size=MB` changes the heap's size.
 */
export const heapBudget: HeapBudget = new HeapBudget(heapPart(1 / 2));
