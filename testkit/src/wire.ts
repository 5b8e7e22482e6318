/** One direction of a link of limited speed. Its connections take turns, as TCP connections share a real link. */

export interface Speed {
  /** In each direction. Default: no limit. */
  readonly bitsPerSecond?: number;
  /** In each direction: a round trip takes twice as long. Default 0. */
  readonly delayMs?: number;
}

/** A connection sends so much in one turn. */
const SEGMENT_BYTES = 8 << 10;
/** A connection may reserve the link so far ahead, since timers are late. */
const AHEAD_MS = 50;

export class Wire {
  /** All bytes so far. */
  bytes = 0;
  speed: Speed = {};
  /** A larger write never arrives, nor does anything after it on its connection, as when a router drops large packets. */
  mtu: number = Infinity;
  /** When the last segment has left. */
  private freeAt = 0;
  private readonly travelling: { readonly arrivesAt: number; readonly arrive: () => void }[] = [];

  /** Calls `arrive` with each segment of `bytes`, and `sent` when the connection may send more. */
  send(bytes: Buffer, arrive: (segment: Buffer) => void, sent: () => void): void {
    if (bytes.length > this.mtu) return;
    const { bitsPerSecond = Infinity } = this.speed;
    const segment = bitsPerSecond === Infinity ? bytes : bytes.subarray(0, SEGMENT_BYTES);
    const rest = bytes.subarray(segment.length);
    this.bytes += segment.length;
    const ms = (8000 * segment.length) / bitsPerSecond;
    this.freeAt = Math.max(this.freeAt, performance.now()) + ms;
    this.follow(() => arrive(segment));
    at(this.freeAt - AHEAD_MS, rest.length > 0 ? () => this.send(rest, arrive, sent) : sent);
  }

  /** Calls `arrive` after all segments so far. */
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
