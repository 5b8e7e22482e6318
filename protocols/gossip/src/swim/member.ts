/**
 * What a node knows of a member: the record that gossip carries.
 *
 * Records are frozen and shared between the tables of simulated nodes, so that
 * ten thousand nodes with ten thousand members each fit into one process.
 */

import type { NodeId } from "@quorate/kernel";

/** A member's name: its identity in the cluster, set by the operator. */
export type Name = string;

/**
 * The network endpoint at which a node is reached. On real networks it is `ip:port`, or `[ip]:port` for IPv6. The
 * protocol compares addresses as strings and never parses them.
 */
export type Address = NodeId;

/**
 * SWIM's incarnation number, which versions a member's statements about itself. Only the member increments it. A
 * message with a higher incarnation overrides all messages with lower ones.
 */
export type Incarnation = number;

/**
 * The lowest, highest and current protocol version of a member, first for memberlist and then for Serf (memberlist's
 * "delegate").
 */
export type Versions = readonly [
  protocolMin: number,
  protocolMax: number,
  protocol: number,
  delegateMin: number,
  delegateMax: number,
  delegate: number,
];

/**
 * The versions of this implementation. It uses memberlist protocol 2 and supports 1–5; it uses Serf protocol 5 and
 * supports 2–5.
 */
export const VERSIONS: Versions = Object.freeze([1, 5, 2, 2, 5, 5] as const);

/** The lowest version of memberlist's protocol that has each feature. */
const FEATURES = { streamPing: 3, nack: 4, checksum: 5 } as const;

export function supports(member: MemberRecord, feature: keyof typeof FEATURES): boolean {
  return member.versions[1] >= FEATURES[feature];
}

/**
 * A member's state. `left` means that it announced its departure itself, and `dead` that other members declared it
 * failed.
 */
export type MemberState = "alive" | "suspect" | "dead" | "left";

export interface MemberRecord {
  readonly name: Name;
  readonly address: Address;
  readonly incarnation: Incarnation;
  /** Opaque metadata, at most {@link META_BYTES}: Serf's tags. */
  readonly meta: Uint8Array;
  readonly versions: Versions;
  readonly state: MemberState;
}

/** Maximum size in bytes of the metadata that memberlist accepts. */
export const META_BYTES = 512;

/** Whether a member is _present_, meaning alive or suspect. Present members are probed and receive gossip. */
export function isPresent(member: MemberRecord): boolean {
  return member.state === "alive" || member.state === "suspect";
}

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a === b) return true;
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}

export function sameVersions(a: Versions, b: Versions): boolean {
  return a === b || a.every((version, i) => version === b[i]);
}
