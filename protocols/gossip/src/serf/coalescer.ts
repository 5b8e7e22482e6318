/**
 * Coalesces events: those that occur close together are delivered as one batch, without the ones that later events made
 * obsolete. A batch is delivered at the end of a time window, or earlier after a quiet period.
 */

import type { Context } from "@quorate/kernel";

import type { Name } from "../swim/member.ts";
import type { SerfConfig } from "./config.ts";
import type { MemberEvent } from "./members.ts";
import type { SerfMember, UserEvent } from "./messages.ts";
import type { MemberChange, SerfVocabulary } from "./vocabulary.ts";

type Ctx = Context<SerfVocabulary>;

/** Batches membership changes. A change that is reverted within the window is not delivered (gossip-G47). */
export class MemberEventCoalescer {
  private readonly windowMs: number;
  private readonly quietMs: number;
  private readonly latest: Map<Name, MemberEvent> = new Map();
  /** The last event that was delivered for each member. */
  private readonly delivered: Map<Name, MemberEvent> = new Map();

  constructor({ coalesceMs, quietMs }: SerfConfig) {
    this.windowMs = coalesceMs;
    this.quietMs = quietMs;
  }

  put(ctx: Ctx, event: MemberEvent): void {
    const { change, member } = event;
    if (this.windowMs === 0) {
      return ctx.outputEagerly({ type: "members", change, members: [member] });
    }
    if (this.latest.size === 0) ctx.setTimer("coalesce", this.windowMs);
    ctx.setTimer("quiet", this.quietMs);
    const isJoining = change === "update" && this.latest.get(member.name)?.change === "join";
    this.latest.set(member.name, isJoining ? { change: "join", member } : event);
  }

  flush(ctx: Ctx): void {
    ctx.cancelTimer("coalesce");
    ctx.cancelTimer("quiet");
    const byChange = new Map<MemberChange, SerfMember[]>();
    for (const [name, event] of this.latest) {
      const { member } = event;
      const change = changeSince(this.delivered.get(name), event);
      if (change === undefined) continue;
      if (change === "reap") this.delivered.delete(name);
      else this.delivered.set(name, event);
      const members = byChange.get(change);
      if (members === undefined) byChange.set(change, [member]);
      else members.push(member);
    }
    this.latest.clear();
    for (const [change, members] of byChange) {
      ctx.outputEagerly({ type: "members", change, members });
    }
  }
}

/**
 * Returns the change to deliver, given a member's last delivered event and its latest one. Returns undefined if the
 * member is back where it was.
 */
function changeSince(last: MemberEvent | undefined, { change, member }: MemberEvent): MemberChange | undefined {
  if (last?.change !== change || change === "update") return change;
  if (change !== "join") return undefined;
  if (member.address !== last.member.address) return "join";
  return sameTags(member.tags, last.member.tags) ? undefined : "update";
}

function sameTags(a: SerfMember["tags"], b: SerfMember["tags"]): boolean {
  const names = Object.keys(a);
  return names.length === Object.keys(b).length && names.every((name) => a[name] === b[name]);
}

/** Batches the user events that allow coalescing. Among events with the same name, only the latest is delivered. */
export class UserEventCoalescer {
  private readonly windowMs: number;
  private readonly quietMs: number;
  private readonly latest: Map<string, readonly UserEvent[]> = new Map();

  constructor({ userCoalesceMs, userQuietMs }: SerfConfig) {
    this.windowMs = userCoalesceMs;
    this.quietMs = userQuietMs;
  }

  put(ctx: Ctx, event: UserEvent): void {
    if (!event.coalesce || this.windowMs === 0) {
      return ctx.outputEagerly({ type: "userEvent", event });
    }
    if (this.latest.size === 0) ctx.setTimer("userCoalesce", this.windowMs);
    ctx.setTimer("userQuiet", this.quietMs);
    const known = this.latest.get(event.name) ?? [];
    const ltime = known[0]?.ltime ?? 0;
    if (event.ltime > ltime) this.latest.set(event.name, [event]);
    else if (event.ltime === ltime) this.latest.set(event.name, [...known, event]);
  }

  flush(ctx: Ctx): void {
    ctx.cancelTimer("userCoalesce");
    ctx.cancelTimer("userQuiet");
    for (const events of this.latest.values()) {
      for (const event of events) ctx.outputEagerly({ type: "userEvent", event });
    }
    this.latest.clear();
  }
}
