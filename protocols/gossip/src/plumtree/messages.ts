/** Messages and requests of Plumtree (Leitão, Pereira, Rodrigues 2007, "Epidemic Broadcast Trees"). */

import type { NodeId, VocabularyOf } from "@quorate/kernel";

import type { ViewMessage, ViewTimer } from "../hyparview/messages.ts";

/** Identifies a message. The sender chooses a unique one, for example a hash of the payload. */
export type BroadcastId = string;

export type TreeMessage =
  /** GOSSIP: a payload, pushed along the tree (eager push). `hops` is the paper's round. */
  | { readonly type: "gossip"; readonly id: BroadcastId; readonly payload: Uint8Array; readonly hops: number }
  /** IHAVE: ids of messages that the sender has, sent on links that are not in the tree (lazy push). */
  | { readonly type: "iHave"; readonly messages: readonly { readonly id: BroadcastId; readonly hops: number }[] }
  /** GRAFT: adds the link to the tree. If `id` is given, it also requests that message's payload. */
  | { readonly type: "graft"; readonly id: BroadcastId | undefined }
  /** PRUNE: removes the link from the tree. */
  | { readonly type: "prune" };

export type BroadcastMessage = TreeMessage | { readonly type: "view"; readonly message: ViewMessage };

export type BroadcastRequest =
  | { readonly type: "join"; readonly contact: NodeId }
  | { readonly type: "broadcast"; readonly id: BroadcastId; readonly payload: Uint8Array };

type BroadcastResponse = { readonly type: "done" } | { readonly type: "refused"; readonly reason: string };

interface Delivered {
  readonly type: "delivered";
  readonly id: BroadcastId;
  readonly payload: Uint8Array;
  /** Number of links that the message has crossed; 0 at its sender. */
  readonly hops: number;
}

type BroadcastNote =
  /** A payload was received twice: the tree has a redundant link. */
  | { readonly type: "redundant"; readonly id: BroadcastId }
  /** A payload did not arrive along the tree and was requested. */
  | { readonly type: "grafted"; readonly id: BroadcastId };

export type BroadcastVocabulary = VocabularyOf<{
  Message: BroadcastMessage;
  Timer: `view:${ViewTimer}` | "iHave" | `missing:${BroadcastId}`;
  Request: BroadcastRequest;
  Response: BroadcastResponse;
  Output: Delivered;
  Note: BroadcastNote;
}>;
