/**
 * Splits the chunks that a socket delivers into HTTP/2 frames (RFC 9113 §4.1).
 *
 * A frame that lies within one chunk is passed on without copying. A frame that spans chunks is copied to a buffer of
 * exactly its size, so at most one frame is buffered. That buffer is never reused, so views of a payload stay valid.
 */

import { ConnectionError, frameHeaderBytes, Http2Code } from "./protocol.ts";

/** Receives the frames; may throw {@link ConnectionError}. */
export interface FrameSink {
  /** False once the connection has ended: further input is ignored. */
  readonly reading: boolean;
  onFrame(type: number, flags: number, id: number, chunk: Buffer, start: number, end: number): void;
}

/** Passes frames to a {@link FrameSink}. */
export class FrameReader {
  private readonly sink: FrameSink;
  private readonly maxFrame: number;
  /**
   * Buffer for a frame that spans several chunks. At first it only fits the frame header. It is enlarged once the
   * header gives the frame's length.
   */
  private frame: Buffer | undefined;
  private filled = 0;

  constructor(sink: FrameSink, maxFrame: number) {
    this.sink = sink;
    this.maxFrame = maxFrame;
  }

  /** Number of buffered bytes of the incomplete frame. */
  get heldBytes(): number {
    return this.frame?.length ?? 0;
  }

  /** Reads `chunk` from `offset` on. */
  push(chunk: Buffer, offset: number): void {
    let at = offset;
    while (this.frame !== undefined && at < chunk.length) at = this.fill(chunk, at);
    const limit = chunk.length - frameHeaderBytes;
    while (at <= limit && this.sink.reading) {
      const end = at + frameHeaderBytes + this.lengthAt(chunk, at);
      if (end > chunk.length) break;
      this.emit(chunk, at, end);
      at = end;
    }
    if (at < chunk.length && this.sink.reading) this.keep(chunk, at);
  }

  private keep(chunk: Buffer, at: number): void {
    const rest = chunk.length - at;
    const whole = rest < frameHeaderBytes ? 0 : this.lengthAt(chunk, at);
    this.frame = Buffer.allocUnsafe(frameHeaderBytes + whole);
    this.filled = chunk.copy(this.frame, 0, at);
  }

  /** Adds bytes to the incomplete frame and passes it on when it is complete; returns the new position in the chunk. */
  private fill(chunk: Buffer, at: number): number {
    let frame = this.frame!;
    const part = chunk.copy(frame, this.filled, at);
    this.filled += part;
    if (this.filled < frame.length) return at + part;
    const whole = frameHeaderBytes + this.lengthAt(frame, 0);
    if (whole > frame.length) {
      const larger = Buffer.allocUnsafe(whole);
      frame.copy(larger);
      frame = this.frame = larger;
      return at + part;
    }
    this.frame = undefined;
    this.filled = 0;
    if (this.sink.reading) this.emit(frame, 0, whole);
    return at + part;
  }

  private lengthAt(chunk: Buffer, at: number): number {
    const length = (chunk[at]! << 16) | (chunk[at + 1]! << 8) | chunk[at + 2]!;
    if (length > this.maxFrame) {
      throw new ConnectionError(Http2Code.frameSizeError, `a frame of ${length} bytes is too large`);
    }
    return length;
  }

  private emit(chunk: Buffer, at: number, end: number): void {
    const id = ((chunk[at + 5]! & 0x7f) << 24) | (chunk[at + 6]! << 16) | (chunk[at + 7]! << 8) | chunk[at + 8]!;
    this.sink.onFrame(chunk[at + 3]!, chunk[at + 4]!, id, chunk, at + frameHeaderBytes, end);
  }
}
