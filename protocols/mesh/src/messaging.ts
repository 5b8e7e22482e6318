/**
 * Publish and subscribe. Every member delivers each publisher's messages in order and at most once, and reports the
 * ones that it cannot get. This is the FIFO broadcast of Birman et al., _Bimodal multicast_, 1999, §4: a fast but
 * unreliable broadcast, followed by gossip that repairs its losses.
 *
 * 1. A publisher numbers its messages, and Plumtree broadcasts them (mesh-R20). Plumtree alone is not enough, because
 *    it reorders messages, and loses them while its overlay changes.
 * 2. In each interval, a member tells a random other one how far it has got with each publisher (`cursors`). A member
 *    thus learns of a lost message even if no later one follows it.
 * 3. A member that lacks messages asks the publisher and another member in turn to `resend` them (mesh-R21). All
 *    members keep recent messages, so a message can outlive its publisher.
 * 4. If the messages are no longer kept, the member skips them and reports how many it has `missed` (mesh-R22).
 *
 * Every member receives every topic. The host passes the messages to the subscribers.
 */

import { type Actor, VersionVector } from "@quorate/clocks";
import type { NodeId } from "@quorate/kernel";

import { lastOf, type MessageBatch, MessageStore, type Publication, publicationBytes } from "./message-store.ts";
import type { Ctx, Member, MeshConfig, MessagingMessage } from "./vocabulary.ts";

/** What this member knows about one publisher's messages. */
interface Stream {
  /** All messages up to this sequence number have been delivered or skipped. */
  cursor: number;
  /** The highest sequence number that is known to exist. While it exceeds `cursor`, messages are missing. */
  known: number;
  /** The member that most recently showed that it has messages which we lack. We ask it to resend them. */
  source: NodeId;
  /** Since when this member has been waiting for the message after `cursor`. */
  waitingSince: number;
  /** When a new message last arrived. */
  arrivedAt: number;
}

type Members = ReadonlyMap<Actor, Member>;

/** A member keeps messages for this many intervals, and waits equally long for a missing one. */
const KEEP_INTERVALS = 60;
/** The message buffer's size, as a multiple of `bufferBytes`. */
const KEEP_BUFFERS = 8;
/** Target size of a batch, and of the answer to a `resend`. */
const BATCH_BYTES = 128 << 10;
/**
 * We remember the last delivered sequence number for this many departed publishers, to recognize late duplicates of
 * their messages.
 */
const DEPARTED_MAX = 4096;

export class Messaging {
  /** Whether this member is still joining. Until it has joined, it skips the messages that the seeds already have. */
  isJoining = false;
  /**
   * Whether another member has told us its sequence number for each publisher. A join is not complete until then,
   * because we would not know where to start delivering.
   */
  hasAnswer = false;
  private readonly name: string;
  private readonly keepMs: number;
  /** How long a gap may last before this member asks for the messages. Until then they are probably on their way. */
  private readonly repairMs: number;
  private readonly store: MessageStore;
  private readonly streams: Map<Actor, Stream> = new Map();
  private unsent: Publication[] = [];
  private isRepairDue = false;
  /** When this member, while joining, last skipped ahead to the sequence numbers that a seed reported. */
  private adoptedAt = -Infinity;

  constructor({ name, intervalMs, bufferBytes }: MeshConfig) {
    this.name = name;
    this.keepMs = KEEP_INTERVALS * intervalMs;
    this.repairMs = Math.ceil(intervalMs / 4);
    this.store = new MessageStore(KEEP_BUFFERS * bufferBytes);
  }

  /** Queues a message until the end of this turn of the event loop, so that the turn's messages travel together. */
  publish({ topic, data }: Publication): void {
    this.unsent.push({ topic, data });
  }

  /** Numbers the queued messages and delivers them locally. Returns the batches that the caller must broadcast. */
  flush(ctx: Ctx, publisher: Actor): readonly MessageBatch[] {
    const { unsent, name } = this;
    if (unsent.length === 0) return [];
    this.unsent = [];
    const batches: MessageBatch[] = [];
    let [start, bytes] = [0, 0];
    for (const [at, message] of unsent.entries()) {
      bytes += publicationBytes(message);
      if (bytes < BATCH_BYTES && at < unsent.length - 1) continue;
      const first = this.streamOf(publisher).cursor + 1;
      const messages = unsent.slice(start, at + 1);
      const batch = Object.freeze({ publisher, name, first, messages });
      batches.push(batch);
      this.receive(ctx, ctx.self, batch);
      [start, bytes] = [at + 1, 0];
    }
    return batches;
  }

  /**
   * Asks the seeds for their sequence number for each publisher. This member starts from there, so it does not deliver
   * messages from before it joined.
   */
  join(ctx: Ctx, seeds: readonly NodeId[]): void {
    this.isJoining = true;
    for (const seed of seeds)
      ctx.sendEagerly(seed, { type: "cursors", purpose: "question", cursors: VersionVector.empty });
  }

  /** Handles a batch from the broadcast or from a repair. It is delivered once all earlier ones have been. */
  receive(ctx: Ctx, from: NodeId, batch: MessageBatch): void {
    const stream = this.streamOf(batch.publisher);
    if (batch.first <= stream.cursor) return;
    stream.arrivedAt = ctx.now;
    this.store.add(batch, ctx.now);
    this.deliver(ctx, batch.publisher, stream);
    this.learn(ctx, from, stream, lastOf(batch));
  }

  onMessage(ctx: Ctx, from: NodeId, message: MessagingMessage, members: Members): void {
    if (message.type === "cursors") return this.onCursors(ctx, from, message, members);
    const { publisher } = message;
    const stream = this.streamOf(publisher);
    if (message.type === "resend") {
      const first = Math.min(this.store.firstAfter(publisher, message.after), stream.cursor + 1);
      // Only the publisher can say that messages are gone. Another member may merely have joined after them.
      const dropped = members.get(publisher)?.address === ctx.self ? first - 1 : 0;
      const batches = this.store.run(publisher, first, BATCH_BYTES);
      return ctx.sendEagerly(from, { type: "resent", publisher, dropped, batches });
    }
    const before = stream.cursor;
    this.skip(ctx, publisher, stream, message.dropped);
    for (const batch of message.batches) this.receive(ctx, from, batch);
    // The answer has helped but was not enough, so ask for the next part at once.
    if (stream.cursor > before && stream.cursor < stream.known)
      ctx.sendEagerly(from, { type: "resend", publisher, after: stream.cursor });
  }

  /** Drops old messages, and gossips the cursors to `partners`. Call it once per interval. */
  onTick(ctx: Ctx, partners: readonly NodeId[], members: Members): void {
    // Ask for the sequence numbers again, because the first request or its answer may have been lost.
    if (this.isJoining && !this.hasAnswer) this.join(ctx, partners);
    this.store.expire(ctx.now - this.keepMs);
    for (const [publisher, stream] of this.streams) {
      if (this.streams.size <= DEPARTED_MAX + members.size) break;
      if (!this.isActive(ctx, publisher, stream, members)) this.streams.delete(publisher);
    }
    this.gossip(ctx, partners, members);
  }

  /**
   * Sends `partners` this member's sequence number for each publisher, so that they can ask for the messages that they
   * lack.
   */
  gossip(ctx: Ctx, partners: readonly NodeId[], members: Members): void {
    const cursors = this.cursors(ctx, members);
    if (cursors.size === 0) return;
    for (const to of partners) ctx.sendEagerly(to, { type: "cursors", purpose: "gossip", cursors });
  }

  /** Asks for the messages that have been missing for a while, and gives up on those that nobody keeps any longer. */
  onRepairTimer(ctx: Ctx, members: Members): void {
    this.isRepairDue = false;
    for (const [publisher, stream] of this.streams) {
      if (stream.cursor >= stream.known) continue;
      this.scheduleRepair(ctx);
      const waitedMs = ctx.now - stream.waitingSince;
      if (waitedMs >= this.keepMs) {
        const next = this.store.firstAfter(publisher, stream.cursor);
        this.skip(ctx, publisher, stream, Math.min(next - 1, stream.known));
      } else if (waitedMs >= this.repairMs) {
        const to = [stream.source, members.get(publisher)?.address][ctx.choose(2)] ?? stream.source;
        ctx.sendEagerly(to, { type: "resend", publisher, after: stream.cursor });
      }
    }
  }

  private onCursors(
    ctx: Ctx,
    from: NodeId,
    { purpose, cursors }: Extract<MessagingMessage, { type: "cursors" }>,
    members: Members,
  ): void {
    if (purpose === "question") {
      // Normally the answer leaves out departed publishers whose messages are no longer kept. A member that has just
      // joined cannot tell which those are, so it includes all publishers. Otherwise the member that asks would fetch
      // old messages that others still keep.
      const own = this.cursors(ctx, members, ctx.now - this.adoptedAt < this.keepMs);
      return ctx.sendEagerly(from, { type: "cursors", purpose: "answer", cursors: own });
    }
    this.hasAnswer ||= purpose === "answer";
    for (const publisher of cursors.actors) {
      const [stream, theirs] = [this.streamOf(publisher), cursors.get(publisher)];
      if (purpose === "answer" && this.isJoining && theirs > stream.cursor) {
        stream.cursor = theirs;
        this.adoptedAt = ctx.now;
        this.deliver(ctx, publisher, stream);
      }
      this.learn(ctx, from, stream, theirs);
    }
  }

  /** Records that `from` has a publisher's messages up to the sequence number `last`. */
  private learn(ctx: Ctx, from: NodeId, stream: Stream, last: number): void {
    if (last <= stream.cursor) return;
    if (stream.known <= stream.cursor) stream.waitingSince = ctx.now;
    stream.known = Math.max(stream.known, last);
    stream.source = from;
    this.scheduleRepair(ctx);
  }

  /** Delivers the stored batches that follow the cursor without a gap. */
  private deliver(ctx: Ctx, publisher: Actor, stream: Stream): void {
    for (;;) {
      const batch = this.store.get(publisher, stream.cursor + 1);
      if (batch === undefined) return;
      stream.cursor = lastOf(batch);
      stream.waitingSince = ctx.now;
      ctx.outputEagerly({ type: "messages", batch });
    }
  }

  /** Stops waiting for the messages up to `last`. Those that have arrived are delivered, and the others reported. */
  private skip(ctx: Ctx, publisher: Actor, stream: Stream, last: number): void {
    while (stream.cursor < last) {
      const end = Math.min(last, this.store.firstAfter(publisher, stream.cursor) - 1);
      this.reportMissed(ctx, publisher, end - stream.cursor);
      stream.cursor = end;
      stream.waitingSince = ctx.now;
      this.deliver(ctx, publisher, stream);
    }
  }

  protected reportMissed(ctx: Ctx, publisher: Actor, count: number): void {
    ctx.outputEagerly({ type: "missed", publisher, count });
  }

  private scheduleRepair(ctx: Ctx): void {
    if (!this.isRepairDue) ctx.setTimer("repair", this.repairMs);
    this.isRepairDue = true;
  }

  private cursors(ctx: Ctx, members: Members, withInactive = false): VersionVector {
    return VersionVector.of(
      [...this.streams]
        .filter(([, { cursor }]) => cursor > 0)
        .filter(([at, stream]) => withInactive || this.isActive(ctx, at, stream, members))
        .map(([publisher, { cursor }]) => [publisher, cursor] as const),
    );
  }

  /** Whether a publisher is still worth gossiping about: it is a member, or its last messages are still kept. */
  private isActive(ctx: Ctx, publisher: Actor, stream: Stream, members: Members): boolean {
    return members.has(publisher) || ctx.now - stream.arrivedAt < this.keepMs;
  }

  private streamOf(publisher: Actor): Stream {
    let stream = this.streams.get(publisher);
    if (stream === undefined) {
      stream = { cursor: 0, known: 0, source: "", waitingSince: 0, arrivedAt: -Infinity };
      this.streams.set(publisher, stream);
    }
    return stream;
  }
}
