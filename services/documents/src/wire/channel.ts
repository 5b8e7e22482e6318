/** The connection of a client, as the gateway uses it: a WebSocket, or a link of the simulator. */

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

export interface Channel {
  readonly isOpen: boolean;
  /** Time of the last write, in milliseconds of the gateway's clock. */
  readonly wroteMs: number;
  /** Writes complete WebSocket frames, unless the connection is closed. */
  write(frames: Uint8Array): void;
  /** Writes messages, each with `prefix` before it. */
  send(messages: readonly Uint8Array[], prefix: Uint8Array): void;
  close(code: number, reason: string): void;
  /** Closes the connection after a while, for which the client is not read. */
  closeLater(ms: number, code: number, reason: string): void;
  /** Stops reading, to limit what a client has in progress. Messages that were read before still arrive. */
  hold(): void;
  /** Ends one {@link hold}; reading continues after the last. */
  release(): void;
}
