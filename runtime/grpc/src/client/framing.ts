/**
 * gRPC's message framing. In the body of a call, each message is preceded by a compression flag, which we do not use,
 * and by its length.
 */

const HEAD_BYTES = 5;

export function framed(message: Uint8Array): Buffer {
  const frame = Buffer.allocUnsafe(HEAD_BYTES + message.length);
  frame[0] = 0;
  frame.writeUInt32BE(message.length, 1);
  frame.set(message, HEAD_BYTES);
  return frame;
}

/** Joins the chunks of a body, and passes each complete message on. */
export class MessageReader {
  private readonly onMessage: (bytes: Buffer) => void;
  /** Chunks of an incomplete message, and their total length. */
  private chunks: Buffer[] = [];
  private length = 0;

  constructor(onMessage: (bytes: Buffer) => void) {
    this.onMessage = onMessage;
  }

  read(chunk: Buffer): void {
    this.chunks.push(chunk);
    this.length += chunk.length;
    while (this.length >= this.needed()) {
      const end = this.needed();
      const all = this.chunks.length === 1 ? this.chunks[0]! : Buffer.concat(this.chunks);
      const rest = all.subarray(end);
      this.chunks = rest.length === 0 ? [] : [rest];
      this.length = rest.length;
      this.onMessage(all.subarray(HEAD_BYTES, end));
    }
  }

  /**
   * Returns how many bytes must be buffered to read the next message, including its 5-byte prefix. Returns 5 while the
   * prefix itself is incomplete.
   */
  private needed(): number {
    if (this.length < HEAD_BYTES) return HEAD_BYTES;
    if (this.chunks[0]!.length < HEAD_BYTES) this.chunks = [Buffer.concat(this.chunks)];
    return HEAD_BYTES + this.chunks[0]!.readUInt32BE(1);
  }
}
