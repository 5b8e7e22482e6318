/**
 * Sends new transactions to all other nodes. A node does not relay those that it receives, since
 * their sender is connected to all others.
 */

import {
  bytes,
  type Codec,
  type Context,
  list,
  type NodeId,
  type Process,
  type RequestId,
  struct,
  type VocabularyOf,
} from "@quorate/kernel";

interface Transactions {
  readonly transactions: readonly Uint8Array[];
}

type GossipRequest =
  | { readonly type: "send"; readonly transaction: Uint8Array }
  | { readonly type: "peers"; readonly peers: readonly NodeId[] };

export type GossipVocabulary = VocabularyOf<{
  Message: Transactions;
  Request: GossipRequest;
  Response: "done";
  Output: Transactions & { readonly from: NodeId };
}>;

type Ctx = Context<GossipVocabulary>;

const MESSAGE_BYTES = 1 << 20;

export const gossipCodec: Codec<Transactions> = struct<Transactions>({ transactions: list(bytes) });

export class TransactionGossip implements Process<GossipVocabulary> {
  private peers: readonly NodeId[] = [];
  private batch: Uint8Array[] = [];
  private batchBytes = 0;

  onStart(): void {}

  onRequest(ctx: Ctx, id: RequestId, request: GossipRequest): void {
    if (request.type === "peers") {
      this.peers = request.peers;
    } else {
      this.batch.push(request.transaction);
      this.batchBytes += request.transaction.length;
      if (this.batchBytes > MESSAGE_BYTES) this.flush(ctx);
    }
    ctx.reply(id, "done");
  }

  onMessage(ctx: Ctx, from: NodeId, { transactions }: Transactions): void {
    ctx.output({ from, transactions });
  }

  /** All transactions of a turn go into one message. */
  onIdle(ctx: Ctx): void {
    if (this.batch.length > 0) this.flush(ctx);
  }

  private flush(ctx: Ctx): void {
    const message = { transactions: this.batch };
    for (const peer of this.peers) ctx.send(peer, message);
    this.batch = [];
    this.batchBytes = 0;
  }
}
