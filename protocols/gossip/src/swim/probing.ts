/**
 * Tracks the current probe and schedules the next one (SWIM §3.1, §4.3).
 *
 * One member is probed at a time. If it does not acknowledge a ping in time, other members are asked to ping it
 * (ping-req), and a ping is also sent over a stream. The probe fails if no ack arrives before it ends.
 */

import type { Context } from "@quorate/kernel";

import { type Incarnation, isPresent, type MemberRecord, type Name } from "./member.ts";
import type { MemberStates } from "./member-state.ts";
import type { SwimVocabulary } from "./messages.ts";
import { ProbeOrder } from "./probe-order.ts";

type Ctx = Context<SwimVocabulary>;

export interface Probe {
  readonly seq: number;
  readonly node: Name;
  readonly incarnation: Incarnation;
  readonly startedAt: number;
  readonly endsAt: number;
  /**
   * The number of nacks to expect if the target does not answer. One should come from each member that was asked to
   * ping it indirectly and that supports nacks.
   */
  readonly nacksExpected: number;
  readonly nacks: number;
  /** Whether the direct ping has timed out, so that indirect pings were sent. */
  readonly indirect: boolean;
  readonly streamAcked: boolean;
}

export class Probing {
  /** The running probe; `undefined` between two probes. */
  probe: Probe | undefined;
  private readonly order: ProbeOrder = new ProbeOrder();
  private nextAt = 0;

  start(ctx: Ctx, intervalMs: number): void {
    this.nextAt = ctx.now + 1 + ctx.choose(intervalMs);
    this.schedule(ctx);
  }

  /** Sets the timer of the next probe. */
  schedule(ctx: Ctx): void {
    ctx.setTimer("probe", Math.max(0, this.nextAt - ctx.now));
  }

  /**
   * Called when the probe timer fires. Moves the next probe to the first interval boundary after `now`. If the last
   * probe took several intervals, the probes missed meanwhile are skipped.
   */
  advance(now: number, intervalMs: number): void {
    // A real timer can fire a fraction of a millisecond early (K6). The same interval must not get a second probe then.
    do this.nextAt += intervalMs;
    while (this.nextAt <= now);
  }

  /** The next member to probe; `undefined` if there is no other present member. */
  next(ctx: Ctx, states: MemberStates): MemberRecord | undefined {
    const { table } = states;
    for (let tried = 0; tried <= 2 * table.slots + 1; tried++) {
      const slot = this.order.draw(ctx, table.slots);
      if (slot === undefined) {
        states.removeOld(ctx.now);
        this.order.restart();
        continue;
      }
      const member = table.at(slot);
      if (member !== undefined && isPresent(member) && member !== states.self) return member;
    }
    return undefined;
  }

  /** Starts a probe, and sets the timers for its direct ping and for its end. */
  begin(ctx: Ctx, seq: number, { name: node, incarnation }: MemberRecord, timeoutMs: number, durationMs: number): void {
    this.probe = {
      seq,
      node,
      incarnation,
      startedAt: ctx.now,
      endsAt: ctx.now + durationMs,
      nacksExpected: 0,
      nacks: 0,
      indirect: false,
      streamAcked: false,
    };
    ctx.setTimer("probeTimeout", timeoutMs);
    ctx.setTimer("probeEnd", durationMs);
  }

  end(ctx: Ctx): void {
    this.probe = undefined;
    ctx.cancelTimer("probeTimeout");
    ctx.cancelTimer("probeEnd");
  }
}
