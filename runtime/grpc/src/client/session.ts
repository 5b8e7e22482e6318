/**
 * The client's end of an HTTP/2 connection (RFC 9113), on the frame reader and the HPACK code of our server. With
 * `node:http2`, a call costs the client three to four times as much processor time
 * (docs/internals/design.md#http2-is-our-own).
 *
 * It is much smaller than the server's end, because it has chosen its peer and so needs no defence against floods.
 * Calls only record what they want to send. Once in each turn of the event loop, {@link Http2Session.flush} turns that
 * into frames, as far as the server's limits allow, and writes them all at once.
 */

import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import { setImmediate } from "node:timers";

import { FrameReader, type FrameSink } from "../http2/frame-reader.ts";
import { HeaderFragments } from "../http2/header-fragments.ts";
import { HpackDecoder } from "../http2/hpack-decoder.ts";
import { encodeHeaders } from "../http2/hpack-encoder.ts";
import {
  ConnectionError,
  defaultFrameBytes,
  defaultWindow,
  flag,
  frameHeaderBytes,
  frameType,
  Http2Code,
  preface,
  protocolError,
  setting,
} from "../http2/protocol.ts";
import { ReceiveWindow } from "../http2/receive-window.ts";
import type { TransportSession, TransportStream } from "./transport.ts";

/** The flow-control windows for the data that the server sends, in bytes. */
const STREAM_WINDOW = 1 << 20;
const CONNECTION_WINDOW = 8 << 20;
const HEADER_LIST_BYTES = 1 << 20;
/**
 * HTTP/2 never reuses a stream id, and has none above this one. A client with a thousand calls a second reaches it in
 * twelve days.
 */
const LAST_STREAM_ID = 2 ** 31 - 1;
/**
 * HPACK's instruction to shrink the dynamic table to nothing. We never use that table, and so fit any size that a
 * server allows.
 */
const NO_TABLE = Buffer.of(0x20);
/** The number of encoded header fields that a session keeps. */
const KEPT_FIELDS = 100;
/** The shortest valid payload of each type of frame that has numbers in it. */
const MIN_PAYLOAD_BYTES: Readonly<Record<number, number>> = {
  [frameType.rstStream]: 4,
  [frameType.ping]: 8,
  [frameType.goaway]: 8,
  [frameType.windowUpdate]: 4,
};

export class Http2Session implements TransportSession, FrameSink {
  /** Whether the session takes no more calls, because the server has sent GOAWAY or the stream ids are used up. */
  closed = false;
  private readonly socket: Socket;
  /** The `:scheme` and `:authority` with which every request begins, encoded. */
  private readonly origin: Buffer;
  /** Is called when the server's first SETTINGS arrive, and is undefined afterwards. */
  private onAccepted: (() => void) | undefined;
  private readonly hpack = new HpackDecoder(4096, HEADER_LIST_BYTES);
  private readonly fragments = new HeaderFragments(HEADER_LIST_BYTES);
  private readonly received = new ReceiveWindow(CONNECTION_WINDOW);
  /** Encoded header fields, by name and value. Most calls have the same ones. */
  private readonly fields = new Map<string, Buffer>();
  /** The streams of which the server has not been told yet, oldest first. */
  private readonly waiting = new Set<ClientStream>();
  private readonly open = new Map<number, ClientStream>();
  /**
   * The open streams that may have data to send. They take turns, so that a large request does not hold up a small one.
   */
  private readonly sending = new Set<ClientStream>();
  /** The callbacks of the unanswered PINGs, oldest first. */
  private readonly pings: ((error: null) => void)[] = [];
  /** The bytes for the next write to the socket. */
  private output: Uint8Array[] = [preface];
  private isFlushDue = false;
  private nextId = 1;
  /** How many more bytes of data the server accepts on the whole connection. */
  private window = defaultWindow;
  /** The server's settings. */
  private streamWindow = defaultWindow;
  private maxStreams = Infinity;

  /** If the server breaks the protocol, the session destroys `socket` with a {@link ConnectionError}. */
  constructor(socket: Socket, scheme: string, authority: string, onAccepted: () => void) {
    this.socket = socket;
    this.origin = encodeHeaders([
      [":scheme", scheme],
      [":authority", authority],
    ]);
    this.onAccepted = onAccepted;
    const reader = new FrameReader(this, defaultFrameBytes);
    socket.setNoDelay();
    socket.on("data", (chunk: Buffer) => {
      try {
        reader.push(chunk, 0);
      } catch (error) {
        if (!(error instanceof ConnectionError)) throw error;
        socket.destroy(error);
      }
    });
    socket.on("end", () => this.destroy());
    socket.on("close", () => this.destroy());
    const settings = [Buffer.of(0, setting.enablePush), uint32(0), Buffer.of(0, setting.initialWindowSize)];
    this.send(frameType.settings, 0, 0, Buffer.concat([...settings, uint32(STREAM_WINDOW)]));
    this.widen(0, CONNECTION_WINDOW - defaultWindow);
  }

  get destroyed(): boolean {
    return this.socket.destroyed;
  }

  get reading(): boolean {
    return !this.socket.destroyed;
  }

  request(headers: Readonly<Record<string, string>>): TransportStream {
    const stream = new ClientStream(this, headers);
    this.waiting.add(stream);
    return stream;
  }

  ping(onAnswer: (error: null) => void): void {
    this.pings.push(onAnswer);
    this.send(frameType.ping, 0, 0, Buffer.alloc(8));
  }

  ref(): void {
    this.socket.ref();
  }

  unref(): void {
    this.socket.unref();
  }

  destroy(): void {
    this.socket.destroy();
    for (const stream of this.open.values()) this.finish(stream, Http2Code.cancel);
    for (const stream of this.waiting) this.finish(stream, Http2Code.refusedStream);
  }

  /** Tells the session that a stream may have something to send. */
  wake(stream: ClientStream): void {
    if (this.open.has(stream.id)) this.sending.add(stream);
    this.flushSoon();
  }

  /** Lets the server send more data on a stream, or with id 0 on the connection. */
  widen(id: number, bytes: number): void {
    if (bytes > 0 && (id === 0 || this.open.has(id))) this.send(frameType.windowUpdate, 0, id, uint32(bytes));
  }

  reset(stream: ClientStream, code: number): void {
    if (this.open.has(stream.id)) this.send(frameType.rstStream, 0, stream.id, uint32(code));
    this.finish(stream, code);
  }

  onFrame(type: number, flags: number, id: number, chunk: Buffer, start: number, end: number): void {
    if (this.onAccepted !== undefined && type !== frameType.settings) throw protocolError("no SETTINGS");
    if ((type === frameType.continuation ? id : 0) !== this.fragments.id) throw protocolError("a broken header block");
    if (end - start < (MIN_PAYLOAD_BYTES[type] ?? 0)) throw protocolError("a frame is too short");
    const payload = chunk.subarray(start, end);
    const stream = this.open.get(id);
    switch (type) {
      case frameType.data: {
        const data = contentOf(payload, flags & flag.padded);
        this.widen(0, this.received.take(payload.length));
        stream?.onData(data, payload.length - data.length);
        if ((flags & flag.endStream) !== 0) this.onEnd(stream);
        return;
      }
      case frameType.headers:
      case frameType.continuation: {
        const part = contentOf(payload, type === frameType.headers ? flags : 0);
        const ends = type === frameType.headers ? (flags & flag.endStream) !== 0 : this.fragments.ends;
        const isLast = (flags & flag.endHeaders) !== 0;
        if (type === frameType.continuation) this.fragments.add(part, 0, part.length);
        else if (isLast) return this.onHeaders(stream, part, ends);
        else this.fragments.begin(id, ends, part, 0, part.length);
        if (isLast) this.onHeaders(stream, this.fragments.finish(), ends);
        return;
      }
      case frameType.rstStream:
        return stream && this.finish(stream, payload.readUInt32BE());
      case frameType.settings:
        if ((flags & flag.ack) === 0) this.onSettings(payload);
        return;
      case frameType.ping:
        return (flags & flag.ack) === 0 ? this.send(type, flag.ack, 0, payload) : this.pings.shift()?.(null);
      case frameType.goaway:
        return this.drain(uint31(payload));
      case frameType.windowUpdate:
        if (id === 0) this.window += uint31(payload);
        else stream?.widen(uint31(payload));
        return this.flushSoon();
      default:
      // A receiver must ignore the frames that it does not know.
    }
  }

  private onHeaders(stream: ClientStream | undefined, bytes: Buffer, ends: boolean): void {
    // Decode the block even if its stream is gone, because it may change HPACK's dynamic table.
    const block = this.hpack.decode(bytes, 0, bytes.length);
    if (!ends) return;
    stream?.emit("trailers", { "grpc-status": block.get("grpc-status"), "grpc-message": block.get("grpc-message") });
    this.onEnd(stream);
  }

  /** The server has sent all of its response, which ends a gRPC call even if the client has more to send. */
  private onEnd(stream: ClientStream | undefined): void {
    if (stream?.isEnding === true && stream.unsent.length === 0) this.finish(stream, Http2Code.noError);
    else if (stream !== undefined) this.reset(stream, Http2Code.noError);
  }

  private onSettings(payload: Buffer): void {
    for (let at = 0; at + 6 <= payload.length; at += 6) {
      const [name, value] = [payload.readUInt16BE(at), payload.readUInt32BE(at + 2)];
      if (name === setting.maxConcurrentStreams) this.maxStreams = value;
      if (name !== setting.initialWindowSize) continue;
      for (const stream of this.open.values()) stream.widen(value - this.streamWindow);
      this.streamWindow = value;
    }
    this.send(frameType.settings, flag.ack, 0, Buffer.alloc(0));
    this.onAccepted?.();
    this.onAccepted = undefined;
  }

  /**
   * Takes no more calls. The server will not process the streams after `lastId`, so those may safely be sent elsewhere.
   */
  private drain(lastId: number): void {
    this.closed = true;
    const refused = [...this.open.values()].filter(({ id }) => id > lastId);
    for (const stream of [...refused, ...this.waiting]) this.finish(stream, Http2Code.refusedStream);
    this.flushSoon();
  }

  private finish(stream: ClientStream, code: number): void {
    if (!this.open.delete(stream.id) && !this.waiting.delete(stream)) return;
    this.sending.delete(stream);
    stream.onClosed(code);
    if (this.closed || this.waiting.size > 0) this.flushSoon();
  }

  private send(type: number, flags: number, id: number, payload: Uint8Array): void {
    const head = Buffer.allocUnsafe(frameHeaderBytes);
    head.writeUIntBE(payload.length, 0, 3);
    head[3] = type;
    head[4] = flags;
    head.writeUInt32BE(id, 5);
    this.output.push(head, payload);
    this.flushSoon();
  }

  private flushSoon(): void {
    if (!this.isFlushDue) setImmediate(() => this.flush());
    this.isFlushDue = true;
  }

  private flush(): void {
    if (this.destroyed || (this.closed && this.open.size === 0)) return this.destroy();
    for (const stream of this.waiting) {
      if (this.open.size >= this.maxStreams) break;
      this.begin(stream);
    }
    // A stream that has more to send is added to the set again, so this loop comes back to it after the others.
    for (const stream of this.sending) {
      if (this.window <= 0) break;
      this.sending.delete(stream);
      const data = stream.take(Math.min(this.window, defaultFrameBytes));
      if (data === undefined) continue;
      this.window -= data.length;
      const hasMore = stream.unsent.length > 0;
      this.send(frameType.data, stream.isEnding && !hasMore ? flag.endStream : 0, stream.id, data);
      if (hasMore) this.sending.add(stream);
    }
    if (this.output.length > 0) this.socket.write(Buffer.concat(this.output));
    this.output = [];
    this.isFlushDue = false;
  }

  private begin(stream: ClientStream): void {
    const block = this.nextId === 1 ? [NO_TABLE, this.origin] : [this.origin];
    if (this.fields.size > KEPT_FIELDS) this.fields.clear();
    for (const [name, value] of Object.entries(stream.headers)) {
      const key = `${name} ${value}`;
      if (!this.fields.has(key)) this.fields.set(key, encodeHeaders([[name, value]]));
      block.push(this.fields.get(key)!);
    }
    stream.id = this.nextId;
    this.nextId += 2;
    this.waiting.delete(stream);
    this.open.set(stream.id, stream);
    this.send(frameType.headers, flag.endHeaders, stream.id, Buffer.concat(block));
    stream.widen(this.streamWindow);
    if (this.nextId > LAST_STREAM_ID) this.drain(stream.id);
  }
}

/** One call. Its data goes to the listeners of `data` if there are any, and otherwise waits for the iterator. */
class ClientStream extends EventEmitter implements TransportStream {
  /** It is 0 until the server is told of the stream. */
  id = 0;
  /** Why the stream has ended, or undefined while it has not. */
  rstCode: number | undefined;
  readonly headers: Readonly<Record<string, string>>;
  readonly unsent: Buffer[] = [];
  /** Whether the request ends with the last chunk of `unsent`. */
  isEnding = false;
  private readonly session: Http2Session;
  /** How many more bytes of data the server accepts on this stream. New settings can make it negative. */
  private window = 0;
  /** Counts the data that has been read, so that the server has to wait if the reader falls behind. */
  private readonly read = new ReceiveWindow(STREAM_WINDOW);
  private readonly unread: Buffer[] = [];
  /** Wakes the iterator while it waits for a chunk. */
  private onReadable: (() => void) | undefined;

  constructor(session: Http2Session, headers: Readonly<Record<string, string>>) {
    super();
    this.session = session;
    this.headers = headers;
    session.wake(this);
  }

  write(chunk: Buffer): void {
    if (this.rstCode === undefined) this.unsent.push(chunk);
    this.session.wake(this);
  }

  end(chunk: Buffer = Buffer.alloc(0)): void {
    this.isEnding = true;
    this.write(chunk);
  }

  close(resetCode: number): void {
    this.session.reset(this, resetCode);
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Buffer, void, undefined> {
    try {
      while (this.unread.length > 0 || this.rstCode === undefined) {
        if (this.unread.length === 0) await new Promise<void>((resolve) => (this.onReadable = resolve));
        for (const chunk of this.unread.splice(0)) {
          this.session.widen(this.id, this.read.take(chunk.length));
          yield chunk;
        }
      }
    } finally {
      this.close(Http2Code.cancel);
    }
  }

  widen(bytes: number): void {
    this.window += bytes;
    this.session.wake(this);
  }

  /** Removes and returns the next piece of the request, if there is one and the stream's window has room for it. */
  take(maxBytes: number): Buffer | undefined {
    const [chunk] = this.unsent;
    if (chunk === undefined || this.window <= 0) return undefined;
    const length = Math.min(chunk.length, maxBytes, this.window);
    this.window -= length;
    if (length === chunk.length) return this.unsent.shift();
    this.unsent[0] = chunk.subarray(length);
    return chunk.subarray(0, length);
  }

  onData(data: Buffer, paddingBytes: number): void {
    const isRead = this.emit("data", data);
    if (!isRead) this.unread.push(data);
    this.session.widen(this.id, this.read.take(paddingBytes + (isRead ? data.length : 0)));
    this.onReadable?.();
  }

  onClosed(code: number): void {
    this.rstCode = code;
    this.onReadable?.();
    // The listeners may close the session, so they must not run while it is in the middle of something.
    void Promise.resolve().then(() => this.emit("close"));
  }
}

/** Returns the payload of a DATA or HEADERS frame without its padding and its priority. */
function contentOf(payload: Buffer, flags: number): Buffer {
  if ((flags & (flag.padded | flag.priority)) === 0) return payload;
  const isPadded = (flags & flag.padded) !== 0;
  const start = (isPadded ? 1 : 0) + ((flags & flag.priority) === 0 ? 0 : 5);
  const end = payload.length - (isPadded ? (payload[0] ?? 0) : 0);
  if (end < start) throw protocolError("padding longer than its frame");
  return payload.subarray(start, end);
}

function uint32(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeUInt32BE(value);
  return bytes;
}

/** Reads a stream id or the increment of a window, whose highest bit is reserved. */
function uint31(payload: Buffer): number {
  return payload.readUInt32BE() & 0x7fffffff;
}
