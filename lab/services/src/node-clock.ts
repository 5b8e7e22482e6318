/** A gateway's clock in the simulator, built on the timers of its simulated node. */

import type { Context } from "@quorate/kernel";
import type { Clock } from "@quorate/service";

import type { NodeVocabulary } from "./vocabulary.ts";

/** The time of day when a node's clock shows zero. */
const ORIGIN_MS = Date.UTC(2030, 0);

export class NodeClock implements Clock {
  private readonly ctx: Context<NodeVocabulary>;
  private readonly timers = new Map<string, () => void>();
  /** Tasks for the end of this turn. */
  private readonly queued = new Set<{ readonly task: () => void }>();
  private count = 0;

  constructor(ctx: Context<NodeVocabulary>) {
    this.ctx = ctx;
  }

  now(): number {
    return this.ctx.now;
  }

  wallMs(): number {
    return ORIGIN_MS + this.now();
  }

  every(ms: number, tick: () => void): () => void {
    return this.start(ms, (timer) => {
      this.ctx.setTimer(timer, wholeMs(ms));
      tick();
    });
  }

  after(ms: number, task: () => void): () => void {
    return this.start(ms, (timer) => {
      this.timers.delete(timer);
      task();
    });
  }

  soon(task: () => void): () => void {
    const entry = { task };
    this.queued.add(entry);
    return () => this.queued.delete(entry);
  }

  /** Runs a timer that is due. Returns false if it does not belong to this clock. */
  fire(timer: string): boolean {
    const task = this.timers.get(timer);
    task?.();
    return task !== undefined || timer === "turn";
  }

  /**
   * Runs the tasks that were queued with {@link soon}. Tasks that they queue in turn are left for a later call, so that
   * input can be handled first.
   */
  endTurn(): void {
    const { queued } = this;
    if (queued.size === 0) return;
    for (const entry of Array.from(queued)) if (queued.delete(entry)) entry.task();
    if (queued.size > 0) this.ctx.setTimer("turn", 0);
  }

  private start(ms: number, onDue: (timer: string) => void): () => void {
    const timer = `gateway:${++this.count}`;
    this.timers.set(timer, () => onDue(timer));
    this.ctx.setTimer(timer, wholeMs(ms));
    return () => {
      if (this.timers.delete(timer)) this.ctx.cancelTimer(timer);
    };
  }
}

/** Rounds a delay up, because virtual time counts whole milliseconds and Node's timers last at least one. */
function wholeMs(ms: number): number {
  return Math.max(1, Math.ceil(ms));
}
