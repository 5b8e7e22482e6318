/**
 * A distributed cron job, which runs once per period on one of several clients. The clients elect a leader, and the
 * leader records each run under its lock before starting it. No period therefore runs twice, even if the leader changes
 * or clocks differ.
 */

import { hasCode, pause, QuorateError } from "@quorate/calls";

import { lead } from "./lead.ts";
import { isStillHeld, type Lock, type Locking, type LockOptions } from "./lock.ts";
import { settled } from "./settled.ts";
import { lostLock } from "./validity.ts";

export interface EveryOptions extends Omit<LockOptions, "shared" | "signal"> {
  /** Aborting this signal takes this client out of the schedule, and aborts the signal of its current run. */
  readonly signal?: AbortSignal;
  /**
   * Whether the next leader repeats a run of the job that was interrupted. A run is interrupted if its process dies, or
   * its signal aborts, before the work has finished. With this option the work must tolerate running twice with the
   * same `due`. Default false.
   */
  readonly repeatInterrupted?: boolean;
}

/** One run of a job, with the lock under which it runs. */
export interface Run extends Lock {
  /** The beginning of the run's period, in ms since 1970 UTC. */
  readonly due: number;
  /** Number of periods without a run between the last run and this one. */
  readonly missed: number;
}

/** The record of the last run. */
interface LastRun {
  readonly due: number;
  readonly missed: number;
  readonly hasEnded: boolean;
}

/**
 * Check the clock at least this often, because timers do not notice when the clock is set or the machine was suspended.
 */
const MOST_PAUSE_MS = 1000;
const RETRY_MS = 200;

/** Takes part in the schedule. Resolves once `locking.stop` has aborted and the last run has finished. */
export async function every(
  locking: Locking,
  name: string,
  periodMs: number,
  work: (run: Run) => unknown,
  { repeatInterrupted = false, ...options }: EveryOptions,
): Promise<void> {
  if (!Number.isSafeInteger(periodMs) || periodMs < 1) {
    throw new RangeError("periodMs must be a whole number of milliseconds, at least 1");
  }
  const key = `${name}.schedule/last-run`;
  /**
   * The last run that this client knows of. We keep it in memory because restoring the cluster from a backup may bring
   * back an older record.
   */
  let last: LastRun | undefined;
  const schedule = async (leader: Lock): Promise<never> => {
    const { signal } = leader;
    const stored = parse(key, await persist(leader, () => leader.txn((tx) => tx.get(key))));
    if (last === undefined || (stored !== undefined && stored.due >= last.due)) last = stored;
    for (let repeats = repeatInterrupted && last?.hasEnded === false; ; repeats = false) {
      if (last === undefined || !repeats) {
        const next = await nextRun(last, periodMs, signal);
        await save(leader, key, next);
        last = next;
      }
      // The process may have been paused since the server accepted the record. Another leader may then be running a
      // later period already, so this run counts as interrupted.
      if (!isStillHeld(leader)) throw lostLock(name);
      const { due, missed } = last;
      const outcome = await settled(() => work({ ...leader, due, missed }));
      if (!signal.aborted) {
        last = { ...last, hasEnded: true };
        await save(leader, key, last);
      }
      if (outcome.type === "failed") throw outcome.error;
    }
  };
  try {
    await lead(locking, name, schedule, { ...options, shared: false });
  } catch (error) {
    // Also check the error's cause, because Node's functions wrap a signal's reason in an AbortError.
    const causes = [error, error instanceof Error ? error.cause : error];
    if (!(locking.stop.aborted && causes.includes(locking.stop.reason))) throw error;
  }
}

/**
 * Waits for a period that begins after the last run's period.
 * @throws the signal's reason if it aborts.
 */
async function nextRun(last: LastRun | undefined, periodMs: number, signal: AbortSignal): Promise<LastRun> {
  for (;;) {
    signal.throwIfAborted();
    const now = Date.now();
    const due = now - (now % periodMs);
    if (last === undefined) return { due, missed: 0, hasEnded: false };
    const missed = Math.ceil((due - last.due) / periodMs) - 1;
    if (due > last.due) return { due, missed, hasEnded: false };
    await pause(Math.min(due + periodMs - now, MOST_PAUSE_MS), { signal });
  }
}

/**
 * Records a run of the job in `key`. The transaction reads the key first, which makes the write conditional. A delayed
 * attempt therefore cannot overwrite a later record.
 */
function save(leader: Lock, key: string, run: LastRun): Promise<void> {
  return persist(leader, () =>
    leader.txn(async (tx) => {
      await tx.get(key);
      tx.put(key, JSON.stringify(run));
    }),
  );
}

/** Retries a call after outages and conflicts, until the leader's signal aborts. */
async function persist<T>({ signal }: Lock, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!hasCode(error, "unavailable", "conflict")) throw error;
    }
    await pause(RETRY_MS, { signal });
    signal.throwIfAborted();
  }
}

function parse(key: string, text: string | undefined): LastRun | undefined {
  if (text === undefined) return undefined;
  if (/^\{"due":\d+,"missed":\d+,"hasEnded":(true|false)\}$/.test(text)) return JSON.parse(text);
  throw new QuorateError("refused", `${key} does not contain the record of a scheduled run: delete it`);
}
