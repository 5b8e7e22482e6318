/**
 * A job that runs once per period on one of several clients. They elect a leader, which records each run through its lock
 * before the run begins. So no period runs twice, also if leaders change or their clocks differ.
 */

import { hasCode, pause, QuorateError } from "@quorate/calls";

import { lead } from "./lead.ts";
import type { Lock, Locking, LockOptions } from "./lock.ts";
import { settled } from "./settled.ts";

export interface EveryOptions extends Omit<LockOptions, "shared" | "signal"> {
  /** Ends this client's part in the schedule, and aborts the signal of its run. */
  readonly signal?: AbortSignal;
  /**
   * Whether the next leader repeats a run that was interrupted: its process has ended, or its signal has aborted before the work had ended.
   * The work must then tolerate a second execution with the same `due`. Default false.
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

/** Timers do not follow the time of day when it is set, or after the machine was suspended. */
const MOST_PAUSE_MS = 1000;
const RETRY_MS = 200;

/** Resolves when `locking.stop` has aborted and the last run has ended. */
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
  /** The last run that this client knows of. It outlasts a restore of the cluster, which may bring back an older record. */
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
    // Node's functions wrap the reason of a signal.
    const causes = [error, error instanceof Error ? error.cause : error];
    if (!(locking.stop.aborted && causes.includes(locking.stop.reason))) throw error;
  }
}

/** Waits for a period that begins after that of the last run. @throws the reason of the signal */
async function nextRun(
  last: LastRun | undefined,
  periodMs: number,
  signal: AbortSignal,
): Promise<LastRun> {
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

/** The read makes the write conditional: an attempt with an unknown outcome cannot overwrite a later record. */
function save(leader: Lock, key: string, run: LastRun): Promise<void> {
  return persist(leader, () =>
    leader.txn(async (tx) => {
      await tx.get(key);
      tx.put(key, JSON.stringify(run));
    }),
  );
}

/** Repeats a call for as long as the leader may work. */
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
  throw new QuorateError(
    "refused",
    `${key} does not contain the record of a scheduled run: delete it`,
  );
}
