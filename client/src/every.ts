/**
 * A distributed cron job, which runs once for each due time on one of several clients. The clients elect a leader, and the
 * leader records each run under its lock before starting it. No due time therefore runs twice, even if the leader changes
 * or clocks differ.
 */

import { hasCode, pause, QuorateError } from "@quorate/calls";
import type { OptionNames } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import { lead, REFUSED_MS } from "./lead.ts";
import { HOLDER_OPTIONS, isStillHeld, type Lock, type Locking, type LockOptions, type LockSettings } from "./lock.ts";
import type { Schedule } from "./schedule.ts";
import { isAbortOf, Trouble } from "./trouble.ts";
import { lostLock } from "./validity.ts";

export interface EveryOptions extends Omit<LockOptions, "shared" | "signal" | "timeoutMs"> {
  /** Aborting this signal takes this client out of the schedule, and aborts the signal of its current run. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Whether the next leader repeats a run of the job that was interrupted. A run is interrupted if its process dies, or
   * its signal aborts, before the work has finished. With this option the work must tolerate running twice with the
   * same `due`. Default false.
   */
  readonly repeatInterrupted?: boolean | undefined;
}

/** One run of a job, with the lock under which it runs. */
export interface Run extends Lock {
  /** The time for which the run was scheduled, or the beginning of its period, in milliseconds since 1970 UTC. */
  readonly due: number;
  /** Number of due times without a run between the last run and this one. For a cron schedule it is at most 1,000. */
  readonly missed: number;
}

export interface Job {
  readonly name: string;
  readonly schedule: Schedule;
  readonly work: (run: Run) => unknown;
  readonly repeatInterrupted: boolean;
}

/** The record of the last run. Until a cron schedule has had a run, `due` is the time at which the schedule began. */
interface LastRun {
  readonly due: number;
  readonly missed: number;
  readonly hasEnded: boolean;
  /** The cron schedule that the record belongs to, or undefined for a period. */
  readonly cron?: string | undefined;
}

export const EVERY_OPTIONS: OptionNames<EveryOptions> = { ...HOLDER_OPTIONS, repeatInterrupted: true, signal: true };

/**
 * Check the clock at least this often, because timers do not notice when the clock is set or the machine was suspended.
 */
const MOST_PAUSE_MS = 1000;
const RETRY_MS = 200;

/** Takes part in the schedule. Resolves once `locking.stop` has aborted and the last run has finished. */
export async function every(locking: Locking, job: Job, settings: LockSettings): Promise<void> {
  const { name, schedule, repeatInterrupted } = job;
  const joinedAt = Date.now();
  const refusals = new Trouble(locking.logger, `the job ${name}`);
  const key = `${name}.schedule/last-run`;
  /**
   * The last run that this client knows of. We keep it in memory because restoring the cluster from a backup may bring
   * back an older record.
   */
  let last: LastRun | undefined;
  const runAll = async (leader: Lock): Promise<never> => {
    const { signal } = leader;
    const stored = await persist(leader, refusals, async () => parse(key, await leader.txn((tx) => tx.get(key))));
    if (last === undefined || (stored !== undefined && stored.due >= last.due)) last = stored;
    for (let repeats = repeatInterrupted && last?.hasEnded === false; ; repeats = false) {
      if (last === undefined || !repeats) {
        if (schedule.cron !== undefined && schedule.cron !== last?.cron) {
          // A new or changed schedule owes no run for the time before it was deployed. Record when it began, so that its
          // first run is made up even if all instances are down at that time.
          last = { due: Math.max(joinedAt, last?.due ?? 0), missed: 0, hasEnded: true, cron: schedule.cron };
          await save(leader, refusals, key, last);
        }
        const next = await nextRun(last, schedule, signal);
        await save(leader, refusals, key, next);
        last = next;
      }
      // The process may have been paused since the server accepted the record. Another leader may then be running a
      // later period already, so this run counts as interrupted.
      if (!isStillHeld(leader)) throw lostLock(name);
      const { due, missed } = last;
      await runOnce(job, { ...leader, due, missed }, locking.logger);
      if (!signal.aborted) {
        last = { ...last, hasEnded: true };
        await save(leader, refusals, key, last);
      }
    }
  };
  try {
    await lead(locking, name, runAll, settings);
  } catch (error) {
    if (!isAbortOf(locking.stop, error)) throw error;
  }
}

/** Runs the job, and logs its error. The error must not end the schedule, because the next run may well succeed. */
async function runOnce({ name, work }: Job, run: Run, logger: Log): Promise<void> {
  try {
    await work(run);
  } catch (err) {
    if (isAbortOf(run.signal, err)) return;
    const facts = { err, job: name, due: run.due };
    const subject = `the job ${name}, due at ${new Date(run.due).toISOString()},`;
    if (run.signal.aborted) logger.warn(facts, `${subject} was interrupted and has thrown an error`);
    else logger.error(facts, `${subject} has thrown an error; it runs again when it is next due`);
  }
}

/**
 * Waits for a due time after that of the last run. If several have passed, it returns the latest.
 * @throws the signal's reason if it aborts.
 */
async function nextRun(last: LastRun | undefined, schedule: Schedule, signal: AbortSignal): Promise<LastRun> {
  const first = last === undefined ? 0 : schedule.next(last.due);
  for (;;) {
    signal.throwIfAborted();
    const now = Date.now();
    if (now >= first) {
      const due = Math.max(first, schedule.latest(now));
      const missed = last === undefined ? 0 : schedule.countBetween(last.due, due);
      return { due, missed, hasEnded: false, cron: schedule.cron };
    }
    await pause(Math.min(first - now, MOST_PAUSE_MS), { signal });
  }
}

/**
 * Records a run of the job in `key`. The transaction reads the key first, which makes the write conditional. A delayed
 * attempt therefore cannot overwrite a later record.
 */
function save(leader: Lock, refusals: Trouble, key: string, run: LastRun): Promise<void> {
  return persist(leader, refusals, () =>
    leader.txn(async (tx) => {
      await tx.get(key);
      tx.put(key, JSON.stringify(run));
    }),
  );
}

/** Retries a call after outages, conflicts and refusals, until the leader's signal aborts. */
async function persist<T>({ signal }: Lock, refusals: Trouble, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      const result = await call();
      refusals.succeeded();
      return result;
    } catch (error) {
      const isRefused = error instanceof QuorateError && error.code === "refused";
      if (isRefused) refusals.failed(error);
      else if (!hasCode(error, "unavailable", "conflict")) throw error;
      await pause(isRefused ? REFUSED_MS : RETRY_MS, { signal });
    }
    signal.throwIfAborted();
  }
}

function parse(key: string, text: string | undefined): LastRun | undefined {
  if (text === undefined) return undefined;
  if (/^\{"due":\d+,"missed":\d+,"hasEnded":(true|false)(,"cron":"[^"\\]*")?\}$/.test(text)) return JSON.parse(text);
  throw new QuorateError("refused", `${key} does not contain the record of a scheduled run: delete it`);
}
