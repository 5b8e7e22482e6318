/**
 * Holds received bytes until they are decoded. A chunk that contains only complete messages is not copied. Bytes that
 * were handed out are never overwritten, so views of them stay valid.
 */

/**
 * The buffer grows by at most this factor at a time. So a client that announces a long message but sends little of it
 * does not take up much memory.
 */
const MAX_GROWTH = 8;
const EMPTY = new Uint8Array(0);

export class ReceiveBuffer {
  private bytes: Uint8Array = EMPTY;
  private start = 0;
  private end = 0;
  /** The full length of the first, incomplete message if it is known, and otherwise 0. */
  expected = 0;

  get length(): number {
    return this.end - this.start;
  }

  /** All bytes that are not consumed yet. */
  view(): Uint8Array {
    return this.bytes.subarray(this.start, this.end);
  }

  push(chunk: Uint8Array): void {
    if (this.length === 0) {
      this.bytes = chunk;
      this.start = 0;
      this.end = chunk.length;
      return;
    }
    if (this.end + chunk.length > this.bytes.length) {
      const needed = this.length + chunk.length;
      const expected = this.expected > 0 ? this.expected : 2 * this.length;
      const most = MAX_GROWTH * this.length;
      // Skip zero-filling, because a large message arrives in many chunks and the buffer grows repeatedly.
      const larger = Buffer.allocUnsafeSlow(Math.max(needed, Math.min(expected, most)));
      larger.set(this.view());
      this.end = this.length;
      this.start = 0;
      this.bytes = larger;
    }
    this.bytes.set(chunk, this.end);
    this.end += chunk.length;
  }

  consume(count: number): void {
    this.start += count;
    this.expected = 0;
  }
}
