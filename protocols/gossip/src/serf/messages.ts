/**
 * Messages, requests and outputs of a Serf node.
 *
 * {@link SerfMessage} travels in memberlist's user messages, {@link SerfState} in
 * its push/pulls. The numbers in front of the comments are Serf's message types.
 */

import type { Address, Name, Versions } from "../swim/member.ts";

/** A reading of one of Serf's three Lamport clocks. Messages from {@link LTIME_MAX} on are ignored. */
export type LTime = number;

/** Keeps a message from advancing a clock to where integers lose precision. */
export const LTIME_MAX: number = 2 ** 52;

/** 0. `node` is about to leave, or an operator removes it; with `prune` its record is deleted at once. */
export interface LeaveIntent {
  readonly type: "leave";
  readonly ltime: LTime;
  readonly node: Name;
  readonly prune: boolean;
}

/** 1. `node` has joined. Overrides an earlier leave intent. */
export interface JoinIntent {
  readonly type: "join";
  readonly ltime: LTime;
  readonly node: Name;
}

/** 3. An event of an application, delivered to every member. */
export interface UserEvent {
  readonly type: "userEvent";
  readonly ltime: LTime;
  readonly name: string;
  readonly payload: Uint8Array;
  /** Of several events with the same name in a short time only the latest is delivered (wire: CC). */
  readonly coalesce: boolean;
}

export type QueryFilter =
  | { readonly type: "nodes"; readonly names: readonly Name[] }
  | { readonly type: "tag"; readonly tag: string; readonly expression: string };

/** 4. A query to the members that match all filters. */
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

/** 5. A response to a query or, with `ack`, its acknowledgement. */
export interface QueryResponse {
  readonly type: "queryResponse";
  readonly ltime: LTime;
  readonly id: number;
  readonly from: Name;
  readonly ack: boolean;
  readonly payload: Uint8Array;
}

/** 9. The receiver forwards `body` to `destination`. */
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

export interface Member {
  readonly name: Name;
  readonly address: Address;
  readonly tags: Tags;
  readonly status: MemberStatus;
  readonly versions: Versions;
}

/** Operations on the keyrings of all members, by the queries `_serf_install-key` and so on. */
export type KeyOperation = "install" | "use" | "remove" | "list";

/** 8. A member's response to a key operation. */
export interface KeyAnswer {
  readonly result: boolean;
  readonly message: string;
  readonly keys: readonly string[];
  readonly primaryKey: string;
}

/** Events of one time in a push/pull. */
export interface PastEvents {
  readonly ltime: LTime;
  readonly events: readonly { readonly name: string; readonly payload: Uint8Array }[];
}

/** 2. Serf's part of a push/pull. */
export interface SerfState {
  readonly ltime: LTime;
  /** Of each member the time of the latest intent, or one less than the time of its leave (gossip-G44). */
  readonly statusLTimes: readonly (readonly [name: Name, ltime: LTime])[];
  /** Members with the status `left`. */
  readonly left: readonly Name[];
  readonly eventLTime: LTime;
  readonly events: readonly PastEvents[];
  readonly queryLTime: LTime;
}
