/**
 * Publish and subscribe. Every member delivers each publisher's messages in order and at most once, and reports the
 * ones that it cannot get. This is the FIFO broadcast of Birman et al., _Bimodal multicast_, 1999, §4: a fast but
 * unreliable broadcast, followed by gossip that repairs its losses.
 *
 * 1. A publisher numbers its messages, and broadcasts them (mesh-R20). The broadcast alone is not enough, because it
 *    reorders messages, and loses them while members come and go.
 * 2. In each interval, a member tells a random other one how far it has got with each publisher (`cursors`). A member
 *    thus learns of a lost message even if no later one follows it.
 * 3. A member that lacks messages asks the publisher and another member in turn to `resend` them (mesh-R21). All
 *    members keep recent messages, so a message can outlive its publisher.
 * 4. If the messages are no longer kept, the member skips them and reports how many it has `missed`. It tells the
 *    publisher too (mesh-R22).
 *
 * A message also waits for its publisher's earlier writes (mesh-R26), so that a subscriber which reads the data finds
 * them. And a member passes over the messages from before its start, however late it finds the mesh (mesh-R27).
 *
 * Every member receives every topic. The host passes the messages to the subscribers.
 */

import { type Actor, type Dot, VersionVector } from "@quorate/clocks";
import type { NodeId } from "@quorate/kernel";

import {
  batchBytes,
  lastOf,
  type MessageBatch,
  MessageStore,
  type Publication,
  publicationBytes,
} from "./message-store.ts";
import type { CausalReplica } from "./causal-replica.ts";
import type { Ctx, Member, MeshConfig, MessagingMessage, Resend } from "./vocabulary.ts";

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
  /** When a new message last arrived, or was skipped. The cursor is gossiped for a while after that. */
  arrivedAt: number;
  /** Whether this member has delivered any. If so, none of the following ones is from before its start. */
  hasDelivered: boolean;
}

/** What messaging needs to know about the data. */
type Writes = Pick<CausalReplica, "counterOf" | "hasSeen">;
type Members = ReadonlyMap<Actor, Member>;

/** A member keeps messages for this many intervals, and waits equally long for a missing one. */
const KEEP_INTERVALS = 60;
/** Target size of a batch, and of the answer to a `resend` that does not ask for more. */
const BATCH_BYTES = 128 << 10;
/**
 * After an answer, a member asks for this many times as many messages as that answer let it deliver. A slow member's
 * round trip can take seconds, so with answers of a fixed size it would fall ever further behind a busy publisher.
 */
const RESEND_GROWTH = 4;
/**
 * Answers stop growing at this size, so that an answer neither fills the connection nor blocks an event loop for long.
 */
const RESEND_BYTES = 4 << 20;
/**
 * We remember the last delivered sequence number for this many departed publishers, to recognize late duplicates of
 * their messages.
 */
const DEPARTED_MAX = 4096;

export class Messaging {
  private readonly replica: Writes;
  private readonly name: string;
  private readonly keepMs: number;
  /** How long a gap may last before this member asks for the messages. Until then they are probably on their way. */
  private readonly repairMs: number;
  private readonly store: MessageStore;
  private readonly streams: Map<Actor, Stream> = new Map();
  private unsent: Publication[] = [];
  private isRepairDue = false;
  /** For each publisher whose next batch has arrived but waits for a write, that write. */
  private readonly blocked: Map<Actor, Dot> = new Map();
  private startedAt = 0;

  constructor({ name, intervalMs, bufferBytes, burstBytes = 6 * bufferBytes }: MeshConfig, replica: Writes) {
    this.replica = replica;
    this.name = name;
    this.keepMs = KEEP_INTERVALS * intervalMs;
    this.repairMs = Math.ceil(intervalMs / 4);
    this.store = new MessageStore(burstBytes);
  }

  get hasUnsent(): boolean {
    return this.unsent.length > 0;
  }

  start(ctx: Ctx): void {
    this.startedAt = ctx.now;
  }

  /** Queues a message until the end of the event-loop turn, so that the messages of one turn travel in one batch. */
  publish({ topic, data }: Publication): void {
    this.unsent.push({ topic, data });
  }

  /** Numbers the queued messages and delivers them locally. Returns the batches that the caller must broadcast. */
  flush(ctx: Ctx, publisher: Actor): readonly MessageBatch[] {
    const { unsent, name } = this;
    if (unsent.length === 0) return [];
    this.unsent = [];
    const batches: MessageBatch[] = [];
    const writes = this.replica.counterOf(publisher);
    let [start, bytes] = [0, 0];
    for (const [at, message] of unsent.entries()) {
      bytes += publicationBytes(message);
      if (bytes < BATCH_BYTES && at < unsent.length - 1) continue;
      const first = this.streamOf(publisher).cursor + 1;
      const messages = unsent.slice(start, at + 1);
      const batch = Object.freeze({ publisher, name, first, writes, messages });
      batches.push(batch);
      this.receive(ctx, ctx.self, batch);
      [start, bytes] = [at + 1, 0];
    }
    return batches;
  }

  /**
   * Starts at a seed's sequence numbers. Call it only while this member is joining: the seed has delivered those
   * messages before the application here could subscribe.
   */
  adopt(ctx: Ctx, cursors: VersionVector): void {
    for (const publisher of cursors.actors) this.passOver(ctx, publisher, cursors.get(publisher), ctx.now);
  }

  /**
   * Handles a batch from the broadcast or from a repair. It is delivered once all earlier ones have been.
   * @param ageMs - The batch was published at least this long ago.
   */
  receive(ctx: Ctx, from: NodeId, batch: MessageBatch, ageMs: number = 0): void {
    const [stream, publishedAt] = [this.streamOf(batch.publisher), ctx.now - ageMs];
    if (this.isHistory(stream, publishedAt)) return this.passOver(ctx, batch.publisher, lastOf(batch), publishedAt);
    if (batch.first <= stream.cursor) return;
    stream.arrivedAt = ctx.now;
    this.store.add(batch, ctx.now, publishedAt);
    this.deliver(ctx, batch.publisher, stream);
    this.learn(ctx, from, stream, lastOf(batch));
  }

  /** Returns how many of a publisher's messages this member has delivered or skipped. */
  countOf(publisher: Actor): number {
    return this.streams.get(publisher)?.cursor ?? 0;
  }

  /** Notes that `from` has a publisher's messages up to `last`, and asks for those that do not arrive by themselves. */
  expect(ctx: Ctx, from: NodeId, publisher: Actor, last: number): void {
    if (last > 0) this.learn(ctx, from, this.streamOf(publisher), last);
  }

  /** Delivers the batches whose writes have arrived. Call it after the data has changed. */
  unblock(ctx: Ctx): void {
    for (const [publisher, dot] of this.blocked) {
      if (this.replica.hasSeen(dot)) this.deliver(ctx, publisher, this.streamOf(publisher));
    }
  }

  onMessage(ctx: Ctx, from: NodeId, message: MessagingMessage, members: Members): void {
    if (message.type === "cursors") {
      const { cursors } = message;
      for (const actor of cursors.actors) this.learn(ctx, from, this.streamOf(actor), cursors.get(actor));
      return;
    }
    if (message.type === "skipped")
      return ctx.outputEagerly({ type: "undelivered", address: from, count: message.count });
    const { publisher } = message;
    if (message.type === "resend") return this.resend(ctx, from, message);
    const stream = this.streamOf(publisher);
    const before = stream.cursor;
    const droppedAt = ctx.now - message.droppedAgeMs;
    if (this.isHistory(stream, droppedAt)) this.passOver(ctx, publisher, message.dropped, droppedAt);
    // Only the publisher can say that messages are lost. Another member may merely have joined after them.
    const isLost = members.get(publisher)?.address === from;
    // If the first batch is history, so are the dropped messages before it, and they must not be reported as missed.
    const [first] = message.batches;
    if (isLost && !this.isHistory(stream, ctx.now - (first?.ageMs ?? 0)))
      this.skip(ctx, from, publisher, message.dropped);
    for (const { batch, ageMs } of message.batches) this.receive(ctx, from, batch, ageMs);
    // The answer has helped but was not enough, so ask for the next part at once.
    if (stream.cursor > before && stream.cursor < stream.known && !this.blocked.has(publisher)) {
      const after = stream.cursor;
      const missing = this.store.firstAfter(publisher, after) - 1 - after;
      const count = Math.min(missing, RESEND_GROWTH * (after - before));
      ctx.sendEagerly(from, { type: "resend", publisher, after, count });
    }
  }

  /** Drops old messages, and gossips the cursors to `partners`. Call it once per interval. */
  onTick(ctx: Ctx, partners: readonly NodeId[], members: Members): void {
    this.store.expire(ctx.now - this.keepMs);
    for (const [publisher, stream] of this.streams) {
      if (this.streams.size <= DEPARTED_MAX + members.size) break;
      if (this.isActive(ctx, publisher, stream, members)) continue;
      this.streams.delete(publisher);
      this.blocked.delete(publisher);
      this.store.dropped.delete(publisher);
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
    for (const to of partners) ctx.sendEagerly(to, { type: "cursors", cursors });
  }

  /** The sequence number that this member has reached for each publisher that is still worth gossiping about. */
  cursors(ctx: Ctx, members: Members): VersionVector {
    return VersionVector.of(
      [...this.streams]
        .filter(([at, stream]) => stream.cursor > 0 && this.isActive(ctx, at, stream, members))
        .map(([publisher, { cursor }]) => [publisher, cursor] as const),
    );
  }

  /**
   * Asks for the messages that have been missing for a while, and gives up on those that nobody keeps any longer. If a
   * batch waits for a write, this returns that write and a member from which the caller should fetch it.
   */
  onRepairTimer(ctx: Ctx, members: Members): { readonly from: NodeId; readonly dot: Dot } | undefined {
    this.isRepairDue = false;
    const gaps = [];
    for (const [publisher, stream] of this.streams) {
      if (stream.cursor >= stream.known) continue;
      this.scheduleRepair(ctx);
      const waitedMs = ctx.now - stream.waitingSince;
      if (waitedMs >= this.keepMs) this.giveUp(ctx, publisher, stream);
      else if (waitedMs >= this.repairMs) {
        const from = [stream.source, members.get(publisher)?.address][ctx.choose(2)] ?? stream.source;
        const dot = this.blocked.get(publisher);
        if (dot !== undefined) gaps.push({ from, dot });
        // The timer asks only for a small answer, because it also fires while a large answer is still on its way.
        else ctx.sendEagerly(from, { type: "resend", publisher, after: stream.cursor, count: 0 });
      }
    }
    return gaps.length === 0 ? undefined : gaps[ctx.choose(gaps.length)];
  }

  private resend(ctx: Ctx, to: NodeId, { publisher, after, count }: Resend): void {
    const { store } = this;
    const first = Math.min(store.firstAfter(publisher, after), this.streamOf(publisher).cursor + 1);
    const ageOf = (publishedAt: number): number => Math.floor(ctx.now - publishedAt);
    const { last: dropped, publishedAt: droppedAt } = store.dropped.get(publisher) ?? { last: 0, publishedAt: ctx.now };
    const batches = [];
    let bytes = 0;
    for (const { batch, publishedAt } of store.run(publisher, first)) {
      if (bytes >= (batch.first <= after + count ? RESEND_BYTES : BATCH_BYTES)) break;
      batches.push({ batch, ageMs: ageOf(publishedAt) });
      bytes += batchBytes(batch);
    }
    ctx.sendEagerly(to, { type: "resent", publisher, dropped, droppedAgeMs: ageOf(droppedAt), batches });
  }

  /**
   * Whether a message that was published at this time or earlier is from before this member's start. The time comes
   * from an age, so it needs no agreement between the clocks, and a delay on the way only makes a message seem newer.
   */
  private isHistory(stream: Stream, publishedAt: number): boolean {
    return !stream.hasDelivered && publishedAt < this.startedAt;
  }

  /** Moves the cursor past messages that are not meant for this member, without reporting them. */
  private passOver(ctx: Ctx, publisher: Actor, last: number, publishedAt: number): void {
    const stream = this.streamOf(publisher);
    if (last <= stream.cursor) return;
    ctx.note({ type: "history", publisher, last });
    this.store.markDropped(publisher, last, publishedAt);
    stream.cursor = last;
    stream.waitingSince = ctx.now;
    this.deliver(ctx, publisher, stream);
  }

  /** Records that `from` has a publisher's messages up to the sequence number `last`. */
  private learn(ctx: Ctx, from: NodeId, stream: Stream, last: number): void {
    if (last <= stream.cursor) return;
    if (stream.known <= stream.cursor) stream.waitingSince = ctx.now;
    stream.known = Math.max(stream.known, last);
    stream.source = from;
    this.scheduleRepair(ctx);
  }

  /** Delivers the stored batches that follow the cursor without a gap, as far as their writes have arrived. */
  private deliver(ctx: Ctx, publisher: Actor, stream: Stream): void {
    this.blocked.delete(publisher);
    for (;;) {
      const batch = this.store.get(publisher, stream.cursor + 1);
      if (batch === undefined) return;
      const dot = { actor: publisher, counter: batch.writes };
      if (!this.hasWrites(dot)) return void this.blocked.set(publisher, dot);
      stream.cursor = lastOf(batch);
      stream.hasDelivered = true;
      stream.waitingSince = ctx.now;
      ctx.outputEagerly({ type: "messages", batch });
    }
  }

  protected hasWrites(dot: Dot): boolean {
    return dot.counter === 0 || this.replica.hasSeen(dot);
  }

  /**
   * Skips the messages up to the next stored batch. If it is the writes of that batch that never came, skips it too.
   */
  private giveUp(ctx: Ctx, publisher: Actor, stream: Stream): void {
    const blocked = this.store.get(publisher, stream.cursor + 1);
    const next = blocked === undefined ? this.store.firstAfter(publisher, stream.cursor) : lastOf(blocked) + 1;
    this.miss(ctx, publisher, stream, Math.min(next - 1, stream.known));
  }

  /**
   * Stops waiting for the messages up to `last`, which their publisher at the address `from` has dropped. Those that
   * have arrived are delivered, and the others are reported, here and to the publisher.
   */
  private skip(ctx: Ctx, from: NodeId, publisher: Actor, last: number): void {
    const stream = this.streamOf(publisher);
    let count = 0;
    while (stream.cursor < last) {
      const end = Math.min(last, this.store.firstAfter(publisher, stream.cursor) - 1);
      // The next batch is here, and only waits for its writes.
      if (end === stream.cursor) break;
      count += end - stream.cursor;
      this.miss(ctx, publisher, stream, end);
    }
    if (count > 0) ctx.sendEagerly(from, { type: "skipped", count });
  }

  private miss(ctx: Ctx, publisher: Actor, stream: Stream, last: number): void {
    this.reportMissed(ctx, publisher, last - stream.cursor);
    // If the publisher has gone, the others may learn of the gap only from this member's cursor.
    stream.arrivedAt = ctx.now;
    stream.cursor = last;
    stream.waitingSince = ctx.now;
    this.deliver(ctx, publisher, stream);
  }

  protected reportMissed(ctx: Ctx, publisher: Actor, count: number): void {
    ctx.outputEagerly({ type: "missed", publisher, count });
  }

  private scheduleRepair(ctx: Ctx): void {
    if (!this.isRepairDue) ctx.setTimer("repair", this.repairMs);
    this.isRepairDue = true;
  }

  /** Whether a publisher is still worth gossiping about: it is a member, or its last messages are still kept. */
  private isActive(ctx: Ctx, publisher: Actor, stream: Stream, members: Members): boolean {
    return members.has(publisher) || ctx.now - stream.arrivedAt < this.keepMs;
  }

  private streamOf(publisher: Actor): Stream {
    let stream = this.streams.get(publisher);
    if (stream === undefined) {
      stream = { cursor: 0, known: 0, source: "", waitingSince: 0, arrivedAt: -Infinity, hasDelivered: false };
      this.streams.set(publisher, stream);
    }
    return stream;
  }
}
