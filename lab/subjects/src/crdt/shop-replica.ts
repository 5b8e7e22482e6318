/**
 * An application of `Replica.sync`, written as a process so that the simulator can test it. It does what
 * docs/guides/crdts.md tells an application to do: it takes a new actor at each start, saves its replica before it
 * acknowledges an edit, and keeps one `sync` connection to each peer.
 *
 * A connection needs a channel that delivers messages in order, but the simulator's network loses, duplicates and
 * reorders them. So this process also does the work of a WebSocket. It numbers the messages of each channel, and
 * delivers them by number. When a heartbeat shows that one is missing, it does not ask for that message. It opens a new
 * channel, as an application does when its socket breaks, and `sync` catches up.
 *
 * Unlike other processes, this one holds closures, namely its connections, so it is not plain data (K2). The simulator
 * never copies a process, but the model checker does, and so cannot check this one.
 */

import type { VersionVector } from "@quorate/clocks";
import { type Connection, Replica } from "@quorate/crdt";
import type { Context, NodeId, Process, RequestId, VocabularyOf } from "@quorate/kernel";

import { applyCommand, type Shop, shop, type ShopCommand, type ShopHandle } from "./shop.ts";

/** A message of `sync`, with its place in a channel. Each side numbers its messages from 0. */
interface Numbered {
  readonly channel: number;
  readonly number: number;
  readonly bytes: Uint8Array;
}

export type ShopMessage =
  /** The first message of `sync` has the sender's version, and all later ones have changes. */
  | ({ readonly type: "version" } & Numbered)
  | ({ readonly type: "changes" } & Numbered)
  /** Says how many messages the sender has sent on the channel. */
  | { readonly type: "heartbeat"; readonly channel: number; readonly sent: number };

/** Everything that a node stores. Each record replaces the one before. */
interface Saved {
  /** The highest channel number that the node has used, with any peer. */
  readonly channel: number;
  /** The result of `Replica.encode`. */
  readonly bytes: Uint8Array;
}

export type ShopVocabulary = VocabularyOf<{
  Message: ShopMessage;
  Timer: "heartbeat";
  Record: Saved;
  Request: ShopCommand;
  /** The replica's version after the edit. */
  Response: VersionVector;
  /** The replica has merged another's changes. */
  Output: "merged";
  Note: { readonly type: "reconnected"; readonly peer: NodeId };
}>;

type Ctx = Context<ShopVocabulary>;

/** One side of a channel. The channel with the highest number replaces all others between two nodes. */
class Channel {
  readonly number: number;
  readonly connection: Connection;
  /** The messages that wait until the replica has been saved. */
  readonly outbox: ShopMessage[] = [];
  sent = 0;
  /** The number of messages that were passed to the connection, which is also the number of the next one. */
  delivered = 0;
  /** The messages that have overtaken an earlier one, by number. */
  private readonly early: Map<number, Uint8Array> = new Map();

  constructor(channel: number, replica: Replica<Shop, ShopHandle>) {
    this.number = channel;
    this.connection = replica.sync((bytes) => {
      this.outbox.push({ type: this.sent === 0 ? "version" : "changes", channel, number: this.sent++, bytes });
    });
  }

  receive(number: number, bytes: Uint8Array): void {
    if (number >= this.delivered) this.early.set(number, bytes);
    for (let next; (next = this.early.get(this.delivered)) !== undefined;) {
      this.early.delete(this.delivered++);
      this.connection.receive(next);
    }
  }
}

export class ShopReplica implements Process<ShopVocabulary> {
  private readonly nodes: readonly NodeId[];
  private readonly heartbeatMs: number;
  /** It is empty until `onStart` replaces it with the saved one. */
  private replica: Replica<Shop, ShopHandle> = new Replica(shop, "unstarted");
  private saved: Saved = { channel: 0, bytes: this.replica.encode() };
  private readonly channels: Map<NodeId, Channel> = new Map();
  private highestChannel = 0;
  /** Whether the replica has changed since it was saved. */
  private hasChanged = false;

  constructor(nodes: readonly NodeId[], heartbeatMs: number) {
    this.nodes = nodes;
    this.heartbeatMs = heartbeatMs;
  }

  get value(): Shop {
    return this.replica.value;
  }

  get version(): VersionVector {
    return this.replica.version;
  }

  recover(saved: Saved): void {
    this.saved = saved;
  }

  onStart(ctx: Ctx): void {
    // A number that this node has never used keeps old messages out of the new channels, and makes the actor unique.
    const fresh = (this.highestChannel = this.saved.channel + 1);
    this.replica = Replica.decode(shop, `${ctx.self}~${fresh}`, this.saved.bytes);
    this.replica.observe(() => (this.hasChanged = true));
    for (const peer of this.nodes) if (peer !== ctx.self) this.open(peer, fresh);
    this.saveAndSend(ctx);
    ctx.setTimer("heartbeat", this.heartbeatMs);
  }

  onRequest(ctx: Ctx, id: RequestId, command: ShopCommand): void {
    this.replica.mutate((handle) => applyCommand(handle, command));
    this.saveAndSend(ctx);
    ctx.reply(id, this.version);
  }

  onMessage(ctx: Ctx, from: NodeId, message: ShopMessage): void {
    if (message.channel > this.channels.get(from)!.number) this.open(from, message.channel);
    const channel = this.channels.get(from)!;
    if (message.channel < channel.number) return;
    if (message.type !== "heartbeat") channel.receive(message.number, message.bytes);
    else if (message.sent > channel.delivered) {
      ctx.note({ type: "reconnected", peer: from });
      this.open(from, channel.number + 1);
    }
    const hasMerged = this.hasChanged;
    this.saveAndSend(ctx);
    if (hasMerged) ctx.output("merged");
  }

  onTimer(ctx: Ctx): void {
    for (const [peer, { number, sent }] of this.channels) ctx.send(peer, { type: "heartbeat", channel: number, sent });
    ctx.checkpoint([this.saved]);
    ctx.setTimer("heartbeat", this.heartbeatMs);
  }

  private open(peer: NodeId, number: number): void {
    this.channels.get(peer)?.connection.close();
    this.channels.set(peer, new Channel(number, this.replica));
    this.highestChannel = Math.max(this.highestChannel, number);
  }

  /** Ends a step. The messages and the reply that follow the record leave only once it is durable (K4, crdt-Y2). */
  private saveAndSend(ctx: Ctx): void {
    if (this.hasChanged || this.highestChannel > this.saved.channel) {
      this.saved = { channel: this.highestChannel, bytes: this.replica.encode() };
      this.hasChanged = false;
      ctx.persist(this.saved);
    }
    for (const [peer, { outbox }] of this.channels) for (const message of outbox.splice(0)) ctx.send(peer, message);
  }
}
