/**
 * The few nodes to which a node announces blocks and transactions: the active view of HyParView.
 *
 * HyParView replaces only neighbours that fail. So it neither reunites the sides of a long partition, nor frees a node from
 * neighbours that all withhold. Here a node also replaces a random neighbour now and then, and never forgets its contacts.
 */

import { HyParView, VIEW_DEFAULTS, type ViewVocabulary } from "@quorate/gossip";
import { type Context, Embedded, type Embedding, type NodeId } from "@quorate/kernel";

import type { GossipVocabulary } from "./messages.ts";

type Ctx = Context<GossipVocabulary>;
type ViewMessage = ViewVocabulary["Message"];
type ViewTimer = ViewVocabulary["Timer"];

/** If a fifth of the nodes withhold, all six neighbours do so for one node in 15,000. */
const VIEW = Object.freeze({
  ...VIEW_DEFAULTS,
  activeMax: 6,
  keepAliveMs: 4_000,
  shuffleMs: 20_000,
});
/** A node with fewer does not wait for a node with room. */
const NEIGHBOURS_LEAST = 5;
/** Least time between two replacements of a neighbour, and half of the longest. */
const RENEW_MS = 15_000;

export class Neighbours implements Embedding<GossipVocabulary, ViewVocabulary> {
  private readonly view: HyParView = new HyParView(VIEW);
  /** The name of this node in views. Undefined until it takes part. */
  private self: NodeId | undefined;
  private contacts: readonly NodeId[] = [];

  get all(): readonly NodeId[] {
    return [...this.view.active.keys()];
  }

  /** Takes part from now on; called once. Without contacts, this node waits for others to join it. */
  setContacts(ctx: Ctx, self: NodeId, contacts: readonly NodeId[]): void {
    this.self = self;
    this.contacts = contacts.filter((contact) => contact !== self);
    this.view.onStart(this.below(ctx));
    ctx.setTimer("renew", RENEW_MS, RENEW_MS);
    this.recallContact(ctx);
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
    this.recallContact(ctx);
    if (this.view.active.size < NEIGHBOURS_LEAST) this.addNeighbour(ctx);
  }

  onUnreachable(ctx: Ctx, node: NodeId): void {
    if (this.self !== undefined) this.view.onUnreachable(this.below(ctx), node);
  }

  /** A node without neighbours joins through a contact. Any other keeps one as a candidate, if it has room. */
  private recallContact(ctx: Ctx): void {
    const { active, passive } = this.view;
    const contact = anyOf(ctx, this.contacts);
    if (contact === undefined || active.has(contact)) return;
    if (active.size === 0) this.view.onRequest(this.below(ctx), -1, { type: "join", contact });
    else if (passive.size < VIEW.passiveMax) passive.add(contact);
  }

  /** An urgent request is always accepted, and both nodes make room. */
  private addNeighbour(ctx: Ctx): void {
    const { active, passive } = this.view;
    const node = anyOf(ctx, [...passive, anyOf(ctx, this.contacts)]);
    if (node === undefined || active.has(node)) return;
    // Eager: views are not stored.
    ctx.sendEagerly(node, { type: "neighbour", urgent: true });
  }

  private below(ctx: Ctx): Context<ViewVocabulary> {
    return new Renamed(ctx, this, this.self!);
  }

  // The effects of the view.

  output(ctx: Ctx): void {
    ctx.outputEagerly({ type: "neighbours", neighbours: this.all });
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

/** Nodes outside a cluster reach a member by its address, not by its name. */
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
