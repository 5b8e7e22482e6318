/**
 * A maximum replicated by gossip: clients can raise a number at any node, and the highest one
 * reaches all nodes (Demers et al. 1987). It is a fuller version of the example in `docs/guides/writing-a-protocol.md`.
 */

import {
  type Codec,
  type Context,
  int,
  type NodeId,
  type Process,
  type RequestId,
  type VocabularyOf,
  struct,
} from "@quorate/kernel";

/** Tells a peer that some client has raised the number to at least `value`. */
export interface Message {
  readonly value: number;
}

export interface Record {
  readonly value: number;
}

export type Request = { readonly type: "raise"; readonly value: number } | { readonly type: "read" };

export type MaximumVocabulary = VocabularyOf<{
  Message: Message;
  Timer: "gossip";
  Record: Record;
  Request: Request;
  Response: number;
  Note: { readonly type: "raised"; readonly value: number };
}>;

type Ctx = Context<MaximumVocabulary>;

const GOSSIP_MS = 50;
const CHECKPOINT_RECORDS = 10;

export class Maximum implements Process<MaximumVocabulary> {
  /** The highest number that this node has received. */
  value = 0;
  /** Number of records since the last checkpoint. */
  private written = 0;
  private readonly peers: readonly NodeId[];

  constructor(peers: readonly NodeId[]) {
    this.peers = Object.freeze([...peers]);
  }

  recover(record: Record): void {
    this.value = record.value;
  }

  onStart(ctx: Ctx): void {
    ctx.setTimer("gossip", GOSSIP_MS, GOSSIP_MS);
  }

  onRequest(ctx: Ctx, id: RequestId, request: Request): void {
    if (request.type === "raise") this.raise(ctx, request.value);
    this.answer(ctx, id);
  }

  onMessage(ctx: Ctx, _from: NodeId, { value }: Message): void {
    this.raise(ctx, value);
  }

  onTimer(ctx: Ctx): void {
    const peer = this.peers[ctx.choose(this.peers.length)]!;
    ctx.sendEagerly(peer, { value: this.value });
    ctx.setTimer("gossip", GOSSIP_MS, GOSSIP_MS);
  }

  /** Returns the records for a checkpoint, which replace all earlier records. */
  image(): readonly Record[] {
    return [{ value: this.value }];
  }

  protected answer(ctx: Ctx, id: RequestId): void {
    ctx.reply(id, this.value);
  }

  private raise(ctx: Ctx, value: number): void {
    if (value <= this.value) return;
    this.value = value;
    ctx.persist({ value });
    ctx.note({ type: "raised", value });
    if (++this.written < CHECKPOINT_RECORDS) return;
    this.written = 0;
    ctx.checkpoint(this.image());
  }
}

export const messageCodec: Codec<Message> = struct<Message>({ value: int });
export const recordCodec: Codec<Record> = struct<Record>({ value: int });
