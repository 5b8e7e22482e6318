/**
 * Limits how much of the thread's time and of the bandwidth some connections may use. It is a token bucket whose unit
 * is a millisecond of work, and bytes are converted into that unit. While the bucket is empty, work waits, and the
 * clients take turns so that a busy one cannot starve the others.
 */

import { TokenBucket } from "@quorate/kernel/token-bucket";

export interface BudgetLimits {
  /** The fraction of the time that the work may take in the long run. */
  readonly share: number;
  /** The traffic that uses up the whole share. */
  readonly bytesPerSecond: number;
}

/** Does one short piece of work, and returns whether more is waiting. */
export type Step = () => boolean;

/** How much work may be done at once after a quiet time. */
const BURST_MS = 250;
/** A turn lasts for this much work, and not for one step, so that a client gains nothing from expensive steps. */
const TURN_MS = 25;

export class Budget {
  private readonly limits: BudgetLimits;
  private readonly now: () => number;
  /** The work that may still be done. It is negative after a step that cost more than was left. */
  private readonly credit: TokenBucket;
  /** The waiting steps of each client. The first client has the next turn. */
  private readonly waiting = new Map<string, Set<Step>>();
  /** The work that has been charged in the current turn. */
  private turnMs = 0;
  private timer: NodeJS.Timeout | undefined;
  private isRunning = false;

  /** @param now - Returns a monotonic time in milliseconds. */
  constructor(limits: BudgetLimits, now: () => number = () => performance.now()) {
    this.limits = limits;
    this.now = now;
    this.credit = new TokenBucket(BURST_MS, limits.share);
  }

  /** Calls `step` until it returns false, as fast as the budget allows. The time that it takes is charged. */
  run(client: string, step: Step): void {
    this.waiting.set(client, (this.waiting.get(client) ?? new Set<Step>()).add(step));
    if (this.timer === undefined && !this.isRunning) this.work();
  }

  /** Forgets a waiting step, because its connection has closed. */
  cancel(client: string, step: Step): void {
    const steps = this.waiting.get(client);
    steps?.delete(step);
    // While steps run, `takeStep` may hold this set, and removes it itself.
    if (steps?.size === 0 && !this.isRunning) this.waiting.delete(client);
  }

  /** Charges work that a step's own time does not include. */
  charge(ms: number): void {
    this.credit.spend(this.now(), ms);
    this.turnMs += ms;
  }

  chargeBytes(bytes: number): void {
    const { share, bytesPerSecond } = this.limits;
    this.charge((bytes / bytesPerSecond) * share * 1000);
  }

  private work(): void {
    this.timer = undefined;
    this.isRunning = true;
    while (this.waiting.size > 0 && this.credit.left(this.now()) > 0) this.takeStep();
    this.isRunning = false;
    if (this.waiting.size === 0) return;
    this.timer = setTimeout(() => this.work(), 1 - this.credit.left(this.now()) / this.limits.share).unref();
  }

  private takeStep(): void {
    const [first] = this.waiting;
    const [client, steps] = first!;
    const [step] = steps;
    const startMs = this.now();
    if (step !== undefined && steps.delete(step) && step()) steps.add(step);
    this.charge(this.now() - startMs);
    if (steps.size > 0 && this.turnMs < TURN_MS) return;
    this.turnMs = 0;
    this.waiting.delete(client);
    if (steps.size > 0) this.waiting.set(client, steps);
  }
}
