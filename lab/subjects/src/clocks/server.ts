/**
 * A server that demonstrates logical clocks. It stores one key in two ways, for comparison. One keeps only the write
 * with the greatest timestamp. The other keeps all concurrent writes (siblings) in a dotted version vector set. A
 * vector clock stamps each write, each send and each receipt.
 *
 * A server sends its data only when it is asked to, so nothing happens in a simulation except what its actions cause.
 */

import { compareActors, DottedSet, VectorClock, type VersionVector } from "@quorate/clocks";
import type { Context, NodeId, Process, RequestId, VocabularyOf } from "@quorate/kernel";

/** Identifies an event without using a clock: by its node, and by its number among that node's events, from 1. */
export interface EventId {
  readonly node: NodeId;
  readonly number: number;
}

/** A value, with the event that wrote it. */
export interface Write extends EventId {
  readonly value: string;
  /** The write's timestamp, read from the writing server's own clock. */
  readonly wallMs: number;
}

export interface Copy {
  /** The write with the greatest timestamp. */
  readonly latest: Write | undefined;
  readonly siblings: DottedSet<Write>;
}

export type ServerRequest =
  | { readonly type: "write"; readonly value: string }
  | { readonly type: "send"; readonly to: NodeId };

type Step = ServerRequest | { readonly type: "receive"; readonly sent: EventId };

/**
 * An event, together with the server's vector timestamp and data right after it. One such value serves as the log
 * record, the report and the message.
 */
export type Event = EventId & Step & { readonly wallMs: number; readonly stamp: VersionVector; readonly copy: Copy };

export type ServerVocabulary = VocabularyOf<{
  Message: Event;
  Record: Event;
  Request: ServerRequest;
  Response: "done";
  Note: Event;
}>;

type Ctx = Context<ServerVocabulary>;

export class Server implements Process<ServerVocabulary> {
  readonly clock: VectorClock;
  copy: Copy = { latest: undefined, siblings: new DottedSet() };
  /** Number of events on this server so far. */
  events = 0;

  constructor(self: NodeId) {
    this.clock = new VectorClock(self);
  }

  recover({ number, stamp, copy }: Event): void {
    this.events = number;
    this.clock.stamp = stamp;
    this.copy = copy;
  }

  onStart(): void {}

  onRequest(ctx: Ctx, id: RequestId, request: ServerRequest): void {
    this.clock.tick();
    if (request.type === "write") this.write(ctx, request.value);
    const event = this.record(ctx, request);
    if (request.type === "send") ctx.send(request.to, event);
    ctx.reply(id, "done");
  }

  onMessage(ctx: Ctx, _from: NodeId, { node, number, stamp, copy }: Event): void {
    this.clock.receive(stamp);
    this.merge(copy);
    this.record(ctx, { type: "receive", sent: { node, number } });
  }

  /**
   * Writes a value. It replaces all concurrent values (siblings) on this server, because the client is assumed to have
   * read them first.
   */
  private write({ self: node, now: wallMs }: Ctx, value: string): void {
    const write = { node, number: this.events + 1, value, wallMs };
    const { siblings } = this.copy;
    this.merge({ latest: write, siblings: siblings.write(siblings.context, node, write) });
  }

  protected merge(other: Copy): void {
    const { latest, siblings } = this.copy;
    const writes = [latest, other.latest].filter((write) => write !== undefined);
    this.copy = { latest: writes.toSorted(byTimestamp).at(-1), siblings: siblings.sync(other.siblings) };
  }

  /** Persists the event, so that its stamp is durable before it is sent (clocks-C2). */
  private record(ctx: Ctx, step: Step): Event {
    const { self: node, now: wallMs } = ctx;
    const { clock, copy } = this;
    const event = { ...step, node, number: ++this.events, wallMs, stamp: clock.stamp, copy };
    ctx.persist(event);
    ctx.note(event);
    return event;
  }
}

export function byTimestamp(a: Write, b: Write): number {
  return a.wallMs - b.wallMs || compareActors(a.node, b.node) || a.number - b.number;
}

export function isSame(a: EventId, b: EventId): boolean {
  return a.node === b.node && a.number === b.number;
}

/** Describes an event in words, such as `writes pizza`, `sends to n2` or `receives from n1`. */
export function stepText(step: Step): string {
  if (step.type === "write") return `writes ${step.value}`;
  return step.type === "send" ? `sends to ${step.to}` : `receives from ${step.sent.node}`;
}
