/**
 * The messages, requests and outputs of a SWIM node.
 *
 * A packet's parts match memberlist's messages field for field, and the `body` of a user part matches Serf's, so that a
 * driver can encode each to the exact bytes. The comments give each message's type number in memberlist's wire format.
 *
 * SWIM (Das, Gupta, Motivala 2002) defines ping, ping-req (here `indirectPing`), ack, suspect, alive and confirm (here
 * `dead`). Lifeguard (Dadgar, Phillips, Currey 2017) adds nack.
 */

import type { VocabularyOf } from "@quorate/kernel";

import type { Coordinate } from "../coordinates/coordinate.ts";
import type { SerfMessage, SerfState } from "../serf/messages.ts";
import type { Address, Incarnation, MemberRecord, Name, Versions } from "./member.ts";

/** The sender of a ping. Answers go to this address, not to the packet's source address. */
export interface Source {
  readonly name: Name;
  readonly address: Address;
}

/** Message type 0: a probe. The node named `node` answers with an ack, and any other node ignores it. */
export interface Ping {
  readonly type: "ping";
  readonly seq: number;
  /** The name of the intended receiver. `""` addresses any node. */
  readonly node: Name;
  readonly source: Source | undefined;
}

/** Message type 1, SWIM's ping-req: asks the receiver to ping `node` and to forward its ack. */
export interface IndirectPing {
  readonly type: "indirectPing";
  readonly seq: number;
  readonly node: Name;
  readonly target: Address;
  /** Whether the receiver should answer with a nack if its ping times out. */
  readonly nack: boolean;
  readonly source: Source | undefined;
}

/** Message type 2: answers the ping `seq`. Forwarded acks carry no coordinate. */
export interface Ack {
  readonly type: "ack";
  readonly seq: number;
  readonly coordinate: Coordinate | undefined;
}

/** Message type 11: the node that was asked for the indirect ping `seq` got no ack from the target either. */
export interface Nack {
  readonly type: "nack";
  readonly seq: number;
}

/** Message type 3: `from` suspects `node`, because it received no ack from it. */
export interface Suspect {
  readonly type: "suspect";
  readonly node: Name;
  readonly incarnation: Incarnation;
  readonly from: Name;
}

/** Message type 4: `node` is alive, with these properties. */
export interface Alive {
  readonly type: "alive";
  readonly node: Name;
  readonly address: Address;
  readonly incarnation: Incarnation;
  readonly meta: Uint8Array;
  readonly versions: Versions;
}

/** Message type 5, SWIM's confirm: `from` declares `node` dead. If both are the same, `node` is leaving. */
export interface Dead {
  readonly type: "dead";
  readonly node: Name;
  readonly incarnation: Incarnation;
  readonly from: Name;
}

/** Message type 8: carries a message of Serf. */
export interface User {
  readonly type: "user";
  readonly body: SerfMessage;
}

export type Part = Ping | IndirectPing | Ack | Nack | Suspect | Alive | Dead | User;

/** One datagram. Several parts are wrapped in a compound message (type 7); a single part is sent bare. */
export interface Packet {
  readonly type: "packet";
  /** The packet's messages: at least one, and at most {@link PACKET_PARTS}. */
  readonly parts: readonly Part[];
  /** Whether to add a checksum (message type 12). Set only if the receiver's protocol version supports it. */
  readonly checksum: boolean;
}

/** Maximum number of messages in one packet. With more, old decoders overflow. */
export const PACKET_PARTS = 127;

/**
 * Message type 6: a node's whole state, sent over a stream. Unless it is a `reply`, the receiver replies with its own
 * state.
 */
export interface PushPull {
  readonly type: "pushPull";
  readonly exchange: number;
  readonly reply: boolean;
  readonly join: boolean;
  readonly members: readonly MemberRecord[];
  /** Serf's part of the state; `undefined` if the sender runs memberlist without Serf. */
  readonly state: SerfState | undefined;
}

/** A ping over a stream, used when packets get no answer. */
interface StreamPing {
  readonly type: "streamPing";
  readonly exchange: number;
  readonly seq: number;
  readonly node: Name;
  readonly source: Source;
}

interface StreamAck {
  readonly type: "streamAck";
  readonly exchange: number;
  readonly seq: number;
}

/** Message type 13: tells the requester that its message could not be read or was not accepted. */
interface StreamError {
  readonly type: "streamError";
  readonly exchange: number;
  readonly text: string;
}

/**
 * Messages that travel over a stream. Each stream carries one request and one reply, and both contain the `exchange`
 * number that the requesting node chose.
 *
 * A driver that accepts a stream replaces that number with one of its own before it delivers the request. When the node
 * sends its reply to the request's `from`, the driver uses the number to find the stream.
 */
export type StreamMessage = PushPull | StreamPing | StreamAck | StreamError;

export type Message = Packet | StreamMessage;

export type SwimRequest =
  /** Exchanges states with the node at each address. With `replay`, past events are delivered too. */
  | { readonly type: "join"; readonly addresses: readonly Address[]; readonly replay: boolean }
  /** Leaves the cluster. The node answers messages until its driver stops it. */
  | { readonly type: "leave" }
  /** Publishes new metadata of this node. */
  | { readonly type: "setMeta"; readonly meta: Uint8Array }
  /** Reports that the host ran this node late, which worsens its health score (Lifeguard). */
  | { readonly type: "lagged" };

export interface JoinFailure {
  readonly address: Address;
  readonly reason: string;
}

export type SwimResponse =
  | { readonly type: "joined"; readonly contacted: number; readonly failures: readonly JoinFailure[] }
  /** The leave was gossiped; the node may be stopped. */
  | { readonly type: "left" }
  | { readonly type: "done" }
  /** The request had no effect, and will have none. */
  | { readonly type: "refused"; readonly reason: string };

export type SwimOutput =
  | { readonly type: "member"; readonly change: "join" | "update" | "leave"; readonly member: MemberRecord }
  /** Another address claims the name of `member`. */
  | { readonly type: "conflict"; readonly member: MemberRecord; readonly claimed: Address }
  | { readonly type: "user"; readonly body: SerfMessage }
  /**
   * Serf's state from a received push/pull. It is output after the push/pull's members have been merged. `replay` is
   * that of the join request, if there was one.
   */
  | { readonly type: "state"; readonly state: SerfState; readonly replay: boolean | undefined }
  /** A push/pull for a join has succeeded. */
  | { readonly type: "joined" }
  /** A member acknowledged a direct ping and sent its coordinate. */
  | { readonly type: "roundTrip"; readonly node: Name; readonly rttMs: number; readonly coordinate: Coordinate };

export type SwimTimer =
  | "probe"
  | "probeTimeout"
  | "probeEnd"
  | "gossip"
  | "pushPull"
  | "leave"
  | `relay:${number}`
  | `exchange:${number}`
  | `suspicion:${Name}`;

/** Facts for logs and metrics. */
export type SwimNote =
  | { readonly type: "probeFailed"; readonly node: Name }
  /** A member has answered a ping over TCP, but not over UDP. */
  | { readonly type: "onlyStreams"; readonly node: Name }
  | { readonly type: "suspected"; readonly node: Name; readonly by: Name }
  | { readonly type: "confirmed"; readonly node: Name; readonly by: Name }
  | { readonly type: "refuted"; readonly incarnation: number; readonly health: number }
  /** This node declared another one dead after its suspicion timed out. */
  | { readonly type: "failed"; readonly node: Name; readonly confirmations: number }
  /** A member is dead or has left, according to `from`. */
  | { readonly type: "died"; readonly node: Name; readonly from: Name }
  | { readonly type: "health"; readonly score: number }
  | { readonly type: "conflict"; readonly node: Name; readonly mine: Address; readonly theirs: Address }
  | { readonly type: "ignored"; readonly what: string; readonly reason: string }
  | { readonly type: "exchangeFailed"; readonly address: Address; readonly reason: string }
  | { readonly type: "mergeRefused"; readonly reason: string }
  /** A name moved to another address. */
  | { readonly type: "reclaimed"; readonly node: Name; readonly address: Address }
  | { readonly type: "dropped"; readonly what: "broadcast" | "query"; readonly count: number };

export type SwimVocabulary = VocabularyOf<{
  Message: Message;
  Timer: SwimTimer;
  Request: SwimRequest;
  Response: SwimResponse;
  Output: SwimOutput;
  Note: SwimNote;
}>;
