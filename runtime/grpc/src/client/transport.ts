/**
 * What the gRPC client needs in order to move bytes. In production, session.ts provides it with HTTP/2. The simulator
 * provides it on its own network, so that everything above runs there unchanged: timeouts, keepalive PINGs, and the
 * decision whether a failed call may have been executed.
 */

/**
 * Opens a session to `host:port`, and resolves once the server has accepted it.
 * @throws Error with the code that a socket would report, such as `ECONNREFUSED`, or `ABORT_ERR` after `timeoutMs`.
 */
export type Dial = (endpoint: string, timeoutMs: number) => Promise<TransportSession>;

/** A connection to one server. */
export interface TransportSession {
  /** Whether the session takes no more calls. Those that are running go on. */
  readonly closed: boolean;
  readonly destroyed: boolean;
  request(headers: Readonly<Record<string, string>>): TransportStream;
  ping(onAnswer: (error: Error | null) => void): void;
  ref(): void;
  unref(): void;
  destroy(): void;
}

/** One call on a session. Iterating over it yields the chunks of the response. */
export interface TransportStream extends AsyncIterable<Buffer> {
  /** The HTTP/2 error code with which the stream was reset, if any. */
  readonly rstCode: number | undefined;
  on(event: "data", listener: (chunk: Buffer) => void): unknown;
  /** The header block that ends the response. If a call fails before any message, it is the only one. */
  on(event: "trailers", listener: (fields: Readonly<Record<string, string | undefined>>) => void): unknown;
  on(event: "close", listener: () => void): unknown;
  once(event: "close", listener: () => void): unknown;
  write(chunk: Buffer): unknown;
  /** Ends the request, after a last chunk if there is one. */
  end(chunk?: Buffer): unknown;
  /** Ends the call at once, even if the server cannot be told. */
  close(resetCode: number): void;
}
