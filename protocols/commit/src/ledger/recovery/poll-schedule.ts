/**
 * Schedules recovery's polls. Each participant is polled independently, so that one that hangs delays no other. A
 * failing participant is polled with exponential backoff.
 */

import { messageOf } from "@quorate/kernel";
import { start, type Task } from "../task.ts";
import { Timeout, withDeadline } from "../timers.ts";
import type { RecoveryOptions } from "./options.ts";

/** The steps of recovery at one participant. */
export interface ParticipantPoller {
  /** Finds the participant's prepared branches, and commits or rolls back those whose outcome is known. */
  poll(): Task<void>;
  /**
   * Deletes the old marker rows that committed branches have left in the database. Stops as soon as `isSafe` returns
   * false.
   */
  sweep(isSafe: () => boolean): Task<void>;
  /**
   * Returns a new poller that starts with a copy of this one's state. It replaces this poller after a timeout, because
   * the timed-out poll may still be running and changing this object.
   */
  successor(): ParticipantPoller;
  /** Whether this participant may still need one of the old decisions that the database `decider` wants to remove. */
  mayNeedOldDecision(decider: string): boolean;
}

export interface PollScheduleOptions extends Omit<RecoveryOptions, "participants" | "isTemporary" | "isUsed"> {
  readonly newPoller: (name: string) => ParticipantPoller;
  readonly maySweep: (name: string) => boolean;
}

/** The state of a participant between two polls. */
interface PollState {
  /** Time of the next poll. */
  dueMs: number;
  failures: number;
  /** Whether the last poll has succeeded; undefined until the first one ends. */
  isUp: boolean | undefined;
  busy: boolean;
  /** When the last sweep ended. It is infinite while one is running. */
  sweptMs: number;
  poller: ParticipantPoller;
}

export class PollSchedule {
  private readonly options: PollScheduleOptions;
  private readonly polls = new Map<string, PollState>();

  constructor(options: PollScheduleOptions) {
    this.options = options;
  }

  /** Whether the last poll of a participant has succeeded. Undefined until the first one ends. */
  isUp(name: string): boolean | undefined {
    return this.polls.get(name)?.isUp;
  }

  /**
   * Whether the database `decider` can safely delete its old decisions, because none of the participants `names` can
   * still need one.
   */
  needsNoOldDecision(names: readonly string[], decider: string): boolean {
    return names.every((name) => {
      const poll = this.polls.get(name);
      return poll?.failures === 0 && !poll.poller.mayNeedOldDecision(decider);
    });
  }

  /** Starts the polls of `names` that are due. */
  tick(names: readonly string[]): void {
    const { timers } = this.options;
    for (const name of names) {
      const poll = this.polls.get(name) ?? this.newPollState(name);
      this.polls.set(name, poll);
      if (!poll.busy && poll.dueMs <= timers.now()) start(this.tryPoll(name, poll));
    }
  }

  private *tryPoll(name: string, poll: PollState): Task<void> {
    const { timers, intervalMs, longestIntervalMs, pollMs, sweepMs, maySweep, onEvent } = this.options;
    poll.busy = true;
    try {
      yield* withDeadline(timers, timers.now() + pollMs, poll.poller.poll());
      if (poll.failures > 0) onEvent({ type: "reachable", participant: name });
      poll.failures = 0;
      if (timers.now() >= poll.sweptMs + sweepMs && maySweep(name)) start(this.sweep(name, poll));
    } catch (error) {
      this.options.onFailure?.(error, name);
      const isLate = error instanceof Timeout;
      if (isLate) poll.poller = poll.poller.successor();
      const reason = isLate ? `${name} does not answer` : messageOf(error);
      if (poll.failures++ === 0) onEvent({ type: "unreachable", participant: name, reason });
    }
    poll.busy = false;
    poll.isUp = poll.failures === 0;
    const delayMs = Math.min(longestIntervalMs, intervalMs * 2 ** Math.min(poll.failures, 10));
    poll.dueMs = timers.now() + delayMs;
  }

  /** Removes old marker rows beside the polls, so that a long backlog keeps no prepared branch waiting. */
  private *sweep(name: string, poll: PollState): Task<void> {
    const { timers, maySweep, onFailure, onEvent, sweepMs, pollMs } = this.options;
    poll.sweptMs = Infinity;
    const endMs = timers.now() + Math.max(sweepMs, pollMs);
    const isSafe = () => timers.now() < endMs && maySweep(name);
    try {
      yield* withDeadline(timers, endMs, poll.poller.sweep(isSafe));
    } catch (error) {
      onFailure?.(error, name);
      // A sweep that has only run out of time goes on in the next one.
      if (!(error instanceof Timeout) && poll.failures++ === 0) {
        onEvent({ type: "unreachable", participant: name, reason: messageOf(error) });
      }
    }
    poll.sweptMs = timers.now();
  }

  private newPollState(name: string): PollState {
    const { timers, newPoller } = this.options;
    const poller = newPoller(name);
    return { dueMs: 0, failures: 0, isUp: undefined, busy: false, sweptMs: timers.now(), poller };
  }
}
