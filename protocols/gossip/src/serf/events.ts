/** Serf's user events: each is delivered at most once at every member, in no particular order. */

import { type Context, type RequestId, utf8 } from "@quorate/kernel";

import { sameBytes } from "../swim/member.ts";
import type { Swim } from "../swim/swim.ts";
import { UserEventCoalescer } from "./coalescer.ts";
import type { SerfConfig } from "./config.ts";
import { LamportClock } from "./lamport.ts";
import { LTIME_MAX, type PastEvents, type SerfState, type UserEvent } from "./messages.ts";
import type { SerfVocabulary } from "./vocabulary.ts";
import { RecentMessages } from "./recent-messages.ts";

type Ctx = Context<SerfVocabulary>;

interface PastEvent {
  readonly name: string;
  readonly payload: Uint8Array;
}

/** Maximum size of a user event in bytes. A longer one does not fit into a packet. */
const EVENT_BYTES_MAX = 9 * 1024;

export class UserEvents {
  readonly clock: LamportClock = new LamportClock();
  readonly coalescer: UserEventCoalescer;
  private readonly recent: RecentMessages<PastEvent>;
  private readonly maxBytes: number;
  /** Counts the events queued for gossip, to give each one a unique key in the broadcast queue. */
  private count = 0;

  constructor(config: SerfConfig) {
    this.maxBytes = Math.min(EVENT_BYTES_MAX, config.eventBytes);
    this.recent = new RecentMessages(config.eventBuffer);
    this.coalescer = new UserEventCoalescer(config);
  }

  onRequest(
    ctx: Ctx,
    swim: Swim,
    id: RequestId,
    { name, payload, coalesce }: Pick<UserEvent, "name" | "payload" | "coalesce">,
  ): void {
    const { maxBytes } = this;
    if (utf8(name).length + payload.length > maxBytes) {
      const reason = `an event must have at most ${maxBytes} bytes of name and payload`;
      return ctx.replyEagerly(id, { type: "refused", reason });
    }
    const ltime = this.clock.increment();
    this.onEvent(ctx, swim, { type: "userEvent", ltime, name, payload, coalesce });
    ctx.replyEagerly(id, { type: "sent", ltime });
  }

  /** Delivers an event and gossips it further if it is new. */
  onEvent(ctx: Ctx, { states }: Swim, event: UserEvent): void {
    if (!this.deliver(ctx, event)) return;
    states.broadcasts.putUser(ctx, "events", `${this.count++}`, event);
  }

  /**
   * Delivers an event unless it is too old, or one with the same time, name and payload was seen before (gossip-G50).
   * Returns whether it was delivered.
   */
  private deliver(ctx: Ctx, event: UserEvent): boolean {
    const { ltime, name, payload } = event;
    if (ltime >= LTIME_MAX || name.length + payload.length > EVENT_BYTES_MAX) return false;
    this.clock.witness(ltime);
    if (!this.recent.add(this.clock, ltime, { name, payload }, sameEvent)) return false;
    this.coalescer.put(ctx, event);
    return true;
  }

  /** Delivers the events in a push/pull that this node has missed. They are not gossiped further. */
  repair(ctx: Ctx, state: SerfState): void {
    for (const { ltime, events } of state.events) {
      for (const { name, payload } of events) {
        this.deliver(ctx, { type: "userEvent", ltime, name, payload, coalesce: false });
      }
    }
  }

  /** Rejects events from before `ltime`. */
  ignoreBefore(ltime: number): void {
    this.recent.floor = Math.max(this.recent.floor, ltime);
  }

  /** Returns the recent user events, for inclusion in a full state exchange (push/pull). */
  past(): readonly PastEvents[] {
    return this.recent.all().map(({ ltime, messages }) => ({ ltime, events: messages }));
  }
}

function sameEvent(a: PastEvent, b: PastEvent): boolean {
  return a.name === b.name && sameBytes(a.payload, b.payload);
}
