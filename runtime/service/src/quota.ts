/**
 * Limits the state that a service keeps in memory. Without a limit, a client that only adds data exhausts the memory.
 *
 * Pending writes count, since concurrent writes would all see the same state. The gateway reserves their bytes when it
 * accepts them, which may be long before it submits their commands. Pending writes of other nodes do not count.
 *
 * Nothing has to be reset: calls that add data are accepted again as soon as there is room. Calls that remove data
 * are always accepted.
 */

export class Quota {
  private readonly sizeOf: () => number;
  private readonly limitOf: () => number;
  private reserved = 0;

  /**
   * @param sizeOf - The size of the state in bytes. It is called for each write, so it must only read counters.
   * @param limitOf - The quota in the group's log; that of this member until there is one.
   */
  constructor(sizeOf: () => number, limitOf: () => number) {
    this.sizeOf = sizeOf;
    this.limitOf = limitOf;
  }

  /** Maximum size of the state in bytes. */
  get bytes(): number {
    return this.limitOf();
  }

  /** Whether the state and the pending writes together exceed the limit. The last accepted write may cross it. */
  get exceeded(): boolean {
    return this.sizeOf() + this.reserved > this.bytes;
  }

  /** Bytes of the accepted writes without an outcome. */
  get pendingBytes(): number {
    return this.reserved;
  }

  /** Counts a write that was accepted. */
  reserve(bytes: number): void {
    this.reserved += bytes;
  }

  /** Must be called once for each reservation, when its write has an outcome of any kind. */
  release(bytes: number): void {
    this.reserved -= bytes;
  }
}
