/**
 * Plumtree (Leitão, Pereira, Rodrigues, "Epidemic Broadcast Trees", SRDS 2007), running over HyParView. It broadcasts
 * along a spanning tree, and repairs the tree by gossiping message ids.
 *
 * A node pushes payloads on its _eager_ links (GOSSIP), and only ids on its _lazy_ links (IHAVE). If a payload arrives
 * a second time, the receiver makes that link lazy (PRUNE). If an id arrives but its payload does not, the receiver
 * makes that link eager and requests the payload (GRAFT). In the steady state the eager links form a tree, and each
 * node receives each payload about once.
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
  withDefaults,
} from "@quorate/kernel";

import { HyParView } from "../hyparview/hyparview.ts";
import {
  VIEW_DEFAULTS,
  type ViewConfig,
  type ViewMessage,
  type ViewTimer,
  type ViewVocabulary,
} from "../hyparview/messages.ts";
import type { BroadcastId, BroadcastMessage, BroadcastRequest, BroadcastVocabulary, TreeMessage } from "./messages.ts";

export interface PlumtreeConfig {
  /** The settings of HyParView, which chooses the neighbours. */
  readonly view: Partial<ViewConfig>;
  /**
   * Time for which ids are batched before they are sent on lazy links. A longer time saves packets and delays repairs.
   */
  readonly lazyMs: number;
  /**
   * How long a node waits for a payload after receiving its id, before it requests it with a GRAFT. It should exceed
   * the tree's depth times the delay of one hop.
   */
  readonly graftMs: number;
  /** How long a node waits after a GRAFT before it asks the next node. About one round trip is enough. */
  readonly regraftMs: number;
  /**
   * If a link outside the broadcast tree announces a message after fewer hops than the tree needed, that link is a
   * shortcut. It replaces the tree's link if it saves more than this many hops.
   */
  readonly shortcutHops: number;
  /** Number of message ids that are kept to recognize duplicates. */
  readonly seenMax: number;
  /** Maximum total size of the payloads that are kept to answer GRAFT requests. */
  readonly keptBytes: number;
  /** Maximum length of a payload. */
  readonly payloadBytes: number;
  /** Maximum number of announced ids whose payloads this node waits for at once. */
  readonly missingMax: number;
}

export const PLUMTREE_DEFAULTS: PlumtreeConfig & { readonly view: ViewConfig } = Object.freeze({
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
  /** The payload, or `undefined` once it has been dropped to make room. */
  readonly payload: Uint8Array | undefined;
}

/** Maximum number of ids in one IHAVE message. */
const IDS_MAX = 512;
/** Maximum number of nodes remembered as sources of one missing payload. */
const HOLDERS_MAX = 16;

/**
 * Broadcast along a tree that gossip repairs. Requests: `join` with a contact, and `broadcast`. Repeat `join` from time
 * to time with a random member, or the sides of a partition stay apart.
 *
 * @example
 * const node = new Plumtree();
 */
export class Plumtree implements Process<BroadcastVocabulary>, Embedding<BroadcastVocabulary, ViewVocabulary> {
  private readonly config: PlumtreeConfig;
  readonly view: HyParView;
  /**
   * The neighbours in the tree (the paper's eagerPushPeers). `lazy` has the other neighbours (lazyPushPeers). Together
   * they are HyParView's active view.
   */
  readonly eager: Set<NodeId> = new Set();
  readonly lazy: Set<NodeId> = new Set();

  private readonly seen: Map<BroadcastId, Seen> = new Map();
  /** Ids of the `seen` messages whose payload is still kept, oldest first. */
  private readonly kept: Set<BroadcastId> = new Set();
  private bytesKept = 0;
  /** Ids whose payload has not arrived, each with the nodes that announced it, in the order of their announcements. */
  private readonly missing: Map<BroadcastId, readonly { readonly node: NodeId; readonly hops: number }[]> = new Map();
  /**
   * The message ids to announce in the next IHAVE batch (the paper's lazyQueue). Each has the neighbours whose links
   * were lazy when the message was delivered. They must get its id even if their link has turned eager since, because
   * they did not get its payload (gossip-P3).
   */
  private pending: { readonly id: BroadcastId; readonly hops: number; readonly to: readonly NodeId[] }[] = [];

  constructor(config: Partial<PlumtreeConfig> = {}) {
    this.config = Object.freeze(withDefaults(PLUMTREE_DEFAULTS, config));
    this.view = new HyParView(Object.freeze(withDefaults(VIEW_DEFAULTS, this.config.view, {}, "view")));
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
    // All other timers belong to HyParView.
    this.view.onTimer(new Embedded(ctx, this), key as ViewTimer);
  }

  onUnreachable(ctx: Ctx, node: NodeId): void {
    this.view.onUnreachable(new Embedded(ctx, this), node);
  }

  /**
   * Replaces the neighbours, for a caller that knows all members and chooses them itself. Such a caller does not start
   * this process or request a `join`, so that HyParView stays out of it.
   */
  setNeighbours(nodes: readonly NodeId[]): void {
    for (const links of [this.eager, this.lazy])
      for (const node of links) if (!nodes.includes(node)) links.delete(node);
    for (const node of nodes) if (!this.lazy.has(node)) this.eager.add(node);
  }

  /** How many ids and payloads this node stores, and the payloads' total size. */
  get stored(): { readonly ids: number; readonly payloads: number; readonly bytes: number } {
    return { ids: this.seen.size, payloads: this.kept.size, bytes: this.bytesKept };
  }

  /**
   * Delivers and forwards a GOSSIP as {@link onMessage} does, but never adds or prunes a link. When many nodes
   * broadcast at once, the tree only becomes stable if one sender's messages change it, and all others go through this
   * method.
   */
  relay(ctx: Ctx, from: NodeId, { id, payload, hops }: TreeMessage & { type: "gossip" }): void {
    if (payload.length > this.config.payloadBytes || this.seen.has(id)) return;
    if (this.missing.delete(id)) ctx.cancelTimer(`missing:${id}`);
    this.deliver(ctx, id, payload, hops, from);
  }

  private onTreeMessage(ctx: Ctx, from: NodeId, message: TreeMessage): void {
    switch (message.type) {
      case "gossip":
        return this.onGossip(ctx, from, message);
      case "iHave":
        for (const { id, hops } of message.messages.slice(0, IDS_MAX)) this.onId(ctx, from, id, hops);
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

  /**
   * Handles a GOSSIP. A new payload is delivered and forwarded. A duplicate is not delivered again (gossip-P1), and its
   * link is pruned from the tree.
   */
  private onGossip(ctx: Ctx, from: NodeId, message: TreeMessage & { type: "gossip" }): void {
    const { id, payload, hops } = message;
    if (payload.length > this.config.payloadBytes) return;
    if (this.seen.has(id)) {
      ctx.note({ type: "redundant", id });
      this.turnLazy(from);
      return ctx.sendEagerly(from, { type: "prune" });
    }
    const shorter = this.missing.get(id)?.find((holder) => holder.hops + this.config.shortcutHops < hops);
    if (this.missing.delete(id)) ctx.cancelTimer(`missing:${id}`);
    this.deliver(ctx, id, payload, hops, from);
    this.turnEager(from);
    if (shorter === undefined || shorter.node === from) return;
    // A neighbour outside the tree announced this message, and its path was much shorter than the tree's. So put that
    // neighbour's link into the tree in place of the sender's (§3.8).
    this.turnEager(shorter.node);
    ctx.sendEagerly(shorter.node, { type: "graft", id: undefined });
    this.turnLazy(from);
    ctx.sendEagerly(from, { type: "prune" });
  }

  private deliver(ctx: Ctx, id: BroadcastId, payload: Uint8Array, hops: number, from: NodeId): void {
    this.keep(id, payload, hops);
    ctx.outputEagerly({ type: "delivered", id, payload, hops });
    for (const node of this.eager) {
      if (node !== from) ctx.sendEagerly(node, { type: "gossip", id, payload, hops: hops + 1 });
    }
    if (this.lazy.size === 0) return;
    if (this.pending.length === 0) ctx.setTimer("iHave", this.config.lazyMs);
    this.pending.push({ id, hops: hops + 1, to: [...this.lazy].filter((node) => node !== from) });
    if (this.pending.length >= IDS_MAX) this.sendIds(ctx);
  }

  private keep(id: BroadcastId, payload: Uint8Array, hops: number): void {
    this.seen.set(id, { hops, payload });
    this.kept.add(id);
    this.bytesKept += payload.length;
    // Free a thirty-second of a full buffer at once. A search for a map's oldest entry has to step over the deleted
    // ones, so one search for each message would be slow.
    const { keptBytes, seenMax } = this.config;
    for (const oldest of this.bytesKept > keptBytes ? this.kept : []) {
      if (this.bytesKept <= keptBytes - Math.floor(keptBytes / 32)) break;
      const entry = this.seen.get(oldest);
      invariant(entry?.payload !== undefined, "a stored payload has an id");
      this.seen.set(oldest, { hops: entry.hops, payload: undefined });
      this.kept.delete(oldest);
      this.bytesKept -= entry.payload.length;
    }
    if (this.seen.size <= seenMax) return;
    for (const [oldest, entry] of this.seen) {
      if (this.kept.delete(oldest)) this.bytesKept -= entry.payload?.length ?? 0;
      this.seen.delete(oldest);
      if (this.seen.size <= seenMax - Math.floor(seenMax / 32)) break;
    }
  }

  private sendIds(ctx: Ctx): void {
    ctx.cancelTimer("iHave");
    const { pending } = this;
    this.pending = [];
    for (const node of [...this.lazy, ...this.eager]) {
      const messages = pending.filter(({ to }) => to.includes(node)).map(({ id, hops }) => ({ id, hops }));
      if (messages.length > 0) ctx.sendEagerly(node, { type: "iHave", messages });
    }
  }

  /**
   * Handles one id of an IHAVE. If the payload is unknown, a timer starts after which it is requested with a GRAFT, so
   * that every announced message is delivered (gossip-P2).
   */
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
    if (this.lazy.delete(node)) this.eager.add(node);
  }

  private turnLazy(node: NodeId): void {
    if (this.eager.delete(node)) this.lazy.add(node);
  }

  // The `Embedding` methods, which translate HyParView's effects into Plumtree's (K8).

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

  /**
   * Handles a change in HyParView's neighbours. A link to a new neighbour starts as part of the broadcast tree, and is
   * pruned later if it turns out to be redundant.
   */
  output(_ctx: Ctx, change: ViewVocabulary["Output"]): void {
    if (change.type === "neighbourUp") {
      this.eager.add(change.node);
      return;
    }
    this.eager.delete(change.node);
    this.lazy.delete(change.node);
  }
}
