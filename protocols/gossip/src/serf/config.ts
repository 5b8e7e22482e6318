/** Settings of Serf, on top of those of SWIM. Names and defaults are HashiCorp's. */

import type { SwimConfig } from "../swim/config.ts";
import type { Tags } from "./messages.ts";

export interface SerfConfig extends SwimConfig {
  readonly tags: Tags;

  /**
   * Changes of members within this window are delivered together, at its end or
   * after a pause of `quietMs`. 0 delivers each at once.
   */
  readonly coalesceMs: number;
  readonly quietMs: number;

  /** The same for user events that allow it: of several with one name the latest is delivered. */
  readonly userCoalesceMs: number;
  readonly userQuietMs: number;

  /** Number of Lamport times for which events and queries are kept, to recognize repetitions. */
  readonly eventBuffer: number;
  readonly queryBuffer: number;

  /** The most bytes of name and payload of a user event. */
  readonly eventBytes: number;
  readonly queryBytes: number;
  readonly responseBytes: number;

  /** Default timeout of a query: gossipIntervalMs * queryTimeoutMult * ceil(log10(n + 1)). */
  readonly queryTimeoutMult: number;

  /** The most open queries, and the most received ones that wait for a response. */
  readonly queriesMax: number;

  /** Interval at which old members are removed. */
  readonly reapMs: number;
  /** Failed members are removed after this time. Until then this node tries to reconnect to them. */
  readonly reconnectTimeoutMs: number;
  /** Members that left are removed after this time. */
  readonly tombstoneMs: number;
  /** Interval at which a failed member is tried, with a probability of failed/alive. */
  readonly reconnectMs: number;
  /** Time for which intents about unknown nodes are kept. */
  readonly intentMs: number;
  /** The most intents about unknown nodes. */
  readonly intentsMax: number;

  /** The longest time for which a leave intent is gossiped before the node leaves. */
  readonly leaveBroadcastMs: number;

  /** Stop this node if most members know its name at another address. */
  readonly resolveConflicts: boolean;

  /** Estimate round trips by network coordinates. */
  readonly coordinates: boolean;

  /** Write members and clocks to the disk, and rejoin through these members after a restart. */
  readonly snapshot: boolean;
  /** Rejoin even after a leave. */
  readonly rejoinAfterLeave: boolean;
}

const HOUR_MS = 3_600_000;

/**
 * @param swim - One of SWIM's profiles.
 * @example
 * const config = serfDefaults(lan({ name: "a", wire: plainWire }), { tags: { role: "web" } });
 */
export function serfDefaults(swim: SwimConfig, changed: Partial<SerfConfig> = {}): SerfConfig {
  return {
    ...swim,
    tags: {},
    coalesceMs: 0,
    quietMs: 0,
    userCoalesceMs: 0,
    userQuietMs: 0,
    eventBuffer: 512,
    queryBuffer: 512,
    eventBytes: 512,
    queryBytes: 1024,
    responseBytes: 1024,
    queryTimeoutMult: 16,
    queriesMax: 1024,
    reapMs: 15_000,
    reconnectTimeoutMs: 24 * HOUR_MS,
    tombstoneMs: 24 * HOUR_MS,
    reconnectMs: 30_000,
    intentMs: 5 * 60_000,
    intentsMax: 4096,
    leaveBroadcastMs: 5000,
    resolveConflicts: true,
    coordinates: true,
    snapshot: false,
    rejoinAfterLeave: false,
    ...changed,
  };
}

/** The settings of the SWIM node in a Serf node. */
export function swimConfig(config: SerfConfig): SerfConfig {
  return { ...config, meta: config.wire.packTags(config.tags) };
}
