/** The server's side of one client's WebSocket connection, with limits on the memory that the client can occupy. */

import type { Socket } from "node:net";

import { type SharedBudget, unmapped } from "@quorate/net";
import { WebSocket } from "ws";

import { SHORT_BYTES } from "../unread-responses.ts";
import { framesOf } from "./frames.ts";
import { limitPartialMessages } from "./partial-messages.ts";

/** The close code "try again later". */
const TOO_SLOW = 1013;

/** The memory budgets for messages, which all clients share. */
export interface Buffers {
  /** Budget for partly received messages, which the WebSocket library collects. */
  readonly partial: SharedBudget;
  /** Budget for messages that have not been sent yet. */
  readonly unsent: SharedBudget;
  /** Maximum number of unsent bytes for one client, not counting its largest write. */
  readonly backlogBytes: number;
}

/** Maximum length in bytes of the reason in a close frame. */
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
  /** Number of bytes that were still unsent after the last write. It is reset to 0 once all are sent. */
  private unsentBytes = 0;
  /**
   * Size of the largest write since the socket's buffer was last empty. It is exempt from the backlog limit, so that
   * one large message does not get a fast client disconnected.
   */
  private longestBytes = 0;
  /** The socket's `bytesRead` at the time of the last ping. */
  private readAtPing = -1;
  private isEnding = false;

  constructor(connection: WebSocket, socket: Socket, buffers: Buffers) {
    this.connection = connection;
    this.socket = socket;
    this.buffers = buffers;
    this.from = `${unmapped(socket.remoteAddress)}:${socket.remotePort}`;
    limitPartialMessages(connection, socket, buffers.partial);
    // This listener is needed even for a refused connection that is only closing, because an `error` event without a
    // listener crashes the process.
    connection.on("error", () => connection.terminate());
    connection.once("close", () => this.keep(0));
    socket.on("drain", () => this.keep(0));
  }

  get isOpen(): boolean {
    return this.connection.readyState === WebSocket.OPEN;
  }

  /**
   * Writes complete frames directly to the socket, or closes the connection if the client reads too slowly. Bypassing
   * the WebSocket library is safe because the library itself writes only whole control frames. Our frames are not
   * compressed, which RFC 7692 allows even if the client has negotiated compression.
   */
  write(frames: Uint8Array, onSent?: () => void): void {
    if (!this.isOpen) return;
    // Refresh the count, because some of the backlog may have been sent since the last write.
    if (this.unsentBytes > 0) this.keep(this.socket.writableLength);
    const { unsentBytes } = this;
    const { unsent, backlogBytes } = this.buffers;
    const fits = unsentBytes + frames.length <= SHORT_BYTES || unsent.allows(frames.length, unsentBytes);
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

  /**
   * Pings the client, or closes the connection if the client has sent nothing since the last call. Any bytes count as a
   * sign of life, because the pong may be queued behind a long message.
   */
  ping(): void {
    // Skip the check while reading is paused, because we would not see the client's pong.
    if (this.holds > 0) return;
    const { bytesRead } = this.socket;
    if (bytesRead === this.readAtPing) return this.connection.terminate();
    this.readAtPing = bytesRead;
    this.connection.ping();
  }

  /** Stops reading from the client, and closes the connection after `ms`. */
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

  /**
   * Pauses reading from the client, to limit how much it has in progress. Calls nest, and each needs its own {@link
   * release}.
   */
  hold(): void {
    if (this.holds++ === 0) this.connection.pause();
  }

  /** Ends one {@link hold}; reading continues after the last. */
  release(): void {
    if (--this.holds === 0) this.connection.resume();
  }
}
