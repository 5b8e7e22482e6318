/** The vocabulary of {@link ChainGossip}, and the encoding of its messages. */

import type { ViewVocabulary } from "@quorate/gossip";
import {
  bool,
  bytes,
  type Codec,
  demand,
  list,
  type NodeId,
  text,
  uint,
  union,
  type VocabularyOf,
} from "@quorate/kernel";

import type { Hash } from "../crypto.ts";

export type GossipMessage =
  | ViewVocabulary["Message"]
  /** Transactions that the sender has accepted. */
  | { readonly type: "announce"; readonly hashes: readonly Hash[] }
  /** Asks for announced transactions. */
  | { readonly type: "want"; readonly hashes: readonly Hash[] }
  | { readonly type: "transactions"; readonly transactions: readonly Uint8Array[] };

export type GossipRequest =
  /** As for an engine. */
  | { readonly type: "peers"; readonly peers: readonly NodeId[] }
  /** Once after each start: the nodes through which this one finds neighbours, and the name by which those reach it. */
  | { readonly type: "contacts"; readonly self: NodeId; readonly contacts: readonly NodeId[] }
  /** Spreads a transaction that the pool has accepted. `from`: the node that has sent it, unless a client has. */
  | { readonly type: "spread"; readonly transaction: Uint8Array; readonly from?: NodeId };

type GossipOutput =
  /** The neighbours have changed. This is a request for the engine, too. */
  | { readonly type: "neighbours"; readonly neighbours: readonly NodeId[] }
  /** For the pool. They spread no further without a request. */
  | {
      readonly type: "transactions";
      readonly from: NodeId;
      readonly transactions: readonly Uint8Array[];
    };

export type GossipVocabulary = VocabularyOf<{
  Message: GossipMessage;
  /** `renew`: a neighbour is replaced. `want`: missing transactions are requested from other nodes. */
  Timer: ViewVocabulary["Timer"] | "renew" | "want";
  Request: GossipRequest;
  Response: "done";
  Output: GossipOutput;
}>;

/** A hash or the name of a node. Receivers keep many of them. */
const NAME: Codec<string> = {
  write: (writer, name) => text.write(writer, name),
  read(reader) {
    const name = text.read(reader);
    demand(name.length <= 300, "a hash or a node's name is too long");
    return name;
  },
};

/** Tags are for ever: append, never renumber. */
export const gossipCodec: Codec<GossipMessage> = union<GossipMessage>({
  transactions: [1, { transactions: list(bytes) }],
  announce: [2, { hashes: list(NAME) }],
  want: [3, { hashes: list(NAME) }],
  join: [4, {}],
  forwardJoin: [5, { node: NAME, ttl: uint }],
  neighbour: [6, { urgent: bool }],
  neighbourReply: [7, { accepted: bool }],
  disconnect: [8, {}],
  shuffle: [9, { origin: NAME, nodes: list(NAME), ttl: uint }],
  shuffleReply: [10, { nodes: list(NAME) }],
  keepAlive: [11, {}],
});
