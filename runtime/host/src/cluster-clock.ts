/**
 * The time of day on which the members agree: the median of their clocks, so that one wrong clock has no effect. Of two
 * middle clocks it takes the earlier one, since a log or a chain cannot take back a time that was too late.
 *
 * The time of a peer is known to within a round trip (Cristian 1989). It is kept relative to the monotonic clock, so a step
 * of this node's own clock is outvoted at once.
 */

import type { NodeId } from "@quorate/kernel";

import type { TimeSource } from "./group/log-clock.ts";

/** A clock that is further from the others is wrong. etcd warns from the same difference on. */
export const CLOCK_TOLERANCE_MS = 1000;
/** Age at which a reading is dropped: monotonic clocks drift, and stand still while a machine is suspended. */
const READING_MS = 60_000;

/** Bounds of a time of day, minus the monotonic clock of this node. */
interface Bounds {
  readonly leastMs: number;
  readonly mostMs: number;
}

interface Reading extends Bounds {
  readonly atMs: number;
  /** Without a round trip, the message may have been delayed for any time, and the clock seems behind by as much. */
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

  /** Whether no other clock is known, so that {@link wallMs} is that of this node, even if it is wrong. */
  get isUnchecked(): boolean {
    return this.readings.size === 0;
  }

  /** Milliseconds, monotonic. */
  now(): number {
    return this.own.now();
  }

  /** Whole milliseconds since 1970: the clock of this node, unless it is wrong. */
  readonly wallMs = (): number => this.within(this.median);

  /** Milliseconds by which the clock of each member, this one included, is at least ahead of the median; negative if behind. */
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

  /** A peer has sent its time of day. @param roundTripMs - If the message answers one of this node. */
  record(peer: NodeId, wallMs: number, roundTripMs?: number): void {
    const isEcho = roundTripMs !== undefined;
    if (!isEcho && this.readings.get(peer)?.isEcho === true) return;
    const atMs = this.now();
    const leastMs = wallMs - atMs;
    this.readings.set(peer, { leastMs, mostMs: leastMs + (roundTripMs ?? 0), atMs, isEcho });
    this.median = medianOf([...this.readings.values()]);
  }

  /** Drops old readings, and those of former members. */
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

/** The bounds of the median of these clocks and one more. */
function medianOf(peers: readonly Bounds[]): Bounds {
  const middle = Math.floor(peers.length / 2);
  const sorted = (bound: keyof Bounds) =>
    peers.map((each) => each[bound]).toSorted((a, b) => a - b);
  return {
    leastMs: sorted("leastMs")[middle - 1] ?? -Infinity,
    mostMs: sorted("mostMs")[middle] ?? Infinity,
  };
}

function clamp(ms: number, { leastMs, mostMs }: Bounds): number {
  return Math.min(Math.max(ms, leastMs), mostMs);
}
