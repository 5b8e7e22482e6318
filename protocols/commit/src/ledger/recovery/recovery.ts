/**
 * Recovery: ends the prepared branches of clients that have failed. It runs on the leader of the ledger's group. During
 * a change of leader two nodes may run it at once, which is safe, since all its requests are idempotent.
 *
 * This file schedules the polls of all participants. `poller.ts` has the steps of one.
 */

import { KEYSPACE } from "../ledger.ts";
import { STEP_MS } from "../retained-keys.ts";
import { messageOf, start, type Task } from "../task.ts";
import { Timeout, type Timers, withDeadline } from "../timers.ts";
import type { RecoveryOptions } from "./options.ts";
import { Poller } from "./poller.ts";

/** The clocks of the nodes may differ by this much. */
const SKEW_MS = 1000;

/** The state of a participant between two polls. */
interface PollState {
  /** Time of the next poll. */
  dueMs: number;
  failures: number;
  /** Whether the last poll has succeeded; undefined until the first one ends. */
  isUp: boolean | undefined;
  busy: boolean;
  sweptMs: number;
  poller: Poller;
}

export class Recovery {
  private readonly options: RecoveryOptions;
  private readonly polls = new Map<string, PollState>();
  private readonly timers: Timers;
  /** Whether the time of the ledger was ahead of this node's clock at the last check. */
  private isAhead = false;
  /** Earliest time of the next command that only records the time. */
  private recordMs = 0;

  constructor(options: RecoveryOptions) {
    this.options = options;
    this.timers = options.coordinator.timers;
  }

  /** Whether the last poll of a participant has succeeded. Undefined on followers, and until the first poll ends. */
  isUp(name: string): boolean | undefined {
    return this.polls.get(name)?.isUp;
  }

  /** Starts the polls that are due. The driver calls it several times in each polling interval. */
  tick(): void {
    const { coordinator, participants } = this.options;
    if (!coordinator.isLeader) return this.polls.clear();
    if (coordinator.ledger.name === "") return this.nameLedger();
    this.recordTime();
    const keyspaces = Array.from(coordinator.keyspaces.keys(), (name) => KEYSPACE + name);
    const names = [...participants.names, ...keyspaces];
    for (const name of this.polls.keys()) if (!names.includes(name)) this.polls.delete(name);
    for (const name of names) {
      const poll = this.polls.get(name) ?? this.newPollState(name);
      this.polls.set(name, poll);
      if (!poll.busy && poll.dueMs <= this.timers.now()) start(this.tryPoll(name, poll));
    }
  }

  /** Gives the ledger of a new cluster its name. If several nodes do so, the first name is kept. */
  private nameLedger(): void {
    const { coordinator, ledgerName } = this.options;
    start(coordinator.execute({ type: "nameLedger", ledger: ledgerName }));
  }

  /**
   * While the time of the ledger is ahead of the clocks, other nodes and restarted ones continue it from the last
   * command. Empty reports keep that command recent. They also let the keys of an idle ledger expire, since a long time
   * without commands would count as a step of a clock.
   */
  private recordTime(): void {
    const { coordinator, intervalMs, onEvent } = this.options;
    const aheadMs = coordinator.nowMs - this.timers.wallMs();
    // The lower limit for the end avoids repeated warnings.
    const isAhead = aheadMs > (this.isAhead ? SKEW_MS / 2 : SKEW_MS);
    if (isAhead && !this.isAhead) onEvent({ type: "ahead", aheadMs });
    this.isAhead = isAhead;
    const { ledger, nowMs } = coordinator;
    const isIdle = ledger.hasKeys && nowMs - ledger.timeMs > STEP_MS / 2;
    if (!(isAhead || isIdle) || this.timers.now() < this.recordMs) return;
    this.recordMs = this.timers.now() + intervalMs;
    start(coordinator.execute({ type: "report", branches: [] }));
  }

  private *tryPoll(name: string, poll: PollState): Task<void> {
    const { intervalMs, longestIntervalMs, pollMs, onEvent } = this.options;
    poll.busy = true;
    try {
      yield* withDeadline(this.timers, this.timers.now() + pollMs, this.pollOnce(name, poll));
      if (poll.failures > 0) onEvent({ type: "reachable", participant: name });
      poll.failures = 0;
    } catch (error) {
      const isLate = error instanceof Timeout;
      if (isLate) poll.poller = poll.poller.successor();
      const reason = isLate ? `${name} does not answer` : messageOf(error);
      if (poll.failures++ === 0) onEvent({ type: "unreachable", participant: name, reason });
    }
    poll.busy = false;
    poll.isUp = poll.failures === 0;
    const delayMs = Math.min(longestIntervalMs, intervalMs * 2 ** Math.min(poll.failures, 10));
    poll.dueMs = this.timers.now() + delayMs;
  }

  private *pollOnce(name: string, poll: PollState): Task<void> {
    const { poller } = poll;
    yield* poller.poll();
    if (this.timers.now() < poll.sweptMs + this.options.sweepMs || !this.maySweep(name)) return;
    poll.sweptMs = this.timers.now();
    yield* poller.sweep(() => this.maySweep(name));
  }

  /** Whether no prepared branch can need a decision of the database that is old enough for removal. */
  protected maySweep(decider: string): boolean {
    return this.options.participants.names.every((name) => {
      const poll = this.polls.get(name);
      return poll?.failures === 0 && !poll.poller.mayNeedOldDecision(decider);
    });
  }

  private newPollState(name: string): PollState {
    const poller = new Poller(name, this.options);
    return {
      dueMs: 0,
      failures: 0,
      isUp: undefined,
      busy: false,
      sweptMs: this.timers.now(),
      poller,
    };
  }
}
