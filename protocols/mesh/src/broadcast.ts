/**
 * Sends changes and published messages to all members. Those of one event-loop turn leave together at its end, and
 * none waits for a timer.
 *
 * In a small mesh, a member sends its own straight to every other member. That takes no more packets than a tree, and a
 * member that stands still delays nobody else. In a large mesh they travel along Plumtree's spanning tree, so that each
 * member needs only a few connections, and one packet can carry the traffic of many sources.
 *
 * Plumtree prunes a link on which a duplicate arrives. If many members broadcast at once, their messages meet at
 * different links of the same cycle and prune them all. The tree falls apart, the repairs add new cycles, and it never
 * settles. Two messages of one source do the same if they are in flight together and take different paths.
 *
 * So here only one message at a time may _shape_ the tree, that is, add and prune links (mesh-R12). Every few
 * intervals, each source marks one of its messages. A marked message shapes the tree only if it comes from the _root_:
 * the source with the lowest name among those that have recently sent a marked message.
 */

import { type BroadcastVocabulary, Plumtree } from "@quorate/gossip";
import { decode, Embedded, type Embedding, encode, type NodeId } from "@quorate/kernel";

import { batches, type Change } from "./change.ts";
import { changesCodec } from "./changes-codec.ts";
import { GraftTimeout } from "./graft-timeout.ts";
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
/** The ids of the messages that may shape the tree end with this character. */
const MARK = "*";
/**
 * A source marks at most one message in this many intervals, so that each marked message reaches all members before the
 * next one is sent.
 */
const MARK_INTERVALS = 2;
/** A source stays the root for this many intervals after its last marked message. */
const ROOT_INTERVALS = 3 * MARK_INTERVALS;

/** The ids of published messages begin with this character, which tells them apart from changes of the data. */
const PUBLISHED = "!";

export class Broadcast implements Embedding<MeshVocabulary, BroadcastVocabulary> {
  private readonly tree: Plumtree;
  private readonly graftTimeout: GraftTimeout;
  /** This member's changes that wait for the end of the event-loop turn. */
  private readonly unsent: Change[] = [];
  /** The source whose messages shape the tree, and the time until which it keeps that role without a new mark. */
  private root = "";
  private rootUntil = -Infinity;
  /** When this member last marked a message. */
  private markedAt = -Infinity;
  private readonly intervalMs: number;
  private delivered: Uint8Array | undefined = undefined;
  private published: Uint8Array | undefined = undefined;

  constructor({ intervalMs, bufferBytes }: MeshConfig) {
    this.intervalMs = intervalMs;
    this.graftTimeout = new GraftTimeout(intervalMs);
    this.tree = new Plumtree({
      // Message ids are announced late and in large batches, because they are only needed after a failure. After an
      // announcement, a member waits `graftMs` for the message itself. That is longer than a change needs for
      // its way through the tree, so a slow link is not mistaken for a broken one.
      lazyMs: Math.ceil(intervalMs / 4),
      graftMs: Math.max(100, intervalMs >> 1),
      regraftMs: 100,
      // Plumtree needs a payload only for the repairs of the next second. Anti-entropy supplies older ones.
      keptBytes: Math.min(bufferBytes, 1 << 20),
    });
  }

  /**
   * Sets the members among which the tree chooses its links. SWIM supplies them, so Plumtree's HyParView never runs.
   */
  setNeighbours(addresses: readonly NodeId[]): void {
    this.tree.setNeighbours(addresses);
  }

  /** Queues this member's changes for the next {@link release}. */
  send(changes: readonly Change[]): void {
    for (const change of changes) this.unsent.push(change);
  }

  get hasUnsent(): boolean {
    return this.unsent.length > 0;
  }

  /**
   * Sends the queued changes, and then the `published` messages. The changes go first because a receiver may deliver a
   * message only after the writes that its publisher made before it.
   * @param everyone - In a small mesh, the addresses of all other members.
   */
  release(ctx: Ctx, published: readonly MessageBatch[], everyone: readonly NodeId[] | undefined): void {
    if (everyone === undefined) return this.sendAlongTree(ctx, published);
    const parts: MeshMessage[] = [];
    for (const changes of batches(this.unsent.splice(0), BATCH_BYTES)) parts.push({ type: "written", changes });
    for (const batch of published) parts.push({ type: "published", batch });
    for (const to of everyone) for (const part of parts) ctx.sendEagerly(to, part);
  }

  private sendAlongTree(ctx: Ctx, published: readonly MessageBatch[]): void {
    for (const batch of batches(this.unsent.splice(0), BATCH_BYTES)) {
      const { actor, counter } = batch[0]!.dot;
      const id = this.newId(ctx, actor, counter);
      const payload = encode(changesCodec, batch);
      this.tree.onRequest(new Embedded(ctx, this), 0, { type: "broadcast", id, payload });
    }
    for (const batch of published) {
      const id = this.newId(ctx, PUBLISHED + batch.publisher, batch.first);
      const payload = encode(messageBatchCodec, batch);
      this.tree.onRequest(new Embedded(ctx, this), 0, { type: "broadcast", id, payload });
    }
  }

  /** Returns the published messages that the last call of {@link onMessage} has received, if any. */
  takePublished(): MessageBatch | undefined {
    const { published } = this;
    this.published = undefined;
    return published && decode(messageBatchCodec, published);
  }

  /** Passes a message to Plumtree, and returns the changes that it delivered, if any. */
  onMessage(ctx: Ctx, from: NodeId, message: BroadcastVocabulary["Message"]): readonly Change[] {
    const part = new Embedded(ctx, this);
    if (message.type === "gossip" && !this.isShaping(ctx, message.id)) {
      this.tree.relay(part, from, message);
    } else this.tree.onMessage(part, from, message);
    const { delivered } = this;
    this.delivered = undefined;
    return delivered === undefined ? [] : decode(changesCodec, delivered);
  }

  onTimer(ctx: Ctx, timer: BroadcastVocabulary["Timer"]): void {
    if (timer.startsWith(MISSING)) {
      const waitMs = this.graftTimeout.remainingMs(timer.slice(MISSING.length), ctx.now);
      if (waitMs > 0) return ctx.setTimer(this.timer(timer), waitMs);
    }
    this.tree.onTimer(new Embedded(ctx, this), timer);
  }

  /**
   * Returns the id for this member's next message. Every few intervals, it appends `MARK`, so that the message may
   * shape the tree.
   */
  private newId(ctx: Ctx, source: string, number: number): string {
    const isMarked = ctx.now - this.markedAt >= MARK_INTERVALS * this.intervalMs;
    if (isMarked) this.markedAt = ctx.now;
    return `${source}.${number}${isMarked ? MARK : ""}`;
  }

  /** Whether a message is marked, and its source is the root or becomes it with this message. */
  private isShaping(ctx: Ctx, id: string): boolean {
    return id.endsWith(MARK) && (sourceOf(id) <= this.root || ctx.now >= this.rootUntil);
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
    this.graftTimeout.onDelivered(id, ctx.now);
    if (this.isShaping(ctx, id)) {
      this.root = sourceOf(id);
      this.rootUntil = ctx.now + ROOT_INTERVALS * this.intervalMs;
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
