/**
 * The sending half of an HTTP/2 connection: its output buffer and its flow control (RFC 9113 §5.2, §6.9).
 *
 * Frames are written directly into the output buffer. Nearly every unary response fits into the flow-control windows,
 * and is written at once. Data that does not fit is queued in its stream. When the connection's window opens, the
 * waiting streams take turns, one frame each.
 *
 * While the socket holds more than `limits.transportBytes` of unsent output, no DATA is sent and no input is read.
 */

import type { Socket } from "node:net";

import type { SharedBudget } from "@quorate/net";

import {
  ConnectionError,
  defaultFrameBytes,
  defaultWindow,
  flag,
  frameHeaderBytes,
  frameType,
  Http2Code,
  maxWindow,
} from "./protocol.ts";
import type { Flushable, FlushQueue } from "./flush-queue.ts";
import type { Http2Limits } from "./limits.ts";

/** The part of a stream that the sender uses. */
export interface SendingStream {
  readonly id: number;
  /** The peer's flow-control window for this stream, in bytes. */
  sendWindow: number;
  /** Output that waits for a flow-control window, in sending order. */
  queue: Buffer[] | undefined;
  queuedBytes: number;
  /** Whether the stream is queued up for the connection-level flow-control window. */
  inLine: boolean;
  /** The frame that ends the stream. It is sent once the queue is empty. */
  trailers: Uint8Array | undefined;
  /** Called when the queue has become empty and the stream has not ended. */
  onWritable(): void;
  /** Called when END_STREAM has been written to the output buffer. */
  onSent(): void;
}

/** The part of the server that the sender uses. */
export interface OutboundHost {
  readonly flushQueue: FlushQueue;
  readonly limits: Pick<Http2Limits, "transportBytes" | "queuedBytes">;
  readonly queuedResponses: SharedBudget;
}

/** Up to this many bytes, a plain loop copies faster than `Uint8Array.set`. */
const loopBytes = 32;
/**
 * For a message above this size, gRPC's 5-byte prefix is sent in a frame of its own. That is cheaper than copying the
 * whole message just to put the prefix in front of it.
 */
const largeBytes = 128 << 10;

/** Writes frames to an output buffer, and flushes the buffer once per event-loop iteration. */
export class Outbound implements Flushable {
  private readonly socket: Socket;
  private readonly flushQueue: FlushQueue;
  private readonly transportLimit: number;
  private readonly queuedLimit: number;
  /** The memory budget that the send queues of all connections share. */
  private readonly memory: SharedBudget;
  /** The output buffer with the frames that have not been flushed yet, if there are any. */
  private buffer: Buffer | undefined;
  private length = 0;
  /** The buffer that the socket is writing; there is one write at a time. */
  private writing: Buffer | undefined;
  private writingBytes = 0;
  /** Whether a flush is scheduled for the end of this event-loop iteration. */
  private scheduled = false;
  /** The peer's window for the connection. */
  private window = defaultWindow;
  /** The window of new streams, according to the peer's SETTINGS. */
  initialWindow: number = defaultWindow;
  /** The maximum payload of a frame, according to the peer's SETTINGS. */
  maxFrame: number = defaultFrameBytes;
  /** Number of bytes in the queues of all streams. */
  queuedBytes = 0;
  /**
   * The streams that are waiting to send, in arrival order. Each has queued bytes and room in its own flow-control
   * window. Entries before `head` have already been served.
   */
  private ready: SendingStream[] = [];
  /** Index of the first waiting stream in `ready`. */
  private head = 0;
  private pumping = false;
  /**
   * Whether we have told the peer that our HPACK dynamic table has size 0. "due" means that the next header block must
   * begin with that size update (RFC 7541 §4.2).
   */
  private emptyTable: "unannounced" | "due" | "announced" = "unannounced";
  /**
   * Whether HEADERS or DATA have been sent since the client's last PING. If so, the client's next PING does not count
   * against its limit.
   */
  sentContent = false;
  private finished = false;
  /** Callbacks that will send large responses once the send queues have shrunk. */
  private readonly delayed: (() => void)[] = [];
  private isReleasing = false;
  private readonly written: (error?: Error | null) => void;
  /** Called when the socket has completed a write. */
  private readonly onWritable: () => void;
  /** Bytes written since the connection was opened. */
  totalBytes = 0;

  constructor(socket: Socket, host: OutboundHost, onWritable: () => void) {
    this.onWritable = onWritable;
    this.socket = socket;
    this.flushQueue = host.flushQueue;
    this.transportLimit = host.limits.transportBytes;
    this.queuedLimit = host.limits.queuedBytes;
    this.memory = host.queuedResponses;
    this.written = (error) => this.onWritten(error);
  }

  /** Whether the streams' send queues exceed this connection's limit, or its share of the server's memory budget. */
  get isFull(): boolean {
    return this.queuedBytes > this.queuedLimit || !this.memory.allows(0, this.queuedBytes);
  }

  /** Whether the send queues are so long that large responses should be delayed. */
  get isBackedUp(): boolean {
    return this.queuedBytes * 4 > this.queuedLimit || (this.queuedBytes > 0 && this.isFull);
  }

  /** Calls `respond` now if there is no backlog of output. Otherwise calls it once the send queues have shrunk. */
  whenRoom(respond: () => void): void {
    if (this.isBackedUp || this.delayed.length > 0) this.delayed.push(respond);
    else respond();
  }

  /** Number of bytes that the socket has not sent yet. */
  get transportBytes(): number {
    return this.length + this.writingBytes;
  }

  /**
   * Sends a whole unary response: headers, one gRPC message and trailers. `head` and `tail` are pre-encoded HEADERS
   * frames, whose stream id is filled in here. Returns false and sends nothing if flow control does not allow it.
   */
  unary(
    stream: SendingStream,
    head: Uint8Array,
    message: Uint8Array,
    start: number,
    end: number,
    tail: Uint8Array,
  ): boolean {
    const payload = end - start + 5;
    if (!this.canWrite(stream, payload) || this.emptyTable === "due") return false;
    let at = this.reserve(head.length + frameHeaderBytes + payload + tail.length);
    const out = this.buffer!;
    const id = stream.id;
    at = writeFrame(out, at, head, id);
    at = writeHeader(out, at, payload, frameType.data, 0, id);
    at = writeMessage(out, at, message, start, end);
    writeFrame(out, at, tail, id);
    this.window -= payload;
    stream.sendWindow -= payload;
    this.sentContent = true;
    stream.onSent();
    return true;
  }

  /** Sends a pre-encoded HEADERS frame, such as the standard response headers, after filling in the stream id. */
  headersFrame(stream: SendingStream, frame: Uint8Array): void {
    this.sentContent = true;
    if (this.emptyTable === "due") {
      this.headers(stream.id, frame.subarray(frameHeaderBytes), (frame[4]! & flag.endStream) !== 0);
      return;
    }
    const at = this.reserve(frame.length);
    writeFrame(this.buffer!, at, frame, stream.id);
  }

  /** Sends a header block, in as many frames as the peer's MAX_FRAME_SIZE requires. */
  headers(id: number, block: Uint8Array, endStream: boolean): void {
    this.sentContent = true;
    let rest = block;
    if (this.emptyTable === "due") {
      this.emptyTable = "announced";
      rest = Buffer.concat([Buffer.of(0x20), block]);
    }
    let type: number = frameType.headers;
    let flags: number = endStream ? flag.endStream : 0;
    for (;;) {
      const size = Math.min(rest.length, this.maxFrame);
      if (size === rest.length) flags |= flag.endHeaders;
      this.frame(type, flags, id, rest.subarray(0, size));
      if (size === rest.length) return;
      rest = rest.subarray(size);
      type = frameType.continuation;
      flags = 0;
    }
  }

  /**
   * Sends a gRPC message on a stream, or queues the part that cannot be sent yet. The bytes are copied before this
   * returns.
   */
  message(stream: SendingStream, message: Uint8Array, start: number, end: number): void {
    const payload = end - start + 5;
    if (this.canWrite(stream, payload)) {
      let at = this.reserve(frameHeaderBytes + payload);
      at = writeHeader(this.buffer!, at, payload, frameType.data, 0, stream.id);
      writeMessage(this.buffer!, at, message, start, end);
      this.window -= payload;
      stream.sendWindow -= payload;
      this.sentContent = true;
      return;
    }
    if (payload > largeBytes) {
      const prefix = Buffer.alloc(5);
      prefix.writeUInt32BE(end - start, 1);
      this.part(stream, prefix);
      this.part(stream, message.subarray(start, end));
      return;
    }
    const copy = Buffer.allocUnsafe(payload);
    writeMessage(copy, 0, message, start, end);
    this.enqueue(stream, copy);
  }

  /** Sends bytes on a stream without copying; the caller must not modify them afterwards. */
  bytes(stream: SendingStream, bytes: Buffer): void {
    if (bytes.length > 0) this.enqueue(stream, bytes);
  }

  /**
   * Sends a part of a message. The bytes are copied before this returns: straight into the output buffer as far as flow
   * control allows, and the rest into the stream's queue.
   */
  part(stream: SendingStream, bytes: Uint8Array): void {
    let start = 0;
    // Streams that are already waiting go first.
    while (stream.queuedBytes === 0 && this.head === this.ready.length) {
      const size = Math.min(bytes.length - start, stream.sendWindow, this.window, this.maxFrame);
      if (size <= 0 || this.transportBytes >= this.transportLimit) break;
      const at = this.reserve(frameHeaderBytes + size);
      const body = writeHeader(this.buffer!, at, size, frameType.data, 0, stream.id);
      this.buffer!.set(bytes.subarray(start, start + size), body);
      this.window -= size;
      stream.sendWindow -= size;
      this.sentContent = true;
      start += size;
    }
    if (start < bytes.length) this.enqueue(stream, Buffer.from(bytes.subarray(start)));
  }

  /**
   * Ends a stream once its queued data has been sent. `trailers` is a pre-encoded HEADERS frame or an empty DATA frame,
   * whose stream id is filled in here.
   */
  end(stream: SendingStream, trailers: Uint8Array): void {
    if (stream.queuedBytes > 0) {
      stream.trailers = trailers;
      return;
    }
    if (trailers[3] === frameType.headers) {
      this.headersFrame(stream, trailers);
    } else {
      const at = this.reserve(trailers.length);
      writeFrame(this.buffer!, at, trailers, stream.id);
    }
    stream.onSent();
  }

  /** Drops the queue of a stream after a reset or the end of its connection. */
  forget(stream: SendingStream): void {
    this.queuedBytes -= stream.queuedBytes;
    this.memory.give(stream.queuedBytes);
    this.release();
    stream.queuedBytes = 0;
    stream.queue = undefined;
    stream.trailers = undefined;
  }

  /** Sends a frame with a small payload. */
  frame(type: number, flags: number, id: number, payload: Uint8Array): void {
    const at = this.reserve(frameHeaderBytes + payload.length);
    const body = writeHeader(this.buffer!, at, payload.length, type, flags, id);
    this.buffer!.set(payload, body);
  }

  /** Sends a frame with one number as payload: WINDOW_UPDATE or RST_STREAM. */
  number(type: number, id: number, value: number): void {
    const at = this.reserve(frameHeaderBytes + 4);
    const body = writeHeader(this.buffer!, at, 4, type, 0, id);
    this.buffer!.writeUInt32BE(value, body);
  }

  /**
   * Applies the peer's limit for the size of HPACK's dynamic table. Our encoder never uses that table. But if the limit
   * shrinks, HPACK still requires our next header block to announce a smaller table.
   */
  limitTable(size: number): void {
    if (size < 4096 && this.emptyTable === "unannounced") this.emptyTable = "due";
  }

  /** Increases the connection's window after a WINDOW_UPDATE from the peer, and sends what now fits. */
  widen(bytes: number): void {
    this.window += bytes;
    if (this.window > maxWindow) {
      throw new ConnectionError(Http2Code.flowControlError, "the connection's window overflows");
    }
    this.pump();
  }

  /** Resumes sending a stream's queue, if the stream has queued bytes and its window is open. */
  widened(stream: SendingStream): void {
    if (stream.queuedBytes === 0 || stream.sendWindow <= 0 || stream.inLine) return;
    stream.inLine = true;
    this.ready.push(stream);
    this.pump();
  }

  /** Writes the buffered frames to the socket. If an earlier write is still in progress, they wait for it. */
  flush(): void {
    this.scheduled = false;
    const buffer = this.buffer;
    if (buffer === undefined || this.writing !== undefined) return;
    const length = this.length;
    this.buffer = undefined;
    this.length = 0;
    if (this.socket.destroyed || this.socket.writableEnded) {
      this.flushQueue.give(buffer);
      return;
    }
    this.totalBytes += length;
    this.writing = buffer;
    this.writingBytes = length;
    this.socket.write(buffer.subarray(0, length), this.written);
  }

  /** Closes the socket's sending side once all buffered output has been written. */
  finish(): void {
    this.finished = true;
    if (this.buffer === undefined && this.writing === undefined) this.socket.end();
  }

  private onWritten(error: Error | null | undefined): void {
    const buffer = this.writing;
    if (buffer === undefined) return;
    this.writing = undefined;
    this.writingBytes = 0;
    // Do not return the buffer to the pool after an error, because the operating system may still be using it.
    if (error) return;
    this.flushQueue.give(buffer);
    this.pump();
    this.onWritable();
    if (this.buffer === undefined) {
      if (this.finished) this.socket.end();
    } else if (!this.scheduled) {
      this.schedule();
    }
  }

  /** Reserves `bytes` in the output buffer and returns their position. */
  private reserve(bytes: number): number {
    const at = this.length;
    const needed = at + bytes;
    const buffer = this.buffer;
    if (buffer === undefined) {
      this.buffer = this.flushQueue.take(needed);
      if (!this.scheduled && this.writing === undefined) this.schedule();
    } else if (needed > buffer.length) {
      const larger = this.flushQueue.take(Math.max(needed, buffer.length * 2));
      buffer.copy(larger, 0, 0, at);
      this.flushQueue.give(buffer);
      this.buffer = larger;
    }
    this.length = needed;
    return at;
  }

  private schedule(): void {
    this.scheduled = true;
    this.flushQueue.add(this);
  }

  private canWrite(stream: SendingStream, payload: number): boolean {
    return (
      payload <= stream.sendWindow &&
      payload <= this.window &&
      payload <= this.maxFrame &&
      stream.queuedBytes === 0 &&
      this.length + this.writingBytes < this.transportLimit
    );
  }

  /** Resumes the next delayed response if the queues have room. Each response gets its own turn of the event loop. */
  private release(): void {
    if (this.isReleasing || this.delayed.length === 0 || this.isBackedUp) return;
    this.isReleasing = true;
    setImmediate(() => {
      this.isReleasing = false;
      this.delayed.shift()?.();
      this.release();
    });
  }

  private enqueue(stream: SendingStream, bytes: Buffer): void {
    (stream.queue ??= []).push(bytes);
    stream.queuedBytes += bytes.length;
    this.queuedBytes += bytes.length;
    this.memory.charge(bytes.length);
    this.widened(stream);
  }

  /** Sends one frame of each waiting stream in turn, while the connection's window allows it. */
  private pump(): void {
    if (this.pumping || this.head === this.ready.length) return;
    this.pumping = true;
    while (this.head < this.ready.length && this.window > 0 && this.length + this.writingBytes < this.transportLimit) {
      this.sendQueued(this.ready[this.head++]!);
      if (this.head >= 1024) {
        this.ready = this.ready.slice(this.head);
        this.head = 0;
      }
    }
    this.pumping = false;
    if (this.head === this.ready.length) {
      this.ready.length = 0;
      this.head = 0;
    }
  }

  /**
   * Sends one frame of a stream's queue. The frame never reaches into the next buffer, so that each message begins in a
   * frame of its own. gRPC does not require that, but grpc-go does it, and Erlang's eetcd loses messages otherwise.
   */
  private sendQueued(stream: SendingStream): void {
    const queue = stream.queue ?? [];
    const [first] = queue;
    const size = Math.min(first?.length ?? 0, stream.sendWindow, this.window, this.maxFrame);
    if (size <= 0) {
      stream.inLine = false;
      return;
    }
    let at = this.reserve(frameHeaderBytes + size);
    at = writeHeader(this.buffer!, at, size, frameType.data, 0, stream.id);
    first!.copy(this.buffer!, at, 0, size);
    if (size === first!.length) queue.shift();
    else queue[0] = first!.subarray(size);
    this.window -= size;
    stream.sendWindow -= size;
    stream.queuedBytes -= size;
    this.queuedBytes -= size;
    this.memory.give(size);
    this.release();
    this.sentContent = true;
    if (stream.queuedBytes > 0) {
      this.ready.push(stream);
      return;
    }
    stream.inLine = false;
    if (stream.trailers === undefined) stream.onWritable();
    else this.end(stream, stream.trailers);
  }
}

/** Writes a frame header and returns the position of its payload. */
function writeHeader(out: Uint8Array, at: number, length: number, type: number, flags: number, id: number): number {
  out[at] = length >>> 16;
  out[at + 1] = length >>> 8;
  out[at + 2] = length;
  out[at + 3] = type;
  out[at + 4] = flags;
  out[at + 5] = id >>> 24;
  out[at + 6] = id >>> 16;
  out[at + 7] = id >>> 8;
  out[at + 8] = id;
  return at + frameHeaderBytes;
}

/** Writes a complete frame with the stream id filled in, and returns the position after it. */
function writeFrame(out: Uint8Array, at: number, frame: Uint8Array, id: number): number {
  const length = frame.length;
  out.set(frame, at);
  out[at + 5] = id >>> 24;
  out[at + 6] = id >>> 16;
  out[at + 7] = id >>> 8;
  out[at + 8] = id;
  return at + length;
}

/** Writes an uncompressed gRPC message with its prefix of five bytes, and returns the position after it. */
function writeMessage(out: Uint8Array, at: number, message: Uint8Array, start: number, end: number): number {
  const length = end - start;
  out[at] = 0;
  out[at + 1] = length >>> 24;
  out[at + 2] = length >>> 16;
  out[at + 3] = length >>> 8;
  out[at + 4] = length;
  const body = at + 5;
  if (length > loopBytes) out.set(message.subarray(start, end), body);
  else for (let i = 0; i < length; i++) out[body + i] = message[start + i]!;
  return body + length;
}
