/**
 * The time of day on which the members agree. It is the median of their clocks, so one wrong clock has no effect. With
 * an even number of clocks, the earlier of the two middle ones is used. Erring early is safer, because the time in a
 * log or a blockchain can never go back.
 *
 * A peer's time is known to within one round trip (Cristian 1989). It is stored relative to this node's monotonic
 * clock. So if this node's own wall clock jumps, the stored times do not, and the median stays right.
 */

import type { NodeId } from "@quorate/kernel";

import type { TimeSource } from "../core/group/log-clock.ts";

/** A clock that differs from the others by more than this counts as wrong. etcd warns at the same difference. */
export const CLOCK_TOLERANCE_MS = 1000;
/**
 * A reading of a peer's clock is dropped at this age. Old readings are unreliable, because they are extrapolated with
 * this node's monotonic clock, which drifts and also stands still while the machine is suspended.
 */
const READING_MS = 60_000;

/** Lower and upper bound for a time of day, stored as offsets from this node's monotonic clock. */
interface Bounds {
  readonly minMs: number;
  readonly maxMs: number;
}

interface Reading extends Bounds {
  readonly atMs: number;
  /**
   * Whether the peer's time arrived in a reply to our own probe, so that its delay is known. Any other message may have
   * been delayed for long, which would make the peer's clock seem behind.
   */
  readonly isEcho: boolean;
}

const SYSTEM: TimeSource = { now: () => performance.now(), wallMs: () => Date.now() };

export class ClusterClock implements TimeSource {
  private readonly self: NodeId;
  private readonly own: TimeSource;
  private readonly readings = new Map<NodeId, Reading>();
  private median = medianOf([]);

  constructor(self: NodeId, own: TimeSource = SYSTEM) {
    this.self = self;
    this.own = own;
  }

  /** True if no peer's clock is known. {@link wallMs} then returns this node's own time, even if that is wrong. */
  get isUnchecked(): boolean {
    return this.readings.size === 0;
  }

  /** Returns the monotonic time in milliseconds. */
  now(): number {
    return this.own.now();
  }

  /**
   * Returns the time of day in whole milliseconds since 1970. It uses this node's own clock, but switches to the median
   * of the members' clocks if the node's clock disagrees with them.
   */
  readonly wallMs = (): number => this.within(this.median);

  /**
   * Returns each member's clock offset from the median in milliseconds, this node included. Measurement error is
   * subtracted, so the true offset is at least this large. A clock that is behind has a negative offset.
   */
  offsets(): ReadonlyMap<NodeId, number> {
    const echoes = [...this.readings].filter(([, { isEcho }]) => isEcho);
    const wallMs = this.within(medianOf(echoes.map(([, reading]) => reading)));
    const agreedMs = wallMs - this.now();
    const offsets = new Map([[this.self, this.own.wallMs() - wallMs]]);
    for (const [peer, reading] of echoes) {
      offsets.set(peer, Math.round(clamp(agreedMs, reading) - agreedMs));
    }
    return offsets;
  }

  /**
   * Records the time of day that a peer has sent.
   * @param roundTripMs - The round-trip time, if the peer's message was a reply to this node.
   */
  record(peer: NodeId, wallMs: number, roundTripMs?: number): void {
    const isEcho = roundTripMs !== undefined;
    if (!isEcho && this.readings.get(peer)?.isEcho === true) return;
    const atMs = this.now();
    const minMs = wallMs - atMs;
    this.readings.set(peer, { minMs, maxMs: minMs + (roundTripMs ?? 0), atMs, isEcho });
    this.median = medianOf([...this.readings.values()]);
  }

  /** Forgets the clock readings that are too old, or that came from nodes which are no longer members. */
  retain(peers: Pick<ReadonlySet<NodeId>, "has">): void {
    for (const [peer, { atMs }] of this.readings) {
      if (!peers.has(peer) || this.now() - atMs > READING_MS) this.readings.delete(peer);
    }
    this.median = medianOf([...this.readings.values()]);
  }

  private within(median: Bounds): number {
    const [ownMs, nowMs] = [this.own.wallMs(), this.now()];
    const agreedMs = nowMs + clamp(ownMs - nowMs, median);
    return Math.abs(agreedMs - ownMs) <= CLOCK_TOLERANCE_MS ? ownMs : Math.round(agreedMs);
  }
}

/**
 * Returns a lower and an upper bound for the median of all members' clocks. The bounds are computed from the peers'
 * clocks alone, so they are valid even if this node's own clock is wrong.
 */
function medianOf(peers: readonly Bounds[]): Bounds {
  const middle = Math.floor(peers.length / 2);
  const sorted = (bound: keyof Bounds) => peers.map((each) => each[bound]).toSorted((a, b) => a - b);
  return { minMs: sorted("minMs")[middle - 1] ?? -Infinity, maxMs: sorted("maxMs")[middle] ?? Infinity };
}

function clamp(ms: number, { minMs, maxMs }: Bounds): number {
  return Math.min(Math.max(ms, minMs), maxMs);
}
