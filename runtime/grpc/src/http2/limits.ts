/** Limits for the peer of a connection. */

import { ConnectionError, Http2Code } from "./protocol.ts";

/** Limits of a connection; all sizes in bytes, all times in milliseconds. */
export interface Http2Limits {
  /** Streams a client may have open (MAX_CONCURRENT_STREAMS). Default 4096. */
  readonly maxConcurrentStreams: number;
  /** Window of each stream for what the client sends. Default 1 MiB, at least 65,535. */
  readonly streamWindow: number;
  /** Window of the connection for what the client sends. Default 8 MiB, at least 65,535. */
  readonly connectionWindow: number;
  /** Largest frame accepted (MAX_FRAME_SIZE). Default 16,384, which is also the least. */
  readonly maxFrameBytes: number;
  /** Largest header list accepted, by RFC 9113 §10.5.1; also bounds the encoded block. Default 64 KiB. */
  readonly headerListBytes: number;
  /** Output in the socket's buffer; beyond it the server stops reading. Default 1 MiB. */
  readonly transportBytes: number;
  /**
   * Responses that wait for the peer's windows; beyond it new streams are refused, and from a quarter on large responses
   * wait. Default 256 MiB.
   */
  readonly queuedBytes: number;
  /** Shortest interval between a client's PINGs. Default 5 s. */
  readonly minPingMs: number;
  /**
   * Whether a client without calls may send PINGs at that rate; otherwise only once in two hours. Default false, like
   * etcd.
   */
  readonly pingWithoutCalls: boolean;
  /** Time without input after which the client is pinged; 0 for never. Default 2 h. */
  readonly keepaliveMs: number;
  /** Time for the answer to a PING, after which the connection is closed. Default 20 s. */
  readonly keepaliveTimeoutMs: number;
  /**
   * Burst of streams that a client may reset as it opens them, or cause to be reset. Default 2000; a tenth of it is refilled per
   * second.
   */
  readonly resetBurst: number;
  /** Burst of SETTINGS, PRIORITY, unknown and empty frames. Default 1000; likewise. */
  readonly controlBurst: number;
}

/** The defaults, named in {@link Http2Limits}. */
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

/** A token bucket: `burst` at once, a tenth of it per second. */
class TokenBucket {
  private readonly burst: number;
  private left: number;
  private at: number = performance.now();

  constructor(burst: number) {
    this.burst = burst;
    this.left = burst;
  }

  /** Takes a token. Returns false if there is none. */
  take(): boolean {
    if (this.left < 1) {
      const now = performance.now();
      this.left = Math.min(this.burst, ((now - this.at) * this.burst) / 10_000);
      this.at = now;
      if (this.left < 1) return false;
    }
    this.left--;
    return true;
  }
}

/** Limits frames that cause useless work (RFC 9113 §10.5). */
export class FloodLimits {
  private readonly resets: TokenBucket;
  private readonly controls: TokenBucket;

  constructor(limits: Http2Limits) {
    this.resets = new TokenBucket(limits.resetBurst);
    this.controls = new TokenBucket(limits.controlBurst);
  }

  /** Counts a stream that the peer has reset, or that was reset because of the peer's error. */
  spendReset(): void {
    if (!this.resets.take()) throw tooMany("resets");
  }

  /** Counts a frame without content. */
  spendControl(): void {
    if (!this.controls.take()) throw tooMany("control frames");
  }
}

function tooMany(what: string): ConnectionError {
  return new ConnectionError(Http2Code.enhanceYourCalm, `too many ${what}`);
}
