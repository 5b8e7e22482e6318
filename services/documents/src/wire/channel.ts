/** A client's connection as the gateway sees it: a WebSocket, or a link in the simulator. */

/**
 * The WebSocket close codes that the server uses. y-websocket clients reconnect unless the code is from 4400 to 4499,
 * which means that another attempt would fail too. Hocuspocus clients always reconnect.
 */
export const CLOSE = {
  restart: 1012,
  tryLater: 1013,
  malformed: 4400,
  unauthorized: 4401,
  forbidden: 4403,
  deleted: 4404,
  /** No member has a good copy of the document. */
  damaged: 4410,
} as const;

export interface Channel {
  readonly isOpen: boolean;
  /** Time of the last write, in milliseconds of the gateway's clock. */
  readonly wroteMs: number;
  /** Writes complete WebSocket frames, unless the connection is closed. */
  write(frames: Uint8Array): void;
  /** Writes messages, each with `prefix` before it. */
  send(messages: readonly Uint8Array[], prefix: Uint8Array): void;
  close(code: number, reason: string): void;
  /** Stops reading from the client, and closes the connection after `ms`. */
  closeLater(ms: number, code: number, reason: string): void;
  /** Pauses reading from the socket, as backpressure. Messages that have already been read still arrive. */
  hold(): void;
  /** Undoes one {@link hold}. Reading resumes when all holds are released. */
  release(): void;
}
