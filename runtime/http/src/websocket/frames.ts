/**
 * Encodes a server's WebSocket frames (RFC 6455, §5.2), for services that write to the socket directly and bypass the
 * WebSocket library. A server's frames have no mask, so the same bytes can be sent to many clients.
 */

/** The first byte of a frame with a whole message. */
const FIRST_BYTE = { text: 0x81, binary: 0x82 } as const;
const EXTENDED_16 = 126;
const EXTENDED_64 = 127;

/** Maximum length of a frame's header. */
const FRAME_HEAD_BYTES = 10;

/** Writes a frame's header, and returns the position of its payload. */
function writeFrameHead(frames: Buffer, at: number, type: keyof typeof FIRST_BYTE, length: number): number {
  frames[at] = FIRST_BYTE[type];
  if (length < EXTENDED_16) {
    frames[at + 1] = length;
    return at + 2;
  }
  if (length < 1 << 16) {
    frames[at + 1] = EXTENDED_16;
    return frames.writeUInt16BE(length, at + 2);
  }
  frames[at + 1] = EXTENDED_64;
  return frames.writeBigUInt64BE(BigInt(length), at + 2);
}

/** Encodes messages as binary frames, each with `prefix` before it. */
export function framesOf(messages: readonly Uint8Array[], prefix: Uint8Array): Buffer {
  let size = 0;
  for (const message of messages) size += FRAME_HEAD_BYTES + prefix.length + message.length;
  const frames = Buffer.allocUnsafe(size);
  let at = 0;
  for (const message of messages) {
    const length = prefix.length + message.length;
    at = writeFrameHead(frames, at, "binary", length);
    frames.set(prefix, at);
    frames.set(message, at + prefix.length);
    at += length;
  }
  return frames.subarray(0, at);
}

/** Encodes a text as one frame, which takes one write. The WebSocket library would need two writes for each message. */
export function textFrame(text: string): Buffer {
  const length = Buffer.byteLength(text);
  const frame = Buffer.allocUnsafe(FRAME_HEAD_BYTES + length);
  const start = writeFrameHead(frame, 0, "text", length);
  frame.write(text, start);
  return frame.subarray(0, start + length);
}
