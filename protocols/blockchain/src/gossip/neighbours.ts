/**
 * Maintains the few nodes to which this node announces blocks and transactions: HyParView's active view.
 *
 * HyParView replaces only neighbours that fail. On its own it would neither reunite the sides of a long partition, nor
 * free a node whose neighbours all withhold data (an eclipse attack). So a node here also replaces a random neighbour
 * now and then, and never forgets its seed contacts.
 */

import { HyParView, VIEW_DEFAULTS, type ViewVocabulary } from "@quorate/gossip";
import { type Context, Embedded, type Embedding, type NodeId } from "@quorate/kernel";

import type { GossipVocabulary } from "./messages.ts";

type Ctx = Context<GossipVocabulary>;
type ViewMessage = ViewVocabulary["Message"];
type ViewTimer = ViewVocabulary["Timer"];

/**
 * HyParView's settings. With six neighbours, and a fifth of all nodes withholding data, only one node in 15,000 has no
 * honest neighbour.
 */
const VIEW = Object.freeze({ ...VIEW_DEFAULTS, activeMax: 6, keepAliveMs: 4_000, shuffleMs: 20_000 });
/**
 * A node with fewer neighbours than this marks its requests for new neighbours as urgent. The receiver accepts an
 * urgent request even if it must drop another neighbour.
 */
const NEIGHBOURS_LEAST = 5;
/** A neighbour is replaced at random intervals between this time and twice this time. */
const RENEW_MS = 15_000;

export class Neighbours implements Embedding<GossipVocabulary, ViewVocabulary> {
  private readonly view: HyParView = new HyParView(VIEW);
  /** The name by which other nodes reach this one. Undefined until `setContacts` is called. */
  private self: NodeId | undefined;
  contacts: readonly NodeId[] = [];
  /**
   * The neighbours that the operator has chosen. HyParView does not know them, so unknown nodes cannot displace them.
   */
  private pinned: readonly NodeId[] = [];

  get all(): readonly NodeId[] {
    return [...new Set([...this.pinned, ...this.view.active.keys()])];
  }

  pin(ctx: Ctx, nodes: readonly NodeId[]): void {
    if (nodes.join() === this.pinned.join()) return;
    this.pinned = nodes;
    this.output(ctx);
  }

  /** Joins the overlay network; called once. Without contacts, this node waits for others to join it. */
  setContacts(ctx: Ctx, self: NodeId, contacts: readonly NodeId[]): void {
    this.self = self;
    this.contacts = contacts.filter((contact) => contact !== self);
    this.view.onStart(this.below(ctx));
    ctx.setTimer("renew", RENEW_MS, RENEW_MS);
    this.retryContact(ctx);
  }

  onMessage(ctx: Ctx, from: NodeId, message: ViewMessage): void {
    if (this.self !== undefined) this.view.onMessage(this.below(ctx), from, message);
  }

  onTimer(ctx: Ctx, timer: ViewTimer | "renew"): void {
    if (timer === "renew") {
      ctx.setTimer("renew", RENEW_MS, RENEW_MS);
      return this.addNeighbour(ctx);
    }
    this.view.onTimer(this.below(ctx), timer);
    if (timer !== "keepAlive") return;
    this.retryContact(ctx);
    if (this.view.active.size < NEIGHBOURS_LEAST) this.addNeighbour(ctx);
  }

  onUnreachable(ctx: Ctx, node: NodeId): void {
    if (this.self !== undefined) this.view.onUnreachable(this.below(ctx), node);
  }

  /**
   * Picks a random seed node. If this node has no neighbours, it joins the network through the seed. Otherwise it adds
   * the seed to its spare candidates (HyParView's passive view), if there is room.
   */
  private retryContact(ctx: Ctx): void {
    const { active, passive } = this.view;
    const contact = anyOf(ctx, this.contacts);
    if (contact === undefined || active.has(contact)) return;
    if (active.size === 0) this.view.onRequest(this.below(ctx), -1, { type: "join", contact });
    else if (passive.size < VIEW.passiveMax) passive.add(contact);
  }

  /**
   * Asks a random candidate to become a neighbour. The request is urgent, so it is always accepted, and both nodes drop
   * another neighbour if they need room.
   */
  private addNeighbour(ctx: Ctx): void {
    const { active, passive } = this.view;
    const node = anyOf(ctx, [...passive, anyOf(ctx, this.contacts)]);
    if (node === undefined || active.has(node)) return;
    // Send at once, without waiting for the disk, because the list of neighbours is not persisted.
    ctx.sendEagerly(node, { type: "neighbour", urgent: true });
  }

  private below(ctx: Ctx): Context<ViewVocabulary> {
    return new Renamed(ctx, this, this.self!);
  }

  // The `Embedding` methods, which translate HyParView's effects into those of this process.

  output(ctx: Ctx): void {
    ctx.outputEagerly({ type: "neighbours", neighbours: this.all, contacts: this.contacts });
  }

  message(message: ViewMessage): ViewMessage {
    return message;
  }

  timer(timer: ViewTimer): ViewTimer {
    return timer;
  }

  record(record: never): never {
    return record;
  }

  note(note: never): never {
    return note;
  }

  reply(): void {}

  checkpoint(): void {}
}

/**
 * A context that gives HyParView another name as its `self`. HyParView passes that name on to other nodes, and they
 * can reach this node only by its address, not by the name under which it runs.
 */
class Renamed extends Embedded<GossipVocabulary, ViewVocabulary> {
  private readonly name: NodeId;

  constructor(ctx: Ctx, how: Neighbours, name: NodeId) {
    super(ctx, how);
    this.name = name;
  }

  override get self(): NodeId {
    return this.name;
  }
}

function anyOf<T>(ctx: Ctx, items: readonly T[]): T | undefined {
  return items.length === 0 ? undefined : items[ctx.choose(items.length)];
}
