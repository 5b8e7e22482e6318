/**
 * Plumtree (Leitão, Pereira, Rodrigues, SRDS 2007) over HyParView: broadcast along
 * a spanning tree, which gossip of message ids repairs.
 *
 * Payloads are pushed on eager links, ids on lazy ones. A payload that arrives
 * twice turns a link lazy; an id without a payload turns a link eager.
 * In the steady state the eager links form a tree, and each node receives each
 * payload about once.
 */

import {
  type Context,
  Embedded,
  type Embedding,
  invariant,
  type NodeId,
  type Process,
  type RequestId,
  unreachable,
} from "@quorate/kernel";

import { HyParView } from "../hyparview/hyparview.ts";
import {
  VIEW_DEFAULTS,
  type ViewConfig,
  type ViewMessage,
  type ViewTimer,
  type ViewVocabulary,
} from "../hyparview/messages.ts";
import type {
  BroadcastId,
  BroadcastMessage,
  BroadcastRequest,
  BroadcastVocabulary,
  TreeMessage,
} from "./messages.ts";

export interface PlumtreeConfig {
  readonly view: ViewConfig;
  /**
   * Time for which ids are batched before they are sent on lazy links. A longer time saves packets and delays repairs.
   */
  readonly lazyMs: number;
  /** Time from the receipt of an id to the request of its payload. Above the tree's depth times a hop. */
  readonly graftMs: number;
  /** Time until the payload is requested from another node. About a round trip. */
  readonly regraftMs: number;
  /** A lazy link replaces one of the tree if its path is shorter by this number of hops. */
  readonly shortcutHops: number;
  /** Number of ids that are kept to recognize repetitions. */
  readonly seenMax: number;
  /** Total size of the payloads that are kept for requests. */
  readonly keptBytes: number;
  /** Maximum length of a payload. */
  readonly payloadBytes: number;
  /** The most ids with a missing payload. */
  readonly missingMax: number;
}

export const PLUMTREE_DEFAULTS: PlumtreeConfig = Object.freeze({
  view: VIEW_DEFAULTS,
  lazyMs: 100,
  graftMs: 500,
  regraftMs: 250,
  shortcutHops: 7,
  seenMax: 65_536,
  keptBytes: 16 << 20,
  payloadBytes: 1 << 20,
  missingMax: 4096,
});

type Ctx = Context<BroadcastVocabulary>;

/** A received message. */
interface Seen {
  readonly hops: number;
  /** `undefined` once it was dropped to make room. */
  readonly payload: Uint8Array | undefined;
}

/** The most ids in one message. */
const IDS_MAX = 512;
/** The most nodes from which a missing payload may be requested. */
const HOLDERS_MAX = 16;

/**
 * Broadcast along a tree that gossip repairs. Requests: `join` with a contact, and `broadcast`.
 *
 * @example
 * const node = new Plumtree();
 */
export class Plumtree
  implements Process<BroadcastVocabulary>, Embedding<BroadcastVocabulary, ViewVocabulary>
{
  private readonly config: PlumtreeConfig;
  readonly view: HyParView;
  /** Neighbours in the tree, and the others. Together they are the active view. */
  readonly eager: Set<NodeId> = new Set();
  readonly lazy: Set<NodeId> = new Set();

  private readonly seen: Map<BroadcastId, Seen> = new Map();
  /** Messages of `seen` with a payload, oldest first. */
  private readonly kept: Set<BroadcastId> = new Set();
  private bytesKept = 0;
  /** Ids with a missing payload, and the nodes that have them in the order of their messages. */
  private readonly missing: Map<
    BroadcastId,
    readonly { readonly node: NodeId; readonly hops: number }[]
  > = new Map();
  /** Ids to send on lazy links, with the node that each came from. */
  private pending: { readonly id: BroadcastId; readonly hops: number; readonly from: NodeId }[] =
    [];

  constructor(config: PlumtreeConfig = PLUMTREE_DEFAULTS) {
    this.config = Object.freeze({ ...config });
    this.view = new HyParView(config.view);
  }

  onStart(ctx: Ctx): void {
    this.view.onStart(new Embedded(ctx, this));
  }

  onRequest(ctx: Ctx, id: RequestId, request: BroadcastRequest): void {
    switch (request.type) {
      case "join":
        return this.view.onRequest(new Embedded(ctx, this), id, request);
      case "broadcast":
        return this.onBroadcast(ctx, id, request.id, request.payload);
      default:
        return unreachable(request);
    }
  }

  onMessage(ctx: Ctx, from: NodeId, message: BroadcastMessage): void {
    if (message.type === "view") {
      return this.view.onMessage(new Embedded(ctx, this), from, message.message);
    }
    this.onTreeMessage(ctx, from, message);
  }

  onTimer(ctx: Ctx, timer: BroadcastVocabulary["Timer"]): void {
    if (timer === "iHave") return this.sendIds(ctx);
    const colon = timer.indexOf(":");
    const key = timer.slice(colon + 1);
    if (timer.startsWith("missing:")) return this.graftNext(ctx, key);
    // All other timers are those of the view.
    this.view.onTimer(new Embedded(ctx, this), key as ViewTimer);
  }

  onUnreachable(ctx: Ctx, node: NodeId): void {
    this.view.onUnreachable(new Embedded(ctx, this), node);
  }

  /** Numbers of ids and payloads, and the size of the latter. */
  get stored(): { readonly ids: number; readonly payloads: number; readonly bytes: number } {
    return { ids: this.seen.size, payloads: this.kept.size, bytes: this.bytesKept };
  }

  private onTreeMessage(ctx: Ctx, from: NodeId, message: TreeMessage): void {
    switch (message.type) {
      case "gossip":
        return this.onGossip(ctx, from, message);
      case "iHave":
        for (const { id, hops } of message.messages.slice(0, IDS_MAX))
          this.onId(ctx, from, id, hops);
        return;
      case "graft":
        return this.onGraft(ctx, from, message.id);
      case "prune":
        return this.turnLazy(from);
      default:
        return unreachable(message);
    }
  }

  private onBroadcast(ctx: Ctx, request: RequestId, id: BroadcastId, payload: Uint8Array): void {
    const limit = this.config.payloadBytes;
    if (payload.length > limit) {
      const reason = `a payload must have at most ${limit} bytes`;
      return ctx.replyEagerly(request, { type: "refused", reason });
    }
    if (!this.seen.has(id)) this.deliver(ctx, id, payload, 0, ctx.self);
    ctx.replyEagerly(request, { type: "done" });
  }

  /** gossip-P1 */
  private onGossip(ctx: Ctx, from: NodeId, message: TreeMessage & { type: "gossip" }): void {
    const { id, payload, hops } = message;
    if (payload.length > this.config.payloadBytes) return;
    if (this.seen.has(id)) {
      ctx.note({ type: "redundant", id });
      this.turnLazy(from);
      return ctx.sendEagerly(from, { type: "prune" });
    }
    const shorter = this.missing
      .get(id)
      ?.find((holder) => holder.hops + this.config.shortcutHops < hops);
    if (this.missing.delete(id)) ctx.cancelTimer(`missing:${id}`);
    this.deliver(ctx, id, payload, hops, from);
    this.turnEager(from);
    if (shorter === undefined || shorter.node === from) return;
    // §3.8: a path through a lazy link is shorter.
    this.turnEager(shorter.node);
    ctx.sendEagerly(shorter.node, { type: "graft", id: undefined });
    this.turnLazy(from);
    ctx.sendEagerly(from, { type: "prune" });
  }

  private deliver(
    ctx: Ctx,
    id: BroadcastId,
    payload: Uint8Array,
    hops: number,
    from: NodeId,
  ): void {
    this.keep(id, payload, hops);
    ctx.outputEagerly({ type: "delivered", id, payload, hops });
    for (const node of this.eager) {
      if (node !== from) ctx.sendEagerly(node, { type: "gossip", id, payload, hops: hops + 1 });
    }
    if (this.lazy.size === 0) return;
    if (this.pending.length === 0) ctx.setTimer("iHave", this.config.lazyMs);
    this.pending.push({ id, hops: hops + 1, from });
    if (this.pending.length >= IDS_MAX) this.sendIds(ctx);
  }

  private keep(id: BroadcastId, payload: Uint8Array, hops: number): void {
    this.seen.set(id, { hops, payload });
    this.kept.add(id);
    this.bytesKept += payload.length;
    for (const oldest of this.kept) {
      if (this.bytesKept <= this.config.keptBytes) break;
      const entry = this.seen.get(oldest);
      invariant(entry?.payload !== undefined, "a stored payload has an id");
      this.seen.set(oldest, { hops: entry.hops, payload: undefined });
      this.kept.delete(oldest);
      this.bytesKept -= entry.payload.length;
    }
    if (this.seen.size <= this.config.seenMax) return;
    for (const [oldest, entry] of this.seen) {
      if (this.kept.delete(oldest)) this.bytesKept -= entry.payload?.length ?? 0;
      this.seen.delete(oldest);
      break;
    }
  }

  private sendIds(ctx: Ctx): void {
    ctx.cancelTimer("iHave");
    const { pending } = this;
    this.pending = [];
    for (const node of this.lazy) {
      const messages = pending
        .filter(({ from }) => from !== node)
        .map(({ id, hops }) => ({ id, hops }));
      if (messages.length > 0) ctx.sendEagerly(node, { type: "iHave", messages });
    }
  }

  /** gossip-P2 */
  private onId(ctx: Ctx, from: NodeId, id: BroadcastId, hops: number): void {
    if (this.seen.has(id)) return;
    const holders = this.missing.get(id);
    if (holders === undefined) {
      if (this.missing.size >= this.config.missingMax) return;
      ctx.setTimer(`missing:${id}`, this.config.graftMs);
    }
    if (holders !== undefined && holders.length >= HOLDERS_MAX) return;
    this.missing.set(id, [...(holders ?? []), { node: from, hops }]);
  }

  private graftNext(ctx: Ctx, id: BroadcastId): void {
    const [holder, ...others] = this.missing.get(id) ?? [];
    if (holder === undefined) {
      this.missing.delete(id);
      return;
    }
    this.missing.set(id, others);
    ctx.setTimer(`missing:${id}`, this.config.regraftMs);
    ctx.note({ type: "grafted", id });
    this.turnEager(holder.node);
    ctx.sendEagerly(holder.node, { type: "graft", id });
  }

  private onGraft(ctx: Ctx, from: NodeId, id: BroadcastId | undefined): void {
    this.turnEager(from);
    const entry = id === undefined ? undefined : this.seen.get(id);
    if (id === undefined || entry?.payload === undefined) return;
    const { payload, hops } = entry;
    ctx.sendEagerly(from, { type: "gossip", id, payload, hops: hops + 1 });
  }

  /** Adds a link to the tree if the node is a neighbour. */
  private turnEager(node: NodeId): void {
    if (!this.view.active.has(node)) return;
    this.lazy.delete(node);
    this.eager.add(node);
  }

  private turnLazy(node: NodeId): void {
    if (!this.view.active.has(node)) return;
    this.eager.delete(node);
    this.lazy.add(node);
  }

  // The view's context (K8).

  message(message: ViewMessage): BroadcastMessage {
    return { type: "view", message };
  }

  timer(timer: ViewTimer): BroadcastVocabulary["Timer"] {
    return `view:${timer}`;
  }

  record(record: never): never {
    return record;
  }

  note(note: never): never {
    return note;
  }

  checkpoint(): void {}

  reply(ctx: Ctx, id: RequestId, response: ViewVocabulary["Response"]): void {
    ctx.replyEagerly(id, response);
  }

  /** New links belong to the tree until they turn out to be redundant. */
  output(_ctx: Ctx, change: ViewVocabulary["Output"]): void {
    if (change.type === "neighbourUp") {
      this.eager.add(change.node);
      return;
    }
    this.eager.delete(change.node);
    this.lazy.delete(change.node);
  }
}
