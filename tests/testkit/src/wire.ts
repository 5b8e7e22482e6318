/**
 * Simulates one direction of a link with limited speed. Connections take turns on it, as TCP connections share a real
 * link.
 */

export interface Speed {
  /** The bandwidth in each direction. Default: no limit. */
  readonly bitsPerSecond?: number;
  /** The one-way delay, so a round trip takes twice as long. Default 0. */
  readonly delayMs?: number;
}

/** A connection may send this many bytes at a time. Then the other connections on the link get their turn. */
const SEGMENT_BYTES = 8 << 10;
/**
 * A connection may queue its next segments this long before the link is free. Timers fire late, so the link would
 * otherwise sit idle between segments.
 */
const AHEAD_MS = 50;

export class Wire {
  /** Total bytes sent over this wire so far. */
  bytes = 0;
  /** How many writes were sent. With a limited bandwidth, each segment counts. */
  writes = 0;
  speed: Speed = {};
  /**
   * The largest write that gets through. A larger write never arrives, nor does anything after it on its connection, as
   * when a router drops large packets.
   */
  mtu: number = Infinity;
  /** The time at which the last queued segment will have been sent, and the link is free again. */
  private freeAt = 0;
  private readonly travelling: { readonly arrivesAt: number; readonly arrive: () => void }[] = [];

  /** Calls `arrive` with each segment of `bytes`, and `sent` when the connection may send more. */
  send(bytes: Buffer, arrive: (segment: Buffer) => void, sent: () => void): void {
    if (bytes.length > this.mtu) return;
    const { bitsPerSecond = Infinity } = this.speed;
    const segment = bitsPerSecond === Infinity ? bytes : bytes.subarray(0, SEGMENT_BYTES);
    const rest = bytes.subarray(segment.length);
    this.bytes += segment.length;
    this.writes++;
    const ms = (8000 * segment.length) / bitsPerSecond;
    this.freeAt = Math.max(this.freeAt, performance.now()) + ms;
    this.follow(() => arrive(segment));
    at(this.freeAt - AHEAD_MS, rest.length > 0 ? () => this.send(rest, arrive, sent) : sent);
  }

  /** Calls `arrive` once all segments that were sent so far have arrived. */
  follow(arrive: () => void): void {
    const arrivesAt = Math.max(this.freeAt, performance.now()) + (this.speed.delayMs ?? 0);
    if (this.travelling.push({ arrivesAt, arrive }) === 1) this.deliver();
  }

  private deliver(): void {
    const { travelling } = this;
    while (travelling[0] !== undefined && travelling[0].arrivesAt <= performance.now()) {
      travelling.shift()!.arrive();
    }
    if (travelling[0] !== undefined) at(travelling[0].arrivesAt, () => this.deliver());
  }
}

function at(time: number, run: () => void): void {
  const ms = time - performance.now();
  if (ms > 0) setTimeout(run, ms).unref();
  else run();
}
