/**
 * The messages of a Serf node. A {@link SerfMessage} travels inside memberlist's user messages, and {@link SerfState}
 * inside its push/pulls. Each comment gives the message's type number in Serf's wire format.
 */

import type { Address, Name, Versions } from "../swim/member.ts";

/** A reading of one of Serf's three Lamport clocks. Messages with a time of {@link LTIME_MAX} or more are ignored. */
export type LTime = number;

/**
 * Upper limit for Lamport times. Without it, a message could advance a clock so far that its integers lose precision.
 */
export const LTIME_MAX: number = 2 ** 52;

/**
 * Message type 0: `node` is about to leave, or an operator is removing it. With `prune`, its record is deleted at once.
 */
export interface LeaveIntent {
  readonly type: "leave";
  readonly ltime: LTime;
  readonly node: Name;
  readonly prune: boolean;
}

/** Message type 1: `node` has joined. This overrides an earlier leave intent. */
export interface JoinIntent {
  readonly type: "join";
  readonly ltime: LTime;
  readonly node: Name;
}

/** Message type 3: an application's event, delivered to every member. */
export interface UserEvent {
  readonly type: "userEvent";
  readonly ltime: LTime;
  readonly name: string;
  readonly payload: Uint8Array;
  /**
   * Whether the event may be coalesced: if several with the same name arrive close together, only the latest is
   * delivered. The field is called CC on the wire.
   */
  readonly coalesce: boolean;
}

export type QueryFilter =
  | { readonly type: "nodes"; readonly names: readonly Name[] }
  | { readonly type: "tag"; readonly tag: string; readonly expression: string };

/** Message type 4: a query to the members that match all filters. */
export interface Query {
  readonly type: "query";
  readonly ltime: LTime;
  /** Distinguishes queries with the same time. */
  readonly id: number;
  /** Responses are sent to this address. */
  readonly source: Address;
  readonly sourceNode: Name;
  readonly filters: readonly QueryFilter[];
  /** Receivers acknowledge the query (flag 1). */
  readonly ack: boolean;
  /** Receivers do not gossip it further (flag 2). */
  readonly noBroadcast: boolean;
  /** Number of other members through which each response is also sent, in case packets are lost. */
  readonly relayFactor: number;
  /** Time for which responses are accepted. Nanoseconds in the encoding. */
  readonly timeoutMs: number;
  readonly name: string;
  readonly payload: Uint8Array;
}

/** Message type 5: a response to a query or, with `ack`, an acknowledgement of it. */
export interface QueryResponse {
  readonly type: "queryResponse";
  readonly ltime: LTime;
  readonly id: number;
  readonly from: Name;
  readonly ack: boolean;
  readonly payload: Uint8Array;
}

/** Message type 9: asks the receiver to forward `body` to `destination`. */
export interface Relay {
  readonly type: "relay";
  readonly destination: Address;
  readonly destinationName: Name;
  readonly body: SerfMessage;
}

export type SerfMessage = LeaveIntent | JoinIntent | UserEvent | Query | QueryResponse | Relay;

/** Names and values that a member publishes about itself, sorted by name. */
export type Tags = { readonly [tag: string]: string };

/** `leaving`: has announced its leave; `left`: has left or was removed; `failed`: stopped without a leave. */
export type MemberStatus = "alive" | "leaving" | "left" | "failed";

export interface SerfMember {
  readonly name: Name;
  readonly address: Address;
  readonly tags: Tags;
  readonly status: MemberStatus;
  readonly versions: Versions;
}

/** Operations on the keyrings of all members, by the queries `_serf_install-key` and so on. */
export type KeyOperation = "install" | "use" | "remove" | "list";

/** Message type 8: a member's response to a key operation. */
export interface KeyAnswer {
  readonly result: boolean;
  readonly message: string;
  readonly keys: readonly string[];
  readonly primaryKey: string;
}

/** The user events that share one Lamport time, as a push/pull carries them. */
export interface PastEvents {
  readonly ltime: LTime;
  readonly events: readonly { readonly name: string; readonly payload: Uint8Array }[];
}

/** Message type 2: Serf's part of a push/pull. */
export interface SerfState {
  readonly ltime: LTime;
  /**
   * For each member, the Lamport time of its latest join or leave. The time of a leave is sent as one less, because the
   * receiver adds one (gossip-G44).
   */
  readonly statusLTimes: readonly (readonly [name: Name, ltime: LTime])[];
  /** Members with the status `left`. */
  readonly left: readonly Name[];
  readonly eventLTime: LTime;
  readonly events: readonly PastEvents[];
  readonly queryLTime: LTime;
}
