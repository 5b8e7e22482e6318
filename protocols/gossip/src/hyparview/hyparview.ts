/**
 * HyParView (Leitão, Pereira, Rodrigues, DSN 2007): membership for large clusters, in which each node knows only a few
 * others. The _active view_ holds a few neighbours with symmetric links. The _passive view_ holds a larger sample of
 * nodes, from which failed neighbours are replaced. The cluster stays connected even if most of its nodes fail.
 *
 * A new node sends JOIN to any member, which spreads FORWARDJOIN along random walks to find it neighbours. A node that
 * has lost a neighbour sends NEIGHBOR to a node from its passive view. A periodic SHUFFLE keeps the passive views
 * fresh.
 *
 * The paper detects failures through broken TCP connections. Here neighbours send keep-alives, and the driver's
 * `onUnreachable` hint only speeds up detection (K3).
 */

import { type Context, type NodeId, type Process, type RequestId, unreachable } from "@quorate/kernel";

import type { ViewConfig, ViewMessage, ViewTimer, ViewVocabulary } from "./messages.ts";

type Ctx = Context<ViewVocabulary>;

/** Number of keep-alive intervals without a message after which a neighbour has failed. */
const MISSED_INTERVALS = 3;

export class HyParView implements Process<ViewVocabulary> {
  private readonly config: ViewConfig;
  /** Neighbours, with the time of the last message from each. */
  readonly active: Map<NodeId, number> = new Map();
  readonly passive: Set<NodeId> = new Set();
  /** The node that was asked to be a neighbour and has not answered. */
  private requested: { readonly node: NodeId; readonly at: number } | undefined;
  /**
   * The nodes that this node sent in its last shuffle message. When the passive view is full, they are evicted first.
   */
  private shuffled: readonly NodeId[] = [];

  constructor(config: ViewConfig) {
    this.config = Object.freeze({ ...config });
  }

  onStart(ctx: Ctx): void {
    const { shuffleMs, keepAliveMs } = this.config;
    ctx.setTimer("shuffle", shuffleMs, shuffleMs);
    ctx.setTimer("keepAlive", keepAliveMs, keepAliveMs);
  }

  /** Joins the cluster through the member `contact`. */
  onRequest(ctx: Ctx, id: RequestId, { contact }: ViewVocabulary["Request"]): void {
    if (contact !== ctx.self) {
      this.admit(ctx, contact);
      ctx.sendEagerly(contact, { type: "join" });
    }
    ctx.replyEagerly(id, { type: "done" });
  }

  onMessage(ctx: Ctx, from: NodeId, message: ViewMessage): void {
    if (this.active.has(from)) this.active.set(from, ctx.now);
    switch (message.type) {
      case "join":
        return this.onJoin(ctx, from);
      case "forwardJoin":
        return this.onForwardJoin(ctx, from, message.node, Math.min(message.ttl, this.config.activeWalk));
      case "neighbour":
        return this.onNeighbour(ctx, from, message.urgent);
      case "neighbourReply":
        return this.onNeighbourReply(ctx, from, message.accepted);
      case "disconnect":
        if (this.drop(ctx, from)) this.addPassive(ctx, from);
        return this.refill(ctx);
      case "shuffle":
        return this.onShuffle(ctx, from, message);
      case "shuffleReply":
        for (const node of this.trimmed(message.nodes)) this.addPassive(ctx, node);
        return;
      case "keepAlive":
        // The sender regards this node as its neighbour, but not the other way round. Links must be symmetric, so
        // disconnect.
        if (!this.active.has(from)) ctx.sendEagerly(from, { type: "disconnect" });
        return;
      default:
        return unreachable(message);
    }
  }

  onTimer(ctx: Ctx, timer: ViewTimer): void {
    switch (timer) {
      case "shuffle":
        return this.shuffle(ctx);
      case "keepAlive":
        return this.onKeepAlive(ctx);
      case "refill":
        return this.refill(ctx);
      default:
        return unreachable(timer);
    }
  }

  /**
   * Removes an unreachable node from both the active and the passive view. If it is alive after all, a later shuffle
   * brings it back.
   */
  onUnreachable(ctx: Ctx, node: NodeId): void {
    if (this.requested?.node === node) this.requested = undefined;
    this.passive.delete(node);
    this.drop(ctx, node);
    this.refill(ctx);
  }

  private onJoin(ctx: Ctx, newcomer: NodeId): void {
    this.admit(ctx, newcomer);
    for (const neighbour of this.active.keys()) {
      if (neighbour === newcomer) continue;
      const ttl = this.config.activeWalk;
      ctx.sendEagerly(neighbour, { type: "forwardJoin", node: newcomer, ttl });
    }
  }

  private onForwardJoin(ctx: Ctx, from: NodeId, newcomer: NodeId, ttl: number): void {
    if (newcomer === ctx.self) return;
    if (ttl <= 0 || this.active.size <= 1) {
      // The join announcement's random walk ends at this node, which takes the newcomer as a neighbour. Links are
      // symmetric, so tell the newcomer to add this node as well.
      if (!this.active.has(newcomer)) ctx.sendEagerly(newcomer, { type: "neighbour", urgent: true });
      return this.admit(ctx, newcomer);
    }
    if (ttl === this.config.passiveWalk) this.addPassive(ctx, newcomer);
    const next = this.randomNeighbour(ctx, from, newcomer);
    if (next === undefined) return this.admit(ctx, newcomer);
    ctx.sendEagerly(next, { type: "forwardJoin", node: newcomer, ttl: ttl - 1 });
  }

  private onNeighbour(ctx: Ctx, from: NodeId, urgent: boolean): void {
    const accepted = urgent || this.active.size < this.config.activeMax || this.active.has(from);
    if (accepted) this.admit(ctx, from);
    ctx.sendEagerly(from, { type: "neighbourReply", accepted });
  }

  private onNeighbourReply(ctx: Ctx, from: NodeId, accepted: boolean): void {
    if (this.requested?.node === from) this.requested = undefined;
    // After a rejection, wait for the next keep-alive timer before asking another node to be a neighbour. If every node
    // is full, asking at once would loop without pause.
    if (accepted) this.admit(ctx, from);
  }

  private onShuffle(ctx: Ctx, from: NodeId, message: ViewMessage & { type: "shuffle" }): void {
    const { origin } = message;
    const nodes = this.trimmed(message.nodes);
    const ttl = Math.min(message.ttl, this.config.activeWalk) - 1;
    const next = ttl > 0 && this.active.size > 1 ? this.randomNeighbour(ctx, from, origin) : undefined;
    if (next !== undefined) return ctx.sendEagerly(next, { ...message, nodes, ttl });
    const reply = sample(ctx, [...this.passive], nodes.length);
    if (origin !== ctx.self) ctx.sendEagerly(origin, { type: "shuffleReply", nodes: reply });
    for (const node of [...nodes, origin]) this.addPassive(ctx, node);
  }

  /** Cuts a received list down to the size of this node's own, so that it neither keeps nor forwards a longer one. */
  private trimmed(nodes: readonly NodeId[]): readonly NodeId[] {
    return nodes.slice(0, this.config.shuffleActive + this.config.shufflePassive);
  }

  private shuffle(ctx: Ctx): void {
    const { shuffleMs, shuffleActive, shufflePassive, activeWalk } = this.config;
    ctx.setTimer("shuffle", shuffleMs, shuffleMs / 10);
    const partner = this.randomNeighbour(ctx);
    if (partner === undefined) return;
    const nodes = [
      ...sample(ctx, [...this.active.keys()], shuffleActive),
      ...sample(ctx, [...this.passive], shufflePassive),
    ];
    this.shuffled = nodes;
    ctx.sendEagerly(partner, { type: "shuffle", origin: ctx.self, nodes, ttl: activeWalk });
  }

  private onKeepAlive(ctx: Ctx): void {
    const { keepAliveMs } = this.config;
    ctx.setTimer("keepAlive", keepAliveMs);
    const [known] = [...this.active.keys(), ...this.passive];
    const horizon = ctx.now - MISSED_INTERVALS * keepAliveMs;
    if (this.requested !== undefined && this.requested.at < horizon) {
      this.passive.delete(this.requested.node);
      this.requested = undefined;
    }
    for (const [node, receivedAt] of this.active) {
      if (receivedAt < horizon) this.drop(ctx, node);
      else ctx.sendEagerly(node, { type: "keepAlive" });
    }
    // Never forget the last known node, because a node that knows nobody cannot return to the cluster.
    if (known !== undefined && this.active.size + this.passive.size === 0) this.passive.add(known);
    this.refill(ctx);
  }

  /** Asks a node from the passive view to become a neighbour, unless the active view is full. */
  private refill(ctx: Ctx): void {
    if (this.requested !== undefined || this.active.size >= this.config.activeMax) return;
    const candidates = [...this.passive].filter((node) => !this.active.has(node));
    if (candidates.length === 0) return;
    const node = candidates[ctx.choose(candidates.length)]!;
    this.requested = { node, at: ctx.now };
    ctx.sendEagerly(node, { type: "neighbour", urgent: this.active.size === 0 });
  }

  /** Adds a neighbour. A random one is dropped if the active view is full. */
  private admit(ctx: Ctx, node: NodeId): void {
    if (node === ctx.self || this.active.has(node)) return;
    if (this.active.size >= this.config.activeMax) {
      const dropped = this.randomNeighbour(ctx);
      if (dropped !== undefined) {
        this.drop(ctx, dropped);
        ctx.sendEagerly(dropped, { type: "disconnect" });
        this.addPassive(ctx, dropped);
      }
    }
    this.passive.delete(node);
    this.active.set(node, ctx.now);
    ctx.outputEagerly({ type: "neighbourUp", node });
  }

  private drop(ctx: Ctx, node: NodeId): boolean {
    if (!this.active.delete(node)) return false;
    ctx.outputEagerly({ type: "neighbourDown", node });
    return true;
  }

  /**
   * Adds a node to the passive view (the spare neighbours). If the view is full, it evicts a node that was sent in the
   * last shuffle, or else a random one.
   */
  private addPassive(ctx: Ctx, node: NodeId): void {
    if (node === ctx.self || this.active.has(node) || this.passive.has(node)) return;
    if (this.passive.size >= this.config.passiveMax) {
      const known = [...this.passive];
      const sent = this.shuffled.find((candidate) => this.passive.has(candidate));
      this.passive.delete(sent ?? known[ctx.choose(known.length)]!);
    }
    this.passive.add(node);
  }

  private randomNeighbour(ctx: Ctx, ...except: readonly NodeId[]): NodeId | undefined {
    const candidates = [...this.active.keys()].filter((node) => !except.includes(node));
    return candidates.length === 0 ? undefined : candidates[ctx.choose(candidates.length)];
  }
}

/** Picks up to `count` distinct items at random, and removes them from `items`. */
function sample<T>(ctx: Ctx, items: T[], count: number): readonly T[] {
  const chosen: T[] = [];
  while (items.length > 0 && chosen.length < count) {
    chosen.push(...items.splice(ctx.choose(items.length), 1));
  }
  return chosen;
}
