/** Traffic and latencies of a connection, or of a whole server, since the last reset. */

import { AvgMinMax, Distribution } from "../distribution.ts";

export const LENGTH_BYTES = 4;

class Traffic {
  /** Number of packets received and sent, including handshakes, events and four-letter words. */
  received = 0;
  sent = 0;
  /** Milliseconds from a request to its reply. */
  readonly latency: AvgMinMax = new AvgMinMax();

  reset(): void {
    this.received = 0;
    this.sent = 0;
    this.latency.reset();
  }
}

export class ConnectionTraffic extends Traffic {
  /** Opcode of the request that was answered last, or 0 if there is none. */
  lastType = 0;
  /** The xid of the last ordinary request (not a ping), and the zxid of the last reply. Each is -1 if there is none. */
  lastXid = -1;
  lastZxid = -1;
  /** Monotonic time of the last reply, in milliseconds. */
  lastAt = 0;
  private readonly total: ServerTraffic;

  /** @param total - The server-wide counters, to which this connection's packets are added too. */
  constructor(total: ServerTraffic) {
    super();
    this.total = total;
  }

  /**
   * Counts a received packet.
   * @param bytes - The packet's size without its length prefix, here and in the other methods.
   */
  onReceived(bytes: number): void {
    this.received++;
    this.total.received++;
    this.total.receivedBytes += LENGTH_BYTES + bytes;
  }

  /** Counts a packet that is neither a reply to a request nor an event. */
  onSent(): void {
    this.sent++;
    this.total.sent++;
  }

  /** Counts a reply. As in ZooKeeper, replies to pings do not count towards `replyBytes`. */
  onReply(bytes: number, isPing: boolean): void {
    this.onSent();
    if (!isPing) this.total.replyBytes += bytes;
    this.total.replySizes.observe(bytes);
  }

  onEvent(bytes: number): void {
    this.onSent();
    this.total.eventBytes += bytes;
    this.total.replySizes.observe(bytes);
  }

  onAnswered(type: number, xid: number, zxid: number, now: number): void {
    this.lastType = type;
    if (xid >= 0) this.lastXid = xid;
    this.lastZxid = zxid;
    this.lastAt = now;
  }

  /** Records the latency of a request. */
  observe(kind: "reads" | "updates", ms: number): void {
    this.latency.observe(ms);
    this.total.latency.observe(ms);
    this.total[kind].observe(ms);
  }

  override reset(): void {
    super.reset();
    this.lastType = this.lastAt = 0;
    this.lastXid = this.lastZxid = -1;
  }
}

/** The traffic of all connections together. */
export class ServerTraffic extends Traffic {
  receivedBytes = 0;
  /** Number of handshakes. `resumptions` counts those that asked for an existing session. */
  handshakes = 0;
  resumptions = 0;
  /** Connections that have failed to authenticate. As in ZooKeeper, it is never reset. */
  authenticationFailures = 0;
  /**
   * Latencies in milliseconds. `reads` has the requests that this server answers by itself, and `updates` all others.
   */
  readonly reads: Distribution = new Distribution();
  readonly updates: Distribution = new Distribution();
  /** Size of each reply and event in bytes, without its length prefix. */
  readonly replySizes: AvgMinMax = new AvgMinMax();
  replyBytes = 0;
  eventBytes = 0;
  /** Number of `sync` requests that have not been answered yet. */
  pendingSyncs = 0;

  override reset(): void {
    super.reset();
    this.receivedBytes = this.replyBytes = this.eventBytes = this.handshakes = this.resumptions = 0;
    for (const range of [this.reads, this.updates, this.replySizes]) range.reset();
  }
}
