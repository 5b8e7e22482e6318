/**
 * A stream of an HTTP/2 connection (RFC 9113 §5.1), with its state, its flow-control windows and its send queue.
 *
 * The gRPC layer extends this class, so that a call and its stream are one object. A stream is created when its request
 * headers arrive, so the RFC's idle and reserved states do not occur. It closes when both sides have finished sending,
 * or when either side resets it. If the server finishes first, it sends RST_STREAM with NO_ERROR to make the client
 * stop sending (§8.1).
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
  /** Bytes held for this connection's partly received gRPC messages. */
  partialBytes: number;
  /** Removes a stream that has closed from the connection's open streams. */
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
  /** While true, no WINDOW_UPDATE is sent for this stream, so the client has to pause. */
  held = false;
  /** Remaining body bytes if content-length was declared, otherwise -1. */
  expectedBytes: number;
  /** The client has sent END_STREAM. */
  remoteClosed = false;
  /** END_STREAM was sent or queued. */
  localClosed = false;
  /** Nothing is sent or received any more. */
  closed = false;
  /** Approximate heap size of the stream in bytes, including its handler's state. */
  heapBytes = 1024;

  constructor(owner: StreamOwner, id: number, receiveWindow: number, expectedBytes: number) {
    this.owner = owner;
    this.id = id;
    this.sendWindow = owner.outbound.initialWindow;
    this.receiveWindow = receiveWindow;
    this.expectedBytes = expectedBytes;
  }

  /** Receives a part of the request body, `chunk[start, end)`. These bytes are never overwritten later. */
  abstract onData(chunk: Buffer, start: number, end: number): void;
  /** Called when the client has sent END_STREAM, so the request is complete. */
  abstract onEnd(): void;
  /** Called when the client has reset the stream or the connection has ended. The stream is already closed. */
  abstract onReset(code: number): void;
  /** Called when the send queue has become empty and the stream has not ended. */
  abstract onWritable(): void;

  /**
   * Called periodically with the current time while the connection has incomplete messages, so that a stalled request
   * can time out.
   */
  checkProgress(_now: number): void {}

  /**
   * Called when END_STREAM has been written to the output buffer. Closes the stream, and tells a client that is still
   * sending to stop.
   */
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

  /** Stops sending WINDOW_UPDATE for this stream. The client can use up its remaining window, and then has to wait. */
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
