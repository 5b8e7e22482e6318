/**
 * Network coordinates (Vivaldi: Dabek, Cox, Kaashoek, Morris 2004; filter and
 * gravity: Ledlie, Gardner, Seltzer 2007; adjustments: Lee et al. 2007). Each
 * measured round trip moves this node towards the other one or away from it.
 * Distances then predict round trips that were never measured.
 *
 * The only operations are +, -, *, / and square roots of IEEE doubles: their
 * results are the same on every JavaScript engine.
 */

import type { Name } from "../swim/member.ts";
import type { Chooser } from "../swim/random-members.ts";
import { type Coordinate, DIMENSIONS } from "./coordinate.ts";

const ERROR_MAX = 1.5;
/**
 * How strongly one measured round trip changes the error estimate (c_e in the Vivaldi paper). The next constant does
 * the same for the position (c_c).
 */
const ERROR_GAIN = 0.25;
const POSITION_GAIN = 0.25;
const ADJUSTMENT_WINDOW = 20;
const HEIGHT_MIN = 1e-5;
const FILTER_SAMPLES = 3;
/**
 * Vivaldi's "gravity" pulls coordinates towards the origin, and grows with their distance from it. A coordinate that is
 * this many seconds from the origin is pulled by one second.
 */
const GRAVITY_RHO = 150;
const RTT_MAX_SECONDS = 10;
/** Two coordinates that are closer than this, one microsecond, count as the same point. */
const ZERO = 1e-6;

/** The initial coordinate of each node. */
export const ORIGIN: Coordinate = Object.freeze({
  vector: Object.freeze(Array.from({ length: DIMENSIONS }, () => 0)),
  error: ERROR_MAX,
  adjustment: 0,
  height: HEIGHT_MIN,
});

/** Estimated round trip between two nodes, in seconds. */
export function estimateSeconds(a: Coordinate, b: Coordinate): number {
  const raw = rawDistance(a, b);
  const adjusted = raw + a.adjustment + b.adjustment;
  return adjusted > 0 ? adjusted : raw;
}

/** Whether a received coordinate has the right dimension and finite numbers. */
export function isValid(coordinate: Coordinate): boolean {
  const { vector, error, adjustment, height } = coordinate;
  return (
    vector.length === DIMENSIONS &&
    vector.every(Number.isFinite) &&
    Number.isFinite(error) &&
    Number.isFinite(adjustment) &&
    Number.isFinite(height)
  );
}

export class Vivaldi {
  coordinate: Coordinate = ORIGIN;
  /** The latest round-trip times to each peer. Their median is used, which filters out spikes. */
  private readonly samples: Map<Name, readonly number[]> = new Map();
  private readonly adjustments: number[] = [];
  private adjustmentAt = 0;

  /**
   * Moves this node's coordinate according to a measured round trip. Invalid samples are ignored.
   * @param other - The peer's coordinate.
   */
  update(ctx: Chooser, peer: Name, other: Coordinate, rttSeconds: number): void {
    if (!isValid(other) || !(rttSeconds >= 0 && rttSeconds <= RTT_MAX_SECONDS)) return;
    const rtt = Math.max(ZERO, this.filter(peer, rttSeconds));
    this.follow(ctx, other, rtt);
    this.adjust(other, rtt);
    this.gravitate(ctx);
    if (!isValid(this.coordinate)) this.coordinate = ORIGIN;
  }

  forget(peer: Name): void {
    this.samples.delete(peer);
  }

  private filter(peer: Name, rtt: number): number {
    const samples = [...(this.samples.get(peer) ?? []), rtt].slice(-FILTER_SAMPLES);
    this.samples.set(peer, samples);
    return samples.toSorted((a, b) => a - b)[Math.floor(samples.length / 2)]!;
  }

  private follow(ctx: Chooser, other: Coordinate, rtt: number): void {
    const { coordinate } = this;
    const distance = estimateSeconds(coordinate, other);
    const relativeError = Math.abs(distance - rtt) / rtt;
    const weight = coordinate.error / Math.max(ZERO, coordinate.error + other.error);
    const gain = ERROR_GAIN * weight;
    const error = Math.min(ERROR_MAX, gain * relativeError + coordinate.error * (1 - gain));
    const force = POSITION_GAIN * weight * (rtt - distance);
    this.coordinate = pushed(ctx, { ...coordinate, error }, force, other);
  }

  private adjust(other: Coordinate, rtt: number): void {
    this.adjustments[this.adjustmentAt] = rtt - rawDistance(this.coordinate, other);
    this.adjustmentAt = (this.adjustmentAt + 1) % ADJUSTMENT_WINDOW;
    let sum = 0;
    for (const sample of this.adjustments) sum += sample;
    this.coordinate = { ...this.coordinate, adjustment: sum / (2 * ADJUSTMENT_WINDOW) };
  }

  /**
   * Pulls this node's coordinate slightly towards the origin, so that the cluster's coordinates do not all drift away
   * together.
   */
  private gravitate(ctx: Chooser): void {
    const share = estimateSeconds(ORIGIN, this.coordinate) / GRAVITY_RHO;
    this.coordinate = pushed(ctx, this.coordinate, -(share * share), ORIGIN);
  }
}

/** Returns `point` moved away from `other` by `force` seconds, or towards it if `force` is negative. */
function pushed(ctx: Chooser, point: Coordinate, force: number, other: Coordinate): Coordinate {
  const difference = point.vector.map((value, i) => value - other.vector[i]!);
  const distance = magnitude(difference);
  if (distance <= ZERO) {
    // Two nodes at the same point separate in a random direction.
    const direction = difference.map(() => ctx.choose(0x1_0000) / 0x1_0000 - 0.5);
    const length = magnitude(direction);
    const unit = length > ZERO ? direction.map((value) => value / length) : difference;
    return { ...point, vector: point.vector.map((value, i) => value + unit[i]! * force) };
  }
  const vector = point.vector.map((value, i) => value + (difference[i]! / distance) * force);
  const height = ((point.height + other.height) * force) / distance + point.height;
  return { ...point, vector, height: Math.max(HEIGHT_MIN, height) };
}

function rawDistance(a: Coordinate, b: Coordinate): number {
  return magnitude(a.vector.map((value, i) => value - b.vector[i]!)) + a.height + b.height;
}

function magnitude(vector: readonly number[]): number {
  let sum = 0;
  for (const value of vector) sum += value * value;
  return Math.sqrt(sum);
}
