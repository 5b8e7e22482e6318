/**
 * A gRPC call, which is also its HTTP/2 stream (gRPC over HTTP/2, "Requests" and "Responses").
 *
 * The code is tuned for the most common call: a unary request that arrives in one DATA frame and is answered at once.
 * Such a call allocates only the call object and a view of the request's bytes. Longer messages, streaming calls and
 * deadlines use the same code, with extra steps.
 */

import type { Socket } from "node:net";

import type { SharedBudget } from "@quorate/net";

import { Http2Code } from "../http2/protocol.ts";
import { Http2Stream, type StreamOwner } from "../http2/stream.ts";
import type { HeaderBlock } from "../http2/header-block.ts";
import type { Deadlines, Timed } from "./deadlines.ts";
import { PartialMessage } from "./partial-message.ts";
import { okTrailers, responseHead, Status, type StatusCode, statusFrame } from "./status.ts";

/** Timeout for the arrival of a complete message. */
const MESSAGE_MS = 60_000;
const MANY_MESSAGES = "grpc: the request has more than one message";
const BACKED_UP = "grpc: the client does not read its responses";
/** Maximum bytes of responses that may pile up on a stream whose client keeps sending requests without reading. */
const UNREAD_BYTES = 1 << 20;

/**
 * Ends a streaming call if the client has fallen too far behind in reading responses. Returns true if the call was
 * ended. Handlers call this before answering each request, which bounds the send queue.
 */
export function endUnread(call: Pick<ServerCall, "writableBytes" | "finish">): boolean {
  if (call.writableBytes() <= UNREAD_BYTES) return false;
  call.finish(Status.resourceExhausted, BACKED_UP);
  return true;
}

/** A gRPC call as its handler sees it. */
export interface ServerCall {
  /**
   * Called once if the client cancels, the connection breaks, the deadline passes or a request is malformed; not after
   * the handler has ended the call.
   */
  onCancel: (() => void) | undefined;
  /** Called when the send queue is empty again after some output had to wait. */
  onDrain: (() => void) | undefined;
  /** The client's connection. On a port with TLS this is a TLSSocket, which provides the client's certificate. */
  readonly socket: Socket;
  /** Whether the call has ended: answered or cancelled. */
  readonly done: boolean;
  /**
   * The first value of a request header, by its lower-case name, with one character per byte; `-bin` values are still
   * in base64.
   */
  metadata(name: string): string | undefined;
  /** Number of bytes that are queued for the client. A stream should pause while this is large. */
  writableBytes(): number;
  /** Stops granting flow-control window to the client, so that its requests pause until {@link release}. */
  hold(): void;
  release(): void;
  /** Sends the response headers now; otherwise they are sent with the first message. */
  sendHeaders(): void;
  /** Sends a message, `bytes[start, end)`, which is copied before this returns. Ignored after the call has ended. */
  send(bytes: Uint8Array, start?: number, end?: number): void;
  /**
   * Begins a message of `length` bytes. Send its bytes with {@link sendPart}, and send no other message until it is
   * complete.
   */
  beginMessage(length: number): void;
  /**
   * Sends the next part of the message that {@link beginMessage} began. The bytes are copied. A part must end between
   * two protobuf fields, at any depth of nesting.
   */
  sendPart(part: Uint8Array): void;
  /** Whether this connection has a large backlog of responses that the client has not read. */
  readonly isBackedUp: boolean;
  /**
   * Calls `respond` now, or as soon as the connection's backlog has shrunk. Use it before building a large response.
   */
  whenRoom(respond: () => void): void;
  /** Answers a unary call with `bytes[start, end)` and status OK. Ignored after the call has ended. */
  respond(bytes: Uint8Array, start?: number, end?: number): void;
  /** Ends the call with a status. Ignored after the call has ended. */
  finish(code: StatusCode, message?: string): void;
}

/** Receives the messages of a streaming call. */
export interface CallHandler {
  /** Receives a request message. Its bytes are never overwritten, but may be a view of a larger chunk. */
  onMessage(message: Buffer): void;
  /** Called when the client has finished sending messages. */
  onEnd(): void;
}

/**
 * Handles a unary call, once the whole request has arrived. The handler answers with {@link ServerCall.respond} or
 * {@link ServerCall.finish}, immediately or later.
 *
 * `message` is never overwritten, but it may be a view that keeps a 64 KiB buffer alive. Copy any bytes that you store
 * for long.
 */
export type UnaryHandler = (call: ServerCall, message: Buffer) => void;

/** Begins a streaming call, when its headers have arrived. */
export type StreamHandler = (call: ServerCall) => CallHandler;

/** A registered method. */
export interface Route {
  /** The method's HTTP path, in the form `/package.Service/Method`. */
  readonly path: string;
  readonly unary: UnaryHandler | undefined;
  readonly stream: StreamHandler | undefined;
}

/** The part of the server that calls use. */
export interface CallHost {
  readonly maxMessageBytes: number;
  /** Memory for incomplete messages of all calls. */
  readonly partialMessages: SharedBudget;
  readonly deadlines: Deadlines;
  /** Total bytes of the messages received and sent, without their framing. */
  receivedBytes: number;
  sentBytes: number;
  onHandled(route: Route, code: StatusCode, durationMs: number): void;
  /** Reports an exception from a handler, and returns the status with which the call should end. */
  onThrown(error: unknown): { readonly code: StatusCode; readonly message: string };
}

/** A call over HTTP/2. */
export class Http2Call extends Http2Stream implements ServerCall, Timed {
  readonly route: Route;
  onCancel: (() => void) | undefined = undefined;
  onDrain: (() => void) | undefined = undefined;
  /** Whether the call ended before it was answered: further output is ignored. */
  cancelled = false;
  deadlineAt: number = Number.POSITIVE_INFINITY;
  earlier: Timed | undefined = undefined;
  later: Timed | undefined = undefined;
  slot = -1;
  private readonly host: CallHost;
  private readonly headers: HeaderBlock;
  private readonly startedAt = performance.now();
  private handler: CallHandler | undefined = undefined;
  /** The request message of a unary call. It is held here until the client has sent END_STREAM. */
  private request: Buffer | undefined = undefined;
  private partial: PartialMessage | undefined = undefined;
  /** When the first byte of the incomplete message arrived. */
  private partialSince = 0;
  private headersSent = false;
  /** The status was sent or queued. */
  private ended = false;

  constructor(host: CallHost, route: Route, owner: StreamOwner, id: number, window: number, headers: HeaderBlock) {
    super(owner, id, window, headers.contentLength);
    this.host = host;
    this.route = route;
    this.headers = headers;
  }

  metadata(name: string): string | undefined {
    return this.headers.get(name);
  }

  /** The client's address, `host:port`. */
  get peer(): string {
    return this.owner.peer;
  }

  get socket(): Socket {
    return this.owner.socket;
  }

  get done(): boolean {
    return this.ended;
  }

  writableBytes(): number {
    return this.queuedBytes;
  }

  sendHeaders(): void {
    if (this.headersSent || this.ended) return;
    this.headersSent = true;
    this.owner.outbound.headersFrame(this, responseHead);
  }

  send(bytes: Uint8Array, start: number = 0, end: number = bytes.length): void {
    if (this.ended) return;
    this.sendHeaders();
    this.host.sentBytes += end - start;
    this.owner.outbound.message(this, bytes, start, end);
  }

  beginMessage(length: number): void {
    if (this.ended) return;
    this.sendHeaders();
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(length, 1);
    this.owner.outbound.bytes(this, prefix);
  }

  sendPart(part: Uint8Array): void {
    if (this.ended) return;
    this.host.sentBytes += part.length;
    this.owner.outbound.part(this, part);
  }

  get isBackedUp(): boolean {
    return this.owner.outbound.isBackedUp;
  }

  whenRoom(respond: () => void): void {
    this.owner.outbound.whenRoom(respond);
  }

  respond(bytes: Uint8Array, start: number = 0, end: number = bytes.length): void {
    if (this.ended) return;
    if (this.owner.outbound.isFull) return this.finish(Status.unavailable, BACKED_UP);
    if (!this.headersSent) {
      const outbound = this.owner.outbound;
      if (outbound.unary(this, responseHead, bytes, start, end, okTrailers)) {
        this.host.sentBytes += end - start;
        this.settle(Status.ok);
        return;
      }
    }
    this.send(bytes, start, end);
    this.finish(Status.ok);
  }

  finish(code: StatusCode, message: string = ""): void {
    if (this.ended) return;
    this.settle(code);
    const plain = this.headersSent && code === Status.ok && message === "";
    const trailers = plain ? okTrailers : statusFrame(code, message, !this.headersSent);
    this.owner.outbound.end(this, trailers);
  }

  /** Starts the deadline timer if the call has a timeout. For a streaming call, it also invokes the handler. */
  begin(timeoutMs: number): void {
    if (timeoutMs < Number.POSITIVE_INFINITY) this.host.deadlines.add(this, timeoutMs);
    if (this.route.stream === undefined) return;
    try {
      this.handler = this.route.stream(this);
    } catch (error) {
      this.onThrown(error);
    }
  }

  onData(chunk: Buffer, start: number, end: number): void {
    let at = start;
    while (at < end && !this.ended) {
      if (this.partial === undefined && end - at >= 5) {
        const length = chunk.readUInt32BE(at + 1);
        if (!this.accepts(chunk[at]!, length)) return;
        const to = at + 5 + length;
        if (to <= end && this.isHandledNow) {
          this.onMessage(chunk.subarray(at + 5, to));
          at = to;
          continue;
        }
      }
      at = this.gather(chunk, at, end);
    }
  }

  onEnd(): void {
    if (this.ended) return;
    if (this.partial !== undefined) {
      const { message } = this.partial;
      if (message === undefined) {
        this.finish(Status.internal, "grpc: the request ended within a message");
        return;
      }
      this.dropPartial();
      this.onMessage(message);
    }
    try {
      if (this.route.unary === undefined) {
        this.handler?.onEnd();
        return;
      }
      const request = this.request;
      this.request = undefined;
      if (request !== undefined) this.route.unary(this, request);
      else this.finish(Status.internal, "grpc: the request has no message");
    } catch (error) {
      this.onThrown(error);
    }
  }

  onReset(_code: number): void {
    if (this.ended) return;
    this.cancelled = true;
    this.settle(Status.cancelled);
    this.tellCancelled();
  }

  onWritable(): void {
    if (this.onDrain === undefined || this.ended) return;
    try {
      this.onDrain();
    } catch (error) {
      this.onThrown(error);
    }
  }

  override checkProgress(now: number): void {
    if (this.partial === undefined || this.partial.length < 0 || this.ended) return;
    if (now - this.partialSince < MESSAGE_MS) return;
    this.abort(Status.deadlineExceeded, "grpc: the request took too long to arrive");
  }

  onDeadline(): void {
    if (this.ended) return;
    this.cancelled = true;
    // If output is still queued, the client is not reading and would never see the status. Reset the stream instead.
    if (this.queuedBytes > 0) {
      this.settle(Status.deadlineExceeded);
      this.reset(Http2Code.cancel);
    } else {
      this.finish(Status.deadlineExceeded, "context deadline exceeded");
    }
    this.tellCancelled();
  }

  override close(): void {
    this.dropPartial();
    super.close();
  }

  private onMessage(message: Buffer): void {
    this.host.receivedBytes += message.length;
    if (this.route.unary !== undefined) {
      if (this.request === undefined) this.request = message;
      else this.finish(Status.internal, MANY_MESSAGES);
      return;
    }
    try {
      this.handler?.onMessage(message);
    } catch (error) {
      this.onThrown(error);
    }
  }

  /**
   * Whether a fully received message can go to the handler at once. A unary call must wait for END_STREAM, and until
   * then its message counts against the memory limits for incomplete messages.
   */
  private get isHandledNow(): boolean {
    return this.route.unary === undefined || this.remoteClosed;
  }

  /** Adds bytes to an incomplete message; returns the new position in the chunk. */
  private gather(chunk: Buffer, start: number, end: number): number {
    if (this.partial?.message !== undefined) {
      this.finish(Status.internal, MANY_MESSAGES);
      return end;
    }
    const partial = (this.partial ??= new PartialMessage());
    const prefixed = partial.length >= 0;
    const held = prefixed ? partial.heldBytes : 0;
    const at = partial.push(chunk, start, end);
    if (partial.length < 0) return at;
    if (!prefixed) this.partialSince = performance.now();
    const { partialMessages } = this.host;
    const more = partial.heldBytes - held;
    const isAllowed = partialMessages.allows(more, this.owner.partialBytes);
    partialMessages.charge(more);
    this.owner.partialBytes += more;
    if (!prefixed && !this.accepts(partial.compressed, partial.length)) return end;
    if (!isAllowed) {
      this.abort(Status.resourceExhausted, "grpc: too many large requests at once");
      return end;
    }
    const message = partial.message;
    if (message !== undefined && this.isHandledNow) {
      this.dropPartial();
      this.onMessage(message);
    }
    return at;
  }

  private accepts(compressed: number, length: number): boolean {
    const limit = this.host.maxMessageBytes;
    if (length > limit) {
      this.abort(Status.resourceExhausted, `grpc: received message larger than max (${length} vs. ${limit})`);
      return false;
    }
    if (compressed === 0) return true;
    this.abort(
      Status.internal,
      compressed === 1
        ? "grpc: compressed flag set with identity or empty encoding"
        : `grpc: received unexpected payload format ${compressed}`,
    );
    return false;
  }

  /** Ends a call because of an error that was found outside its handler, such as a malformed request. */
  private abort(code: StatusCode, message: string): void {
    if (this.ended) return;
    this.finish(code, message);
    this.tellCancelled();
  }

  private settle(code: StatusCode): void {
    this.ended = true;
    this.host.deadlines.remove(this);
    this.host.onHandled(this.route, code, performance.now() - this.startedAt);
  }

  private dropPartial(): void {
    if (this.partial === undefined) return;
    if (this.partial.length >= 0) {
      this.host.partialMessages.give(this.partial.heldBytes);
      this.owner.partialBytes -= this.partial.heldBytes;
    }
    this.partial = undefined;
  }

  private tellCancelled(): void {
    try {
      this.onCancel?.();
    } catch (error) {
      this.host.onThrown(error);
    }
  }

  private onThrown(error: unknown): void {
    const { code, message } = this.host.onThrown(error);
    this.abort(code, message);
  }
}
