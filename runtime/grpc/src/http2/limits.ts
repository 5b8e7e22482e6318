/** The limits that the server imposes on the client of an HTTP/2 connection. */

import { TokenBucket } from "@quorate/kernel/token-bucket";

import { ConnectionError, Http2Code } from "./protocol.ts";

/** Limits of a connection; all sizes in bytes, all times in milliseconds. */
export interface Http2Limits {
  /** Streams a client may have open (MAX_CONCURRENT_STREAMS). Default 4096. */
  readonly maxConcurrentStreams: number;
  /** Each stream's flow-control window for the data that the client sends. Default 1 MiB, at least 65,535. */
  readonly streamWindow: number;
  /** The connection's flow-control window for the data that the client sends. Default 8 MiB, at least 65,535. */
  readonly connectionWindow: number;
  /** Largest frame that the server accepts (MAX_FRAME_SIZE). Default 16,384, which is also the minimum. */
  readonly maxFrameBytes: number;
  /**
   * Maximum size of a request's decoded headers, counted as in RFC 9113 §10.5.1. The same limit applies to their
   * encoded size. Default 64 KiB.
   */
  readonly headerListBytes: number;
  /**
   * Limit for the output that the socket has not sent yet. Beyond it, the server stops reading from the client. Default
   * 1 MiB.
   */
  readonly transportBytes: number;
  /**
   * Maximum bytes of responses that may wait for the client's flow-control windows. Above this limit, new streams are
   * refused. Above a quarter of the limit, large responses are delayed. Default 256 MiB.
   */
  readonly queuedBytes: number;
  /** Shortest interval between a client's PINGs. Default 5 s. */
  readonly minPingMs: number;
  /**
   * Whether a client without open calls may also send a PING every `minPingMs`. If not, it may send one in two hours.
   * Default false, like etcd.
   */
  readonly pingWithoutCalls: boolean;
  /** Time without input after which the client is pinged; 0 for never. Default 2 h. */
  readonly keepaliveMs: number;
  /** How long the server waits for the answer to a PING before it closes the connection. Default 20 s. */
  readonly keepaliveTimeoutMs: number;
  /**
   * How many stream resets a client may cause in one burst. A reset counts if the client sends it right after opening
   * the stream, or if the server sends it because of a client error. Default 2000. A tenth of this allowance is
   * refilled per second.
   */
  readonly resetBurst: number;
  /**
   * How many SETTINGS, PRIORITY, unknown and empty frames a client may send in one burst. Default 1000. A tenth of this
   * allowance is refilled per second.
   */
  readonly controlBurst: number;
}

/** The default limits, which {@link Http2Limits} documents. */
export const defaultLimits: Http2Limits = {
  maxConcurrentStreams: 4096,
  streamWindow: 1 << 20,
  connectionWindow: 8 << 20,
  maxFrameBytes: 16_384,
  headerListBytes: 65_536,
  transportBytes: 1 << 20,
  queuedBytes: 256 << 20,
  minPingMs: 5_000,
  pingWithoutCalls: false,
  keepaliveMs: 7_200_000,
  keepaliveTimeoutMs: 20_000,
  resetBurst: 2_000,
  controlBurst: 1_000,
};

/**
 * Limits one kind of frame that causes useless work (RFC 9113 §10.5). It allows `burst` frames, and a tenth as many
 * more in each second. It draws those from a token bucket, all at once when it has run out, so that most frames are
 * counted without reading the clock.
 */
export class FloodLimit {
  private readonly what: string;
  private readonly bucket: TokenBucket;
  private left = 0;

  constructor(what: string, burst: number) {
    this.what = what;
    this.bucket = new TokenBucket(burst, burst / 10_000);
    this.draw();
  }

  /** Counts a frame. Throws a ConnectionError if it is one too many. */
  spend(): void {
    if (this.left < 1) this.draw();
    if (this.left-- < 1) throw new ConnectionError(Http2Code.enhanceYourCalm, `too many ${this.what}`);
  }

  private draw(): void {
    const now = performance.now();
    this.left = this.bucket.left(now);
    this.bucket.spend(now, this.left);
  }
}
