/** Traffic and latencies of a connection, or of a whole server. */

import { Distribution, Range } from "../distribution.ts";

export class Traffic {
  received = 0;
  sent = 0;
  /** Milliseconds from a request to its reply. */
  latency: Range = new Range();

  reset(): void {
    this.received = 0;
    this.sent = 0;
    this.latency = new Range();
  }
}

/** The traffic of all connections together. Of its additional stats, only the sizes of replies are reset. */
export class ServerTraffic extends Traffic {
  receivedBytes = 0;
  sentBytes = 0;
  /** Handshakes, and those that requested an existing session. */
  handshakes = 0;
  resumptions = 0;
  authenticationFailures = 0;
  /** Milliseconds from a request to its reply: those that this server answers itself, and all others. */
  readonly reads: Distribution = new Distribution();
  readonly updates: Distribution = new Distribution();
  /** Bytes of each reply without its length, since the last reset. */
  replySizes: Range = new Range();

  override reset(): void {
    super.reset();
    this.replySizes = new Range();
  }
}
