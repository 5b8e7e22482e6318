/** The WebSocket connection of a client. */

import type { Socket } from "node:net";

import type { SharedBudget } from "@quorate/net";
import { WebSocket } from "ws";

import { SHORT_BYTES } from "../unread-responses.ts";
import { framesOf } from "./frames.ts";
import { limitPartialMessages } from "./partial-messages.ts";

/** The close code "try again later". */
const TOO_SLOW = 1013;

/** Memory for messages of all clients. */
export interface Buffers {
  /** That have arrived in part, which the WebSocket library collects. */
  readonly partial: SharedBudget;
  /** That were not sent yet. */
  readonly unsent: SharedBudget;
  /** The most unsent bytes of one client, besides its longest write. */
  readonly backlogBytes: number;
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
  /** Of the longest write since all were sent: a fast client needs time for a long message, too. */
  private longestBytes = 0;
  /** Bytes that had been received at the last ping. */
  private readAtPing = -1;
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
   * compression is off. Closes the connection instead if the client reads too slowly.
   */
  write(frames: Uint8Array, onSent?: () => void): void {
    if (!this.isOpen) return;
    // A part may have been sent since the last write.
    if (this.unsentBytes > 0) this.keep(this.socket.writableLength);
    const { unsentBytes } = this;
    const { unsent, backlogBytes } = this.buffers;
    const fits =
      unsentBytes + frames.length <= SHORT_BYTES || unsent.allows(frames.length, unsentBytes);
    if (unsentBytes - this.longestBytes > backlogBytes || !fits) {
      return this.close(TOO_SLOW, "the client reads too slowly");
    }
    if (!this.socket.write(frames, onSent)) {
      this.longestBytes = Math.max(this.longestBytes, frames.length);
      this.keep(this.socket.writableLength);
    }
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

  /** Ends the connection if the client has sent nothing since the last call. Its pong may wait behind a long message. */
  ping(): void {
    // The answer of a client that is not read is not received.
    if (this.holds > 0) return;
    const { bytesRead } = this.socket;
    if (bytesRead === this.readAtPing) return this.connection.terminate();
    this.readAtPing = bytesRead;
    this.connection.ping();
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
    if (unsentBytes === 0) this.longestBytes = 0;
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
