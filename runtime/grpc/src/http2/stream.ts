/**
 * A stream of an HTTP/2 connection (RFC 9113 §5.1): the state of both halves, the windows, and the send queue.
 *
 * The layer above extends this class, so that a call and its stream are one object. A stream is created with its
 * request headers; there are no idle or reserved ones. It is closed when both halves are, or when either side resets
 * it. The server may end its half first, and then asks the client by RST_STREAM NO_ERROR to stop sending (§8.1).
 */

import type { Socket } from "node:net";

import type { Outbound, SendingStream } from "./outbound.ts";
import { frameType, Http2Code } from "./protocol.ts";

/** The part of a connection that its streams use. */
export interface StreamOwner {
  readonly outbound: Outbound;
  readonly socket: Socket;
  /** The remote address, `host:port`. */
  readonly peer: string;
  /** Number of bytes in incomplete messages of this connection. */
  partialBytes: number;
  /** Removes the stream from the open ones. */
  onStreamClosed(stream: Http2Stream): void;
}

/** A stream opened by the client; subclasses handle its events. */
export abstract class Http2Stream implements SendingStream {
  readonly owner: StreamOwner;
  readonly id: number;
  sendWindow: number;
  queue: Buffer[] | undefined = undefined;
  queuedBytes = 0;
  inLine = false;
  trailers: Uint8Array | undefined = undefined;
  /** The remaining window for data from the client. */
  receiveWindow: number;
  /** Bytes received since the window was last increased. */
  unacknowledged = 0;
  /** While set, the stream's window is not increased. */
  held = false;
  /** Remaining body bytes if content-length was declared, otherwise -1. */
  expectedBytes: number;
  /** The client has sent END_STREAM. */
  remoteClosed = false;
  /** END_STREAM was sent or queued. */
  localClosed = false;
  /** Nothing is sent or received any more. */
  closed = false;
  /** Approximate size in the heap, with the state of its handler. */
  heapBytes = 1024;

  constructor(owner: StreamOwner, id: number, receiveWindow: number, expectedBytes: number) {
    this.owner = owner;
    this.id = id;
    this.sendWindow = owner.outbound.initialWindow;
    this.receiveWindow = receiveWindow;
    this.expectedBytes = expectedBytes;
  }

  /** A part of the body: `chunk[start, end)`, which is not overwritten later. */
  abstract onData(chunk: Buffer, start: number, end: number): void;
  /** The client has ended its half. */
  abstract onEnd(): void;
  /** The client has reset the stream, or the connection has ended; the stream is closed. */
  abstract onReset(code: number): void;
  /** The queue is empty, and the stream has not ended. */
  abstract onWritable(): void;

  /** Called periodically with the current time while messages of the connection are incomplete. */
  checkProgress(_now: number): void {}

  /** END_STREAM was written to the output buffer. */
  onSent(): void {
    this.localClosed = true;
    if (!this.remoteClosed && !this.closed) {
      this.owner.outbound.number(frameType.rstStream, this.id, Http2Code.noError);
    }
    this.close();
  }

  /** Resets the stream and drops its queue. */
  reset(code: number): void {
    if (this.closed) return;
    this.owner.outbound.number(frameType.rstStream, this.id, code);
    this.close();
  }

  /** Closes the stream without sending a frame. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.localClosed = true;
    if (this.queuedBytes > 0) this.owner.outbound.forget(this);
    this.owner.onStreamClosed(this);
  }

  /** Stops increasing the client's window: it may send the rest of the window, then has to wait. */
  hold(): void {
    this.held = true;
  }

  /** Undoes {@link Http2Stream.hold}. */
  release(): void {
    this.held = false;
    if (this.closed || this.remoteClosed || this.unacknowledged === 0) return;
    this.owner.outbound.number(frameType.windowUpdate, this.id, this.unacknowledged);
    this.receiveWindow += this.unacknowledged;
    this.unacknowledged = 0;
  }
}
