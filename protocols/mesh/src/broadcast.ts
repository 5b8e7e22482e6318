/**
 * Sends changes to all members along Plumtree's spanning tree, so that each member receives each change about once.
 *
 * Plumtree prunes a link on which a duplicate arrives. If many members broadcast at once, their messages meet at
 * different links of the same cycle and prune them all. The tree falls apart, the repairs add new cycles, and it never
 * settles. So only the messages of one source, the _root_, add and prune links here (mesh-R12). It is the source with the
 * lowest name that has sent something within the last interval.
 */

import { type BroadcastVocabulary, Plumtree, PLUMTREE_DEFAULTS } from "@quorate/gossip";
import { decode, Embedded, type Embedding, encode, type NodeId } from "@quorate/kernel";

import { batches, type Change } from "./change.ts";
import { changesCodec } from "./changes-codec.ts";
import { Pacing } from "./pacing.ts";
import { messageBatchCodec } from "./codec.ts";
import type { MessageBatch } from "./message-store.ts";
import type { Ctx, MeshConfig, MeshMessage, MeshNote, MeshVocabulary } from "./vocabulary.ts";

/**
 * Target size of one broadcast batch. A batch stays below Plumtree's message limit even if it ends with the largest
 * allowed value, and each character takes three bytes.
 */
const BATCH_BYTES = 128 << 10;

/** The prefix of Plumtree's timers that request a message which was announced, but has not arrived. */
const MISSING = "missing:";
const SOURCES_MAX = 4096;

type TreeMessage = BroadcastVocabulary["Message"];

interface Held {
  readonly to: NodeId;
  readonly message: TreeMessage;
}

/** A context for Plumtree that collects the payloads which it sends, so that they can leave together in the next round. */
class Holding extends Embedded<MeshVocabulary, BroadcastVocabulary> {
  private readonly held: Held[];

  constructor(ctx: Ctx, broadcast: Broadcast, held: Held[]) {
    super(ctx, broadcast);
    this.held = held;
  }

  override sendEagerly(to: NodeId, message: TreeMessage): void {
    // Published messages are not held, because people wait for them.
    if (message.type === "gossip" && !message.id.startsWith(PUBLISHED))
      this.held.push({ to, message });
    else super.sendEagerly(to, message);
  }
}

/** The ids of published messages begin with this character, which tells them apart from changes of the data. */
const PUBLISHED = "!";

export class Broadcast implements Embedding<MeshVocabulary, BroadcastVocabulary> {
  readonly pacing: Pacing;
  private readonly tree: Plumtree;
  /** This member's changes that wait for the next round, and other members' changes that wait to be forwarded. */
  private readonly unsent: Change[] = [];
  private readonly held: Held[] = [];
  /** The source whose messages shape the tree, and the time until which it keeps that role without a new message. */
  private root = "";
  private rootUntil = -Infinity;
  /** For each source, the number in the id of its last delivered message, and when that arrived. */
  private readonly latest: Map<string, { readonly number: number; readonly at: number }> =
    new Map();
  private readonly intervalMs: number;
  private readonly graftMs: number;
  private delivered: Uint8Array | undefined = undefined;
  private published: Uint8Array | undefined = undefined;

  constructor({ intervalMs, bufferBytes }: MeshConfig) {
    this.intervalMs = intervalMs;
    this.graftMs = Math.max(100, intervalMs >> 1);
    this.pacing = new Pacing(intervalMs);
    this.tree = new Plumtree({
      ...PLUMTREE_DEFAULTS,
      view: { ...PLUMTREE_DEFAULTS.view, keepAliveMs: 2 * intervalMs, shuffleMs: 10 * intervalMs },
      // Ids are announced late and in large batches, because they are only needed after a failure. A member then waits
      // longer than pacing can delay a change on its way through the tree, so that a slow link is not taken for a broken one.
      lazyMs: Math.ceil(intervalMs / 4),
      graftMs: this.graftMs,
      regraftMs: 100,
      seenMax: 8192,
      // Plumtree needs a payload only for the repairs of the next second. Anti-entropy supplies older ones.
      keptBytes: Math.min(bufferBytes, 1 << 20),
    });
  }

  get hasNeighbours(): boolean {
    return this.tree.view.active.size > 0;
  }

  start(ctx: Ctx): void {
    this.tree.onStart(new Embedded(ctx, this));
  }

  /** Connects to `contact` in Plumtree's overlay network. */
  link(ctx: Ctx, contact: NodeId): void {
    this.tree.onRequest(new Embedded(ctx, this), 0, { type: "join", contact });
  }

  /** Queues this member's changes for the next {@link release}. */
  send(changes: readonly Change[]): void {
    for (const change of changes) this.unsent.push(change);
  }

  /** Sends all changes that are waiting, unless pacing holds them back. Call it at the end of each event-loop turn. */
  release(ctx: Ctx): void {
    if (this.unsent.length + this.held.length === 0 || !this.pacing.admit(ctx)) return;
    for (const { to, message } of this.held.splice(0)) ctx.sendEagerly(to, this.message(message));
    for (const batch of batches(this.unsent.splice(0), BATCH_BYTES)) {
      const { actor, counter } = batch[0]!.dot;
      const id = `${actor}.${counter}`;
      const payload = encode(changesCodec, batch);
      this.tree.onRequest(new Embedded(ctx, this), 0, { type: "broadcast", id, payload });
    }
  }

  publish(ctx: Ctx, batch: MessageBatch): void {
    const id = `${PUBLISHED}${batch.publisher}.${batch.first}`;
    const payload = encode(messageBatchCodec, batch);
    this.tree.onRequest(new Embedded(ctx, this), 0, { type: "broadcast", id, payload });
  }

  /** Returns the published messages that the last call of {@link onMessage} has received, if any. */
  takePublished(): MessageBatch | undefined {
    const { published } = this;
    this.published = undefined;
    return published && decode(messageBatchCodec, published);
  }

  /** Passes a message to Plumtree, and returns the changes that it delivered, if any. */
  onMessage(ctx: Ctx, from: NodeId, message: BroadcastVocabulary["Message"]): readonly Change[] {
    const holding = new Holding(ctx, this, this.held);
    if (message.type === "gossip" && !this.isRoot(ctx, sourceOf(message.id))) {
      this.tree.relay(holding, from, message);
    } else this.tree.onMessage(holding, from, message);
    const { delivered } = this;
    this.delivered = undefined;
    return delivered === undefined ? [] : decode(changesCodec, delivered);
  }

  onTimer(ctx: Ctx, timer: BroadcastVocabulary["Timer"]): void {
    if (timer.startsWith(MISSING) && this.isOnItsWay(ctx, timer.slice(MISSING.length))) {
      return ctx.setTimer(this.timer(timer), this.graftMs);
    }
    this.tree.onTimer(new Embedded(ctx, this), timer);
  }

  /** Whether a source is the root, or becomes it with its next message. */
  private isRoot(ctx: Ctx, source: string): boolean {
    return source <= this.root || ctx.now >= this.rootUntil;
  }

  /**
   * Whether the messages that precede this one from the same source are still arriving. The tree is then slow, but not
   * broken. Repairing it would add links and duplicates, which would slow an overloaded mesh down even more.
   */
  private isOnItsWay(ctx: Ctx, id: string): boolean {
    const latest = this.latest.get(sourceOf(id));
    return (
      latest !== undefined && latest.number < numberOf(id) && ctx.now - latest.at < this.graftMs
    );
  }

  onUnreachable(ctx: Ctx, address: NodeId): void {
    this.tree.onUnreachable(new Embedded(ctx, this), address);
  }

  // The `Embedding` methods, which wrap the embedded Plumtree's messages, timers and notes in the mesh's own types
  // (K8).

  message(message: BroadcastVocabulary["Message"]): MeshMessage {
    return { type: "tree", message };
  }

  timer(timer: BroadcastVocabulary["Timer"]): MeshVocabulary["Timer"] {
    return `tree:${timer}`;
  }

  record(record: never): never {
    return record;
  }

  note(note: BroadcastVocabulary["Note"]): MeshNote {
    return { type: "tree", note };
  }

  checkpoint(): void {}

  reply(): void {}

  output(ctx: Ctx, { id, payload, hops }: BroadcastVocabulary["Output"]): void {
    const source = sourceOf(id);
    // Only the last moments matter, so the sources that have exited can simply be dropped with all others.
    if (this.latest.size >= SOURCES_MAX) this.latest.clear();
    this.latest.set(source, { number: numberOf(id), at: ctx.now });
    if (this.isRoot(ctx, source)) {
      this.root = source;
      this.rootUntil = ctx.now + this.intervalMs;
    }
    if (hops === 0) return;
    if (id.startsWith(PUBLISHED)) this.published = payload;
    else this.delivered = payload;
  }
}

/** The part of a message's id that names its sender. */
function sourceOf(id: string): string {
  return id.slice(0, id.lastIndexOf("."));
}

/** The part of a message's id that grows with each message of its sender. */
function numberOf(id: string): number {
  return Number(id.slice(id.lastIndexOf(".") + 1));
}
