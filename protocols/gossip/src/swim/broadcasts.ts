/**
 * The queues of messages that wait to be gossiped, and the timer that sends them.
 *
 * Membership messages go first, then Serf's leave and join intents, queries and user events. In every fourth packet the
 * order is reversed. The messages are piggybacked on pings and acks, and also sent in packets of their own at each
 * gossip interval. No timer runs while the queues are empty.
 */

import type { Context } from "@quorate/kernel";

import { BroadcastQueue, PART_OVERHEAD } from "./broadcast-queue.ts";
import type { SwimConfig } from "./config.ts";
import type { Name } from "./member.ts";
import { PACKET_PARTS, type Part, type SwimVocabulary, type User } from "./messages.ts";

/** The context methods that both Serf and SWIM provide. */
type Ctx = Pick<Context<SwimVocabulary>, "now" | "choose" | "setTimer" | "note">;

/** Size in bytes of the header of a packet that combines several messages. */
const PACKET_OVERHEAD = 2;

/**
 * Membership messages normally go into a packet first, and user events last. Once in this many packets the order is
 * reversed, so that user events are not starved.
 */
const TURNS = 4;

export class Broadcasts {
  readonly members: BroadcastQueue = new BroadcastQueue();
  readonly intents: BroadcastQueue = new BroadcastQueue();
  readonly queries: BroadcastQueue = new BroadcastQueue();
  readonly events: BroadcastQueue = new BroadcastQueue();

  private readonly config: SwimConfig;
  /** This node's offset within the gossip interval, so that nodes do not gossip all at once. */
  private offsetMs = 0;
  /** When the gossip timer is due, or was last due. */
  private dueAt = -Infinity;
  private armed = false;
  /** Counts packets modulo {@link TURNS}. At 0, the packet is filled from the queues in reverse order. */
  private turn = 0;

  constructor(config: SwimConfig) {
    this.config = config;
  }

  start(ctx: Ctx): void {
    this.offsetMs = ctx.choose(this.config.gossipIntervalMs);
  }

  /** Queues a message about a member. It replaces an earlier one about the same member. */
  put(ctx: Ctx, part: Part & { readonly node: Name }): void {
    this.putInto(ctx, this.members, part.node, part);
  }

  /** Queues a message of Serf. It replaces an earlier one with the same key. */
  putUser(ctx: Ctx, queue: "intents" | "queries" | "events", key: string, body: User["body"]): void {
    this.putInto(ctx, this[queue], key, { type: "user", body });
  }

  private putInto(ctx: Ctx, queue: BroadcastQueue, key: string, part: Part): void {
    const { broadcastsMax, packetBytes, wire } = this.config;
    const bytes = wire.partBytes(part);
    // Drop a message that fits into no packet, because it would never leave the queue.
    if (bytes > packetBytes - PACKET_OVERHEAD - PART_OVERHEAD) {
      return ctx.note({ type: "dropped", what: "broadcast", count: 1 });
    }
    queue.put(key, part, bytes);
    if (queue.size > broadcastsMax) {
      // Drop a sixteenth of the queue at once, so that a full queue is not pruned again for every new message.
      const count = queue.prune(broadcastsMax - (broadcastsMax >> 4));
      ctx.note({ type: "dropped", what: "broadcast", count });
    }
    this.arm(ctx);
  }

  get empty(): boolean {
    const { members, intents, queries, events } = this;
    return members.size + intents.size + queries.size + events.size === 0;
  }

  /**
   * Piggybacks queued messages onto a packet, which counts as one transmission of each.
   * @param parts - The packet's parts so far. Without their overhead they take `used` bytes.
   * @param limit - How many times each message is transmitted in total.
   */
  take(parts: Part[], used: number, limit: number): void {
    if (this.empty) return;
    const { packetBytes, retransmitExtra } = this.config;
    const overhead = PACKET_OVERHEAD + PART_OVERHEAD * parts.length;
    const { members, intents, queries, events } = this;
    this.turn = (this.turn + 1) % TURNS;
    // Now and then, fill the packet from the lowest-priority queue first. After many joins or failures, membership
    // messages would otherwise crowd out queries and user events for minutes.
    const queues = this.turn === 0 ? [events, queries, intents, members] : [members, intents, queries, events];
    let left = packetBytes - overhead - used;
    for (const queue of queues) {
      const extra = queue === queries || queue === events ? retransmitExtra : 0;
      left = queue.take(parts, left, limit + extra, PACKET_PARTS);
    }
  }

  /** Sets the gossip timer if a message waits. */
  arm(ctx: Ctx): void {
    if (this.armed || this.empty) return;
    const { gossipIntervalMs } = this.config;
    // A real timer can fire a fraction of a millisecond early (K6). The same interval must not get a second round then.
    const intervals = Math.floor((Math.max(ctx.now, this.dueAt) - this.offsetMs) / gossipIntervalMs);
    this.dueAt = this.offsetMs + (intervals + 1) * gossipIntervalMs;
    this.armed = true;
    ctx.setTimer("gossip", this.dueAt - ctx.now);
  }

  /** Records that the gossip timer has fired, so that `arm` sets it again. */
  disarm(): void {
    this.armed = false;
  }
}
