/**
 * Exchanges awareness states, stateless messages and inquiries between nodes. Delivery is best effort, which is enough
 * for awareness because clients renew their states every 15 s.
 */

import {
  bool,
  bytes,
  type Codec,
  type Context,
  list,
  type NodeId,
  oneOf,
  type Process,
  type RequestId,
  text,
  uint,
  union,
  type VocabularyOf,
} from "@quorate/kernel";

/** Asks another node what only it knows: a document's users there, or its failed calls of the `change` hook. */
export interface Inquiry {
  readonly type: "inquiry";
  /** A random number, which the answer repeats. */
  readonly id: number;
  readonly topic: "users" | "failures";
  readonly document: string;
}

export type PeerMessage =
  | Inquiry
  | { readonly type: "answer"; readonly id: number; readonly json: string }
  | {
      readonly type: "states";
      readonly document: string;
      readonly update: Uint8Array;
      /** Whether this is the first state from a client that has just connected. */
      readonly isFirst: boolean;
    }
  /** Asks for the states of the other node's clients. */
  | { readonly type: "ask"; readonly document: string }
  /** Lists documents that the sender's clients have open, so that the leader does not unload them. */
  | { readonly type: "open"; readonly documents: readonly string[] }
  | { readonly type: "stateless"; readonly document: string; readonly payload: string };

export const peerMessageCodec: Codec<PeerMessage> = union<PeerMessage>({
  states: [1, { document: text, update: bytes, isFirst: bool }],
  ask: [2, { document: text }],
  stateless: [3, { document: text, payload: text }],
  inquiry: [4, { id: uint, topic: oneOf(["users", "failures"]), document: text }],
  answer: [5, { id: uint, json: text }],
  open: [10, { documents: list(text) }],
});

export type PeerVocabulary = VocabularyOf<{
  Message: PeerMessage;
  Request: { readonly to: readonly NodeId[]; readonly message: PeerMessage };
  Response: "done";
  Output:
    | { readonly type: "received"; readonly from: NodeId; readonly message: PeerMessage }
    | { readonly type: "gone"; readonly node: NodeId };
}>;

/** The other nodes that serve the same documents. */
export interface Peers {
  all(): readonly NodeId[];
  /** Sends a message to some nodes; by default to all others. */
  tell(message: PeerMessage, to?: readonly NodeId[]): void;
  /** Called with each message, and when a node has gone. The server sets it. */
  onOutput: (output: PeerVocabulary["Output"]) => void;
}

type Ctx = Context<PeerVocabulary>;

export class PeerLink implements Process<PeerVocabulary> {
  onStart(): void {}

  onRequest(ctx: Ctx, id: RequestId, request: PeerVocabulary["Request"]): void {
    for (const peer of request.to) ctx.sendEagerly(peer, request.message);
    ctx.replyEagerly(id, "done");
  }

  onMessage(ctx: Ctx, from: NodeId, message: PeerMessage): void {
    ctx.outputEagerly({ type: "received", from, message });
  }

  onUnreachable(ctx: Ctx, peer: NodeId): void {
    ctx.outputEagerly({ type: "gone", node: peer });
  }
}
