/**
 * A gRPC message that arrives in parts: five bytes of prefix, then the body.
 *
 * The body's buffer starts small and doubles as bytes arrive, so that a large length alone allocates no memory.
 */

const prefixBytes = 5;
const firstBytes = 32_768;

/** Joins the parts of one message. */
export class PartialMessage {
  /** The compression flag, once the prefix is complete. */
  compressed = 0;
  /** Length of the body, or -1 until the prefix is complete. */
  length = -1;
  private readonly prefix: Buffer = Buffer.alloc(prefixBytes);
  private body: Buffer = this.prefix;
  private filled = 0;

  /** Number of bytes that are allocated for the body so far. */
  get heldBytes(): number {
    return this.body.length;
  }

  /** The message's body, or undefined while it is incomplete. */
  get message(): Buffer | undefined {
    if (this.length < 0 || this.filled < this.length) return undefined;
    return this.body.subarray(0, this.length);
  }

  /** Adds bytes to the prefix, or after it to the body; returns the new position in the chunk. */
  push(chunk: Buffer, start: number, end: number): number {
    if (this.length < 0) return this.pushPrefix(chunk, start, end);
    const part = Math.min(this.length - this.filled, end - start);
    if (this.filled + part > this.body.length) {
      const size = Math.max(this.filled + part, this.body.length * 2);
      const larger = Buffer.allocUnsafeSlow(Math.min(this.length, size));
      this.body.copy(larger, 0, 0, this.filled);
      this.body = larger;
    }
    chunk.copy(this.body, this.filled, start, start + part);
    this.filled += part;
    return start + part;
  }

  private pushPrefix(chunk: Buffer, start: number, end: number): number {
    const part = chunk.copy(this.prefix, this.filled, start, end);
    this.filled += part;
    if (this.filled === prefixBytes) {
      this.compressed = this.prefix[0]!;
      this.length = this.prefix.readUInt32BE(1);
      this.body = Buffer.allocUnsafeSlow(Math.min(this.length, firstBytes));
      this.filled = 0;
    }
    return start + part;
  }
}
