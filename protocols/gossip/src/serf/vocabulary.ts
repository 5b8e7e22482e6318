/** Requests, outputs, records and timers of Serf. They extend those of SWIM. */

import type { VocabularyOf } from "@quorate/kernel";
import type { Address, Name } from "../swim/member.ts";
import type { Message, SwimNote, SwimRequest, SwimResponse, SwimTimer } from "../swim/messages.ts";
import type { LTime, UserEvent, QueryFilter, Query, Tags, SerfMember, KeyOperation, KeyAnswer } from "./messages.ts";

export type SerfRequest =
  | Exclude<SwimRequest, { readonly type: "setMeta" }>
  | { readonly type: "setTags"; readonly tags: Tags }
  /** Replaces the addresses at which this node keeps looking for members of its cluster (gossip-G49). */
  | { readonly type: "setSeeds"; readonly addresses: readonly Address[] }
  | { readonly type: "userEvent"; readonly name: string; readonly payload: Uint8Array; readonly coalesce: boolean }
  | QueryRequest
  /** Ends a query of this node before its timeout, because nobody waits for its responses any more. */
  | { readonly type: "endQuery"; readonly ltime: LTime; readonly id: number }
  /** Responds to a query that this node has passed to the application. Each query can be answered only once. */
  | { readonly type: "respond"; readonly ltime: LTime; readonly id: number; readonly payload: Uint8Array }
  /** Marks a failed member as having left. With `prune`, the member is removed from the list altogether. */
  | { readonly type: "forceLeave"; readonly node: Name; readonly prune: boolean }
  /** Performs a key operation at every member and collects the results. */
  | { readonly type: "key"; readonly operation: KeyOperation; readonly key: Uint8Array }
  /** The driver reports the result of a `keyRequest` output, which it has performed on this node's keyring. */
  | { readonly type: "keyDone"; readonly ltime: LTime; readonly id: number; readonly answer: KeyAnswer };

export interface QueryRequest {
  readonly type: "query";
  readonly name: string;
  readonly payload: Uint8Array;
  readonly filters: readonly QueryFilter[];
  readonly ack: boolean;
  readonly relayFactor: number;
  /** How long responses are accepted. If `undefined`, the timeout is derived from the cluster's size. */
  readonly timeoutMs: number | undefined;
}

export type SerfResponse =
  | SwimResponse
  /** The event is queued for gossip. */
  | { readonly type: "sent"; readonly ltime: LTime }
  /**
   * The query was sent. Each response follows as an output with this Lamport time and id. A `queryDone` output marks
   * the end.
   */
  | { readonly type: "asked"; readonly ltime: LTime; readonly id: number; readonly timeoutMs: number }
  | { readonly type: "keys"; readonly outcome: KeyOutcome };

/** Results of a key operation at all members. */
export interface KeyOutcome {
  readonly nodes: number;
  readonly responses: number;
  readonly errors: number;
  readonly messages: readonly (readonly [node: Name, message: string])[];
  /** Number of members that have each key installed. */
  readonly keys: readonly (readonly [key: string, members: number])[];
  /** Number of members that encrypt with each key. */
  readonly primaryKeys: readonly (readonly [key: string, members: number])[];
}

/** A change in a member's status or tags. `reap` means that the member's record was deleted. */
export type MemberChange = "join" | "leave" | "failed" | "update" | "reap";

export type SerfOutput =
  /** Reports a change of one member, or of several if changes are coalesced. */
  | { readonly type: "members"; readonly change: MemberChange; readonly members: readonly SerfMember[] }
  | { readonly type: "userEvent"; readonly event: UserEvent }
  /** A query that this node may answer by `respond` before it times out. */
  | { readonly type: "query"; readonly query: Query }
  /** The driver performs the operation on its keyring and reports the result by `keyDone`. */
  | {
      readonly type: "keyRequest";
      readonly ltime: LTime;
      readonly id: number;
      readonly operation: KeyOperation;
      readonly key: Uint8Array;
    }
  | { readonly type: "queryAck"; readonly ltime: LTime; readonly id: number; readonly from: Name }
  | {
      readonly type: "queryResponse";
      readonly ltime: LTime;
      readonly id: number;
      readonly from: Name;
      readonly payload: Uint8Array;
    }
  | { readonly type: "queryDone"; readonly ltime: LTime; readonly id: number }
  /**
   * Another node uses this node's name, and most members say that the name belongs to that other node. The driver must
   * stop this node.
   */
  | { readonly type: "nameTaken"; readonly by: Address };

/** A record of Serf's snapshot, from which a restarted node rejoins. Each record is one line of the snapshot file. */
export type SerfRecord =
  | { readonly type: "alive"; readonly name: Name; readonly address: Address }
  | { readonly type: "notAlive"; readonly name: Name }
  | { readonly type: "clock"; readonly ltime: LTime }
  | { readonly type: "eventClock"; readonly ltime: LTime }
  | { readonly type: "queryClock"; readonly ltime: LTime }
  | { readonly type: "leave" };

/** The timeout of an open query, named after the query's Lamport time and id. */
export type QueryTimer = `query:${LTime}/${number}`;

export type SerfTimer =
  | SwimTimer
  | "reap"
  | "reconnect"
  | "rejoin"
  | "seeds"
  /** The window for coalescing member changes is over (`coalesce`), or a quiet period has ended it early (`quiet`). */
  | "coalesce"
  | "quiet"
  /** The window for coalescing user events is over, or a quiet period has ended it early. */
  | "userCoalesce"
  | "userQuiet"
  /** A leaving node has spent long enough gossiping its announcement that it leaves. */
  | "intent"
  | QueryTimer;

export type SerfNote = SwimNote | { readonly type: "reaped"; readonly node: Name };

export type SerfVocabulary = VocabularyOf<{
  Message: Message;
  Timer: SerfTimer;
  Record: SerfRecord;
  Request: SerfRequest;
  Response: SerfResponse;
  Output: SerfOutput;
  Note: SerfNote;
}>;
