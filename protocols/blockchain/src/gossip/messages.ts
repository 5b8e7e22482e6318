/** The vocabulary of {@link ChainGossip}, and the encoding of its messages. */

import type { ViewVocabulary } from "@quorate/gossip";
import {
  bool,
  bytes,
  type Codec,
  list,
  type NodeId,
  strict,
  text,
  uint,
  union,
  type VocabularyOf,
} from "@quorate/kernel";

import type { Hash } from "../crypto.ts";

export type GossipMessage =
  | ViewVocabulary["Message"]
  /** Announces the hashes of transactions that the sender's pool has accepted. */
  | { readonly type: "announce"; readonly hashes: readonly Hash[] }
  /** Asks for announced transactions. */
  | { readonly type: "want"; readonly hashes: readonly Hash[] }
  | { readonly type: "transactions"; readonly transactions: readonly Uint8Array[] };

export type GossipRequest =
  /**
   * Replaces the list of peers (the other validators), like the engine's request of the same name. The `pinned` nodes
   * are neighbours until the next such request, beside those that this node finds. They are never replaced or
   * advertised.
   */
  | { readonly type: "peers"; readonly peers: readonly NodeId[]; readonly pinned?: readonly NodeId[] }
  /**
   * Send this once after each start. `contacts` are the seed nodes through which this node finds neighbours, and `self`
   * is the name by which they reach it.
   */
  | { readonly type: "contacts"; readonly self: NodeId; readonly contacts: readonly NodeId[] }
  /**
   * Spreads a transaction that this node's transaction pool has accepted. `from` is the node that sent it, and is
   * absent if it came from a client.
   */
  | { readonly type: "spread"; readonly transaction: Uint8Array; readonly from?: NodeId };

type GossipOutput =
  /** The neighbours have changed. Pass this output on to the engine, which accepts it as a request. */
  | { readonly type: "neighbours"; readonly neighbours: readonly NodeId[]; readonly contacts: readonly NodeId[] }
  /**
   * Transactions received from another node. Offer them to the local transaction pool. They are not gossiped further
   * until you send a `spread` request for them.
   */
  | { readonly type: "transactions"; readonly from: NodeId; readonly transactions: readonly Uint8Array[] };

export type GossipVocabulary = VocabularyOf<{
  Message: GossipMessage;
  /** `renew`: a neighbour is replaced. `want`: missing transactions are requested from other nodes. */
  Timer: ViewVocabulary["Timer"] | "renew" | "want";
  Request: GossipRequest;
  Response: "done";
  Output: GossipOutput;
}>;

/**
 * The most hashes or transactions in one message. It is low because each transaction costs the check of a signature.
 */
export const MESSAGE_ITEMS = 1_024;

/** The numeric tags are part of the wire format: add new ones, but never renumber them. */
const MESSAGE: Codec<GossipMessage> = union<GossipMessage>({
  transactions: [1, { transactions: list(bytes) }],
  announce: [2, { hashes: list(text) }],
  want: [3, { hashes: list(text) }],
  join: [4, {}],
  forwardJoin: [5, { node: text, ttl: uint }],
  neighbour: [6, { urgent: bool }],
  neighbourReply: [7, { accepted: bool }],
  disconnect: [8, {}],
  shuffle: [9, { origin: text, nodes: list(text), ttl: uint }],
  shuffleReply: [10, { nodes: list(text) }],
  keepAlive: [11, {}],
});

/** The longest text is a node's name, which consists of a host name and a port. */
export const gossipCodec: Codec<GossipMessage> = strict(MESSAGE, { items: MESSAGE_ITEMS, textBytes: 300 });
