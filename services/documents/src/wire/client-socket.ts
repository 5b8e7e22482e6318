/** The WebSocket connection of a client. */

import type { Socket } from "node:net";

import { limitPartialMessages } from "@quorate/http";
import type { SharedBudget } from "@quorate/net";
import { WebSocket } from "ws";

import { framesOf } from "./frames.ts";

/**
 * Reasons for which this end closes a connection. Clients of y-websocket reconnect, except after codes from 4400 to
 * 4499, which mean that another attempt fails as well. Those of hocuspocus always reconnect.
 */
export const CLOSE = {
  restart: 1012,
  tryLater: 1013,
  malformed: 4400,
  unauthorized: 4401,
  forbidden: 4403,
} as const;

/** Unsent bytes beyond which a client reads too slowly. It gets what it lacks when it reconnects. */
const UNSENT_BYTES = 16 << 20;

/** Memory for messages of all clients. */
export interface Buffers {
  /** That have arrived in part, which the WebSocket library collects. */
  readonly partial: SharedBudget;
  /** That were not sent yet. */
  readonly unsent: SharedBudget;
}

/** Bytes of a close frame without its code. */
const REASON_BYTES = 123;

export class ClientSocket {
  /** `host:port` of the client. */
  readonly from: string;
  readonly connection: WebSocket;
  /** Time of the last write, in milliseconds. */
  wroteMs = 0;
  private readonly socket: Socket;
  private holds = 0;
  private readonly buffers: Buffers;
  /** Unsent bytes at the last write; 0 once all are sent. */
  private unsentBytes = 0;
  private isEnding = false;

  constructor(connection: WebSocket, socket: Socket, buffers: Buffers) {
    this.connection = connection;
    this.socket = socket;
    this.buffers = buffers;
    this.from = `${socket.remoteAddress}:${socket.remotePort}`;
    limitPartialMessages(connection, socket, buffers.partial);
    // Also while a refused connection closes: an error without a listener ends the process.
    connection.on("error", () => connection.terminate());
    connection.once("close", () => this.keep(0));
    socket.on("drain", () => this.keep(0));
  }

  get isOpen(): boolean {
    return this.connection.readyState === WebSocket.OPEN;
  }

  /**
   * Writes complete frames. They may be written past the WebSocket library, which writes whole frames as well, because
   * compression is off.
   */
  write(frames: Uint8Array): void {
    if (!this.isOpen) return;
    // A part may have been sent since the last write.
    if (this.unsentBytes > 0) this.keep(this.socket.writableLength);
    const { unsentBytes } = this;
    const isSlow = unsentBytes > UNSENT_BYTES;
    if (isSlow || !this.buffers.unsent.allows(frames.length, unsentBytes)) {
      return this.close(CLOSE.tryLater, "the client reads too slowly");
    }
    if (!this.socket.write(frames)) this.keep(this.socket.writableLength);
    this.wroteMs = performance.now();
  }

  send(messages: readonly Uint8Array[], prefix: Uint8Array): void {
    this.write(framesOf(messages, prefix));
  }

  close(code: number, reason: string): void {
    const text = Buffer.from(reason)
      .subarray(0, REASON_BYTES)
      .toString("utf8")
      .replace(/\ufffd$/, "");
    this.connection.close(code, text);
  }

  /** Closes the connection after a while, for which the client is not read. */
  closeLater(ms: number, code: number, reason: string): void {
    if (this.isEnding) return;
    this.isEnding = true;
    this.hold();
    const ending = setTimeout(() => {
      this.close(code, reason);
      this.release();
    }, ms);
    this.connection.once("close", () => clearTimeout(ending));
  }

  private keep(unsentBytes: number): void {
    this.buffers.unsent.charge(unsentBytes - this.unsentBytes);
    this.unsentBytes = unsentBytes;
  }

  /** Stops reading, to limit what a client has in progress. May be called repeatedly. */
  hold(): void {
    if (this.holds++ === 0) this.connection.pause();
  }

  /** Ends one {@link hold}; reading continues after the last. */
  release(): void {
    if (--this.holds === 0) this.connection.resume();
  }
}
