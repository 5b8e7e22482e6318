/**
 * Settings of the membership layer: their effect, the formulas they enter and the
 * cost of changing them. Names, profiles and defaults are memberlist's. `n` is
 * the number of members in the table, those that died or left included.
 */

import { checkOptionNames, checkTypes, type OptionNames, withDefaults } from "@quorate/kernel";

import { META_BYTES, type Name, VERSIONS, type Versions } from "./member.ts";
import type { InitialMembers } from "./member-table.ts";
import type { Wire } from "../wire.ts";
import type { Tags } from "../serf/messages.ts";

export interface SwimConfig {
  /** This node's name, unique in the cluster. */
  readonly name: Name;

  /** Metadata of this node: at most 512 bytes. */
  readonly meta: Uint8Array;

  readonly versions: Versions;

  /**
   * SWIM's protocol period: one member is probed per interval. A crashed member is first probed after 1.58 intervals on
   * average, and after 2n - 1 at most. A shorter interval detects crashes sooner. Each interval costs two packets per
   * member, whatever n is.
   */
  readonly probeIntervalMs: number;

  /**
   * How long a ping may go without an ack before indirect pings are sent. It should be above the 99th percentile of
   * round trips, and below the probe interval. A bad health score extends the interval, but not this timeout.
   */
  readonly probeTimeoutMs: number;

  /**
   * Number of members that are asked to ping the target indirectly (SWIM's k, for ping-req). If a share p of packets
   * arrives, a live member is suspected with a probability of (1 - p^4)^k. Each indirect ping costs four packets, but
   * only after a direct ping has timed out.
   */
  readonly indirectChecks: number;

  /** Also ping over a stream after a timeout, in case the network drops UDP. */
  readonly streamPings: boolean;

  /** Number of members that receive a packet at each gossip interval. */
  readonly gossipNodes: number;

  /**
   * Interval between rounds of gossip. In each round, a node with queued messages sends `gossipNodes` packets. A
   * message reaches all n members in about log(n)/log(1 + gossipNodes) rounds.
   */
  readonly gossipIntervalMs: number;

  /** How long a member still receives gossip after it has been declared dead, so that it can refute the claim. */
  readonly gossipToTheDeadMs: number;

  /**
   * Minimum time for which a dead member stays in the member table. If a node forgets the member too early, a full
   * state exchange (push/pull) with a node that has missed the death brings it back as alive. Two nodes can keep
   * reviving it for each other in this way. Memberlist removes members after `gossipToTheDeadMs`.
   */
  readonly deadMemoryMs: number;

  /**
   * A broadcast is transmitted L = retransmitMult * ceil(log10(n + 1)) times. It misses a given member with a
   * probability of about e^-L, and push/pulls repair such losses.
   */
  readonly retransmitMult: number;

  /**
   * Queries and user events are transmitted this many times more than membership messages, whose loss later probes can
   * repair. With 0, one delivery in 130 fails in a cluster of nine, even if no packet is lost.
   */
  readonly retransmitExtra: number;

  /** Maximum number of broadcasts in a queue. Beyond that, the ones transmitted most often are dropped. */
  readonly broadcastsMax: number;

  /**
   * Sets the shortest time that a suspected member has to refute: suspicionMult * max(1, log10 n) * probeIntervalMs,
   * for n members. It applies once suspicionMult - 2 other members have confirmed the suspicion. Lower values cause
   * false failures, and higher ones slow down detection.
   */
  readonly suspicionMult: number;

  /**
   * A suspicion that no other member has confirmed lasts this many times the shortest timeout, because the single
   * accuser may itself be faulty. A value of 1 disables Lifeguard's dynamic suspicion timeouts.
   */
  readonly suspicionMaxMult: number;

  /**
   * Limit for a node's health score, which ranges from 0 (healthy) to `awarenessMax` - 1. A probe lasts (score + 1)
   * times as long as usual. A value of 1 disables Lifeguard's local health.
   */
  readonly awarenessMax: number;

  /** Whether a ping to a suspected member also tells it that it is suspected (Lifeguard's buddy system). */
  readonly buddySystem: boolean;

  /**
   * Interval between push/pulls (exchanges of the whole member table) with a random member. Above 32 members it is
   * multiplied by ceil(log2 n - 5) + 1. 0 disables push/pulls.
   */
  readonly pushPullMs: number;

  /**
   * Whether pings are used to repair lost gossip. If a ping comes from an unknown node, this node exchanges its full
   * state with it (push/pull). If it comes from a node that is listed as dead, this node tells it so. Memberlist does
   * neither, and waits for the next regular push/pull.
   */
  readonly repairByPing: boolean;

  /**
   * Whether this node takes a late timer as a sign that it was stalled itself. If so, it does not suspect a member
   * whose ack it missed during the stall. Memberlist suspects the member regardless.
   */
  readonly noticesStalls: boolean;

  /** Timeout of an exchange over a stream. */
  readonly streamTimeoutMs: number;

  /**
   * How long a member must be dead before a node at another address may take over its name. With 0, the name becomes
   * free only when the member leaves, or after `gossipToTheDeadMs`.
   */
  readonly deadNodeReclaimMs: number;

  /** Time for which a leaving node continues to gossip after it has transmitted its leave. */
  readonly leavePropagationMs: number;

  /** Maximum number of members in the table. */
  readonly membersMax: number;

  /** Which nodes may become members. By default, any may. */
  readonly joinPolicy: JoinPolicy;

  /** Maximum size of a packet in bytes, not counting the driver's overhead for checksum and encryption. */
  readonly packetBytes: number;

  /** Members known from the start. Simulated nodes share them. */
  readonly initialMembers: InitialMembers | undefined;

  readonly wire: Wire;
}

/** The settings that have no default, plus any others to override. */
export type SwimIdentity = Pick<SwimConfig, "name" | "wire"> & Partial<SwimConfig>;

const LAN: Omit<SwimConfig, "name" | "wire"> = {
  meta: new Uint8Array(0),
  versions: VERSIONS,
  probeIntervalMs: 1000,
  probeTimeoutMs: 500,
  indirectChecks: 3,
  streamPings: true,
  gossipNodes: 3,
  gossipIntervalMs: 200,
  gossipToTheDeadMs: 30_000,
  deadMemoryMs: 300_000,
  retransmitMult: 4,
  retransmitExtra: 4,
  broadcastsMax: 16_384,
  suspicionMult: 4,
  suspicionMaxMult: 6,
  awarenessMax: 8,
  buddySystem: true,
  pushPullMs: 30_000,
  repairByPing: true,
  noticesStalls: true,
  streamTimeoutMs: 10_000,
  deadNodeReclaimMs: 0,
  leavePropagationMs: 1000,
  membersMax: 65_536,
  joinPolicy: { type: "any" },
  packetBytes: 1400,
  initialMembers: undefined,
};
const REQUIRED: OptionNames<Pick<SwimConfig, "name" | "wire">> = { name: true, wire: true };

/** Has a key for each setting. */
export const SWIM_SETTINGS: Readonly<Record<keyof SwimConfig, unknown>> = { ...REQUIRED, ...LAN };

/**
 * The profile for members on one local network. A crash is detected within 6 to 9 s.
 * @example
 * const config = lan({ name: "a", wire: plainWire, probeIntervalMs: 2000 });
 */
export function lan(identity: SwimIdentity): SwimConfig {
  return withDefaults(LAN, identity, REQUIRED);
}

/**
 * The profile for members with round trips of a few hundred milliseconds between them.
 * @example
 * const config = wan({ name: "a", wire: plainWire });
 */
export function wan(identity: SwimIdentity): SwimConfig {
  const profile = {
    ...LAN,
    probeIntervalMs: 5000,
    probeTimeoutMs: 3000,
    gossipNodes: 4,
    gossipIntervalMs: 500,
    gossipToTheDeadMs: 60_000,
    suspicionMult: 6,
    pushPullMs: 60_000,
    streamTimeoutMs: 30_000,
  };
  return withDefaults(profile, identity, REQUIRED);
}

/** The profile for members on one machine. */
export function local(identity: SwimIdentity): SwimConfig {
  const profile = {
    ...LAN,
    probeTimeoutMs: 200,
    indirectChecks: 1,
    gossipIntervalMs: 100,
    gossipToTheDeadMs: 15_000,
    retransmitMult: 2,
    suspicionMult: 3,
    pushPullMs: 15_000,
    streamTimeoutMs: 1000,
  };
  return withDefaults(profile, identity, REQUIRED);
}

/**
 * Validates the settings.
 * @throws TypeError if a setting is unknown or has the wrong type, or RangeError that names an invalid setting and the
 *   reason.
 */
export function checkConfig(config: SwimConfig): void {
  checkOptionNames(config, SWIM_SETTINGS);
  checkTypes(config, { ...LAN, name: "" }, "gossip");
  const wrong = (field: keyof SwimConfig, must: string): never => {
    throw new RangeError(`gossip.${field} is ${JSON.stringify(config[field])} but must ${must}`);
  };
  const positive = [
    "probeIntervalMs",
    "probeTimeoutMs",
    "gossipNodes",
    "gossipIntervalMs",
    "retransmitMult",
    "broadcastsMax",
    "suspicionMult",
    "suspicionMaxMult",
    "awarenessMax",
    "streamTimeoutMs",
    "membersMax",
  ] as const;
  for (const field of positive) {
    if (!(Number.isSafeInteger(config[field]) && config[field] > 0)) {
      wrong(field, "be a positive integer");
    }
  }
  const counted = ["indirectChecks", "pushPullMs", "deadNodeReclaimMs", "gossipToTheDeadMs", "deadMemoryMs"] as const;
  for (const field of counted) if (!(config[field] >= 0)) wrong(field, "not be negative");
  if (config.name === "") wrong("name", "not be empty");
  if (config.meta.length > META_BYTES) wrong("meta", `have at most ${META_BYTES} bytes`);
  if (config.probeTimeoutMs >= config.probeIntervalMs) {
    wrong("probeTimeoutMs", `be less than the probe interval (${config.probeIntervalMs})`);
  }
  const [pmin, pmax, protocol] = config.versions;
  if (!(pmin > 0 && pmin <= protocol && protocol <= pmax)) {
    wrong("versions", "name a protocol between the lowest and the highest supported one");
  }
  if (!(config.packetBytes >= 1024)) wrong("packetBytes", "be at least 1024");
}

export type JoinPolicy =
  | { readonly type: "any" }
  /** Admits only members that have all of these tags. This keeps two clusters with overlapping addresses apart. */
  | { readonly type: "tagged"; readonly tags: Tags }
  | { readonly type: "named"; readonly names: readonly Name[] };
