/** Traffic and latencies of a connection, or of a whole server, since the last reset. */

import { Distribution, Range } from "../distribution.ts";

export const LENGTH_BYTES = 4;

class Traffic {
  /** Packets, including handshakes, events and four-letter words. */
  received = 0;
  sent = 0;
  /** Milliseconds from a request to its reply. */
  readonly latency: Range = new Range();

  reset(): void {
    this.received = 0;
    this.sent = 0;
    this.latency.reset();
  }
}

export class ConnectionTraffic extends Traffic {
  /** Of the request that was answered last; 0 for none. */
  lastType = 0;
  /** Of the last request with an xid of its own, and of the last reply; -1 for none. */
  lastXid = -1;
  lastZxid = -1;
  /** Monotonic time of the last reply, in milliseconds. */
  lastAt = 0;
  private readonly total: ServerTraffic;

  /** @param total - Counts the same packets. */
  constructor(total: ServerTraffic) {
    super();
    this.total = total;
  }

  /** @param bytes - Without the length of the packet, as below. */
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

  /** As in ZooKeeper, the bytes of replies do not include those to pings. */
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
  /** Handshakes, and those that requested an existing session. */
  handshakes = 0;
  resumptions = 0;
  /** Connections that have failed to authenticate. As in ZooKeeper, it is never reset. */
  authenticationFailures = 0;
  /** Milliseconds from a request to its reply: those that this server answers itself, and all others. */
  readonly reads: Distribution = new Distribution();
  readonly updates: Distribution = new Distribution();
  /** Bytes of each reply and event, without its length. */
  readonly replySizes: Range = new Range();
  replyBytes = 0;
  eventBytes = 0;
  /** Requests `sync` without a reply yet. */
  pendingSyncs = 0;

  override reset(): void {
    super.reset();
    this.receivedBytes = this.replyBytes = this.eventBytes = this.handshakes = this.resumptions = 0;
    for (const range of [this.reads, this.updates, this.replySizes]) range.reset();
  }
}
