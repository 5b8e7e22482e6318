/**
 * One scheduled job on one instance. All instances look after a job of `every`, and usually only one after a stored
 * schedule, but the rules are the same, and are safe for any number.
 *
 * A job sleeps until a run is due, and then tries its lock. The holder reads the record (record.ts), claims the run,
 * runs it, records the outcome and releases the lock. No due time therefore runs twice, even if clocks differ.
 *
 * The other instances go back to sleep. They do not wait in the lock's queue, because one that died there would hold up
 * the job until its entry had expired. While a run lasts, they try the lock now and then. Whoever gets it, and finds
 * the run still claimed, knows that it was interrupted.
 *
 * An instance may lose the lock after claiming a run and before starting it, for example because the cluster was slow.
 * Only that instance knows that the run never began, so it returns the run to the next holder.
 */

import { Limit, pause } from "@quorate/calls";

import { Holder, type Lock } from "../lock.ts";
import { REPEAT_MS } from "../outage-log.ts";
import { lostLock } from "../validity.ts";
import type { Sleeper } from "./alarms.ts";
import type { ReadDefinition } from "./definition.ts";
import { dueRun, isNewCron, nextDue, type Timetable } from "./due.ts";
import type { JobKeys, Snapshot } from "./job-keys.ts";
import { isUnfinished, type JobRecord, returned, startedRun, withOutcome } from "./record.ts";
import { countRun, execute, subjectOf, warnOfInterruption } from "./run.ts";
import { MAX_MISSED } from "./schedule.ts";
import { RETRY_MS, type Scheduler } from "./scheduler.ts";

/** A job with at most this period does not poll another instance's run, because it soon reads the record anyway. */
const SHORT_PERIOD_MS = 60_000;
const LOCK_IS_BUSY = "its lock is not available: another client holds it, or PostgreSQL has just failed over";

/** One instance's time with a job's lock. */
interface Turn {
  readonly lock: Lock;
  readonly holder: Holder;
  /** Lets another job begin while this one records its outcome. */
  readonly freeSlot: () => void;
}

export class Job implements Sleeper {
  /** Is awaited after each read outside the lock, and told whether the record has vanished since the last one. */
  onLoad: ((hasVanished: boolean) => Promise<void>) | undefined;
  private readonly scheduler: Scheduler;
  private readonly keys: JobKeys;
  private timetable: Timetable;
  /**
   * The last run that this instance knows of. We keep it in memory because restoring the cluster from a backup may
   * bring back an older record.
   */
  private last: JobRecord | undefined;
  /** Whether the record exists only in an earlier release's key. */
  private mustMove = false;
  private state: "new" | "asleep" | "active" = "new";
  private isStopped = false;
  private needsSlot = false;
  /** The wait for the lock, while there is one. */
  private wait: Limit | undefined;
  /** The due time of the run that this instance is executing. */
  private runningDue: number | undefined;
  /** When a late or missed run was last logged, on the clock of `performance.now`. */
  private warnedAt = -Infinity;

  /** @param last - A stored schedule's record. A job of `every` reads its own. */
  constructor(scheduler: Scheduler, keys: JobKeys, definition: ReadDefinition, last?: JobRecord) {
    this.scheduler = scheduler;
    this.keys = keys;
    this.timetable = { ...definition, isStored: keys.isStored };
    this.last = last;
  }

  /** Begins to look after the job, or notes that its definition has changed. A run in progress is not affected. */
  start(definition: ReadDefinition = this.timetable): void {
    this.timetable = { ...definition, isStored: this.keys.isStored };
    if (this.state === "active") return;
    if (!this.keys.isStored || isUnfinished(this.last) || this.hasWork) this.onAlarm();
    else this.sleep();
  }

  /** Begins no further run. One in progress goes on. */
  stop(): void {
    this.isStopped = true;
    this.scheduler.alarms.set(this, Infinity);
  }

  onAlarm(): void {
    if (this.isOver) return;
    const { alarms, locking } = this.scheduler;
    const { times } = this.timetable;
    const now = locking.clock.now();
    alarms.set(this, times.next(now));
    if (this.state !== "active") this.scheduler.track(this.act());
    else if (this.obstacle !== undefined) this.warnOfOverdue(times.latest(now), this.obstacle);
  }

  private async act(): Promise<void> {
    const { clock, wait } = this.scheduler.locking;
    let isFirst = this.state === "new";
    this.state = "active";
    /** For how long the lock has been busy although no run is on record, as when somebody runs the job by hand. */
    let blockedMs = 0;
    // Nobody else is likely to have run a stored schedule, so its first attempt saves the read before the lock.
    for (let reads = !this.keys.isStored || !this.isDue || isUnfinished(this.last); !this.isOver; reads = true) {
      const known = this.last?.id;
      if (reads) await this.refresh();
      const isRunning = isUnfinished(this.last);
      // A run that began after our last read is unlikely to be interrupted already, so we check that later.
      const hasWork = isRunning ? isFirst || this.last?.id === known || this.isDue : this.hasWork;
      const result = hasWork ? await this.attempt(!isRunning && blockedMs >= clock.queueAfterMs) : "done";
      isFirst = false;
      // A read alone does not end an outage, because a read-only database answers that too.
      if (result !== "failed") this.scheduler.refusals.record.succeeded();
      if (result === "busy" && isRunning && this.isDue)
        this.warnOfOverdue(nextDue(this.last, this.timetable), LOCK_IS_BUSY);
      if (result === "busy" && !isRunning) {
        const retryMs = Math.max(RETRY_MS, blockedMs / 2);
        if (reads) await pause(retryMs, { signal: wait.signal }, clock.timers);
        blockedMs += reads ? retryMs : 0;
      } else if (result === "failed" || (!isUnfinished(this.last) && this.hasWork)) blockedMs = 0;
      else break;
    }
    this.sleep();
  }

  /** Sleeps until the next due time, or until it is time to look whether another run was interrupted or returned. */
  private sleep(): void {
    const { alarms, locking } = this.scheduler;
    const { times, isStored } = this.timetable;
    this.state = "asleep";
    if (this.isOver) return this.stop();
    const now = locking.clock.now();
    const owed = nextDue(this.last, this.timetable);
    const isOverdue = isUnfinished(this.last) && owed <= now;
    const due = isOverdue ? times.next(now) : owed;
    const needsPeriod = due < Infinity && (!isStored || this.last?.state === "claimed");
    const periodMs = needsPeriod ? times.next(due) - due : Infinity;
    const pollAt = now + this.pollMs(isOverdue, periodMs);
    alarms.set(this, Math.min(pollAt, isStored ? due : alarms.spread(due, periodMs)));
  }

  /** Returns after how many milliseconds to read the record again, if no due time comes first. */
  private pollMs(isOverdue: boolean, periodMs: number): number {
    const { last } = this;
    const { request, repeatInterrupted, locking } = this.scheduler;
    const ttlMs = 1000 * request.ttlSeconds;
    if (last?.state !== "claimed") return Infinity;
    // These runs have to begin soon after the lock is free.
    if (isOverdue || (repeatInterrupted && this.timetable.isPaused !== true)) return Math.ceil(ttlMs / 3);
    if (periodMs <= SHORT_PERIOD_MS) return Infinity;
    // An instance that was taken for dead may still return its run, so look at growing intervals.
    return isUnfinished(last) ? ttlMs : Math.max(ttlMs, locking.clock.now() - startedRun(last).startedAt);
  }

  /**
   * Takes a slot and the lock, and does what is due. Resolves to `failed`, after a pause, if there is an outage or the
   * lock was lost.
   * @param queues - Whether to wait for a busy lock in its queue.
   */
  private async attempt(queues: boolean): Promise<"done" | "busy" | "failed"> {
    const { scheduler } = this;
    const { locking, request, slots } = scheduler;
    const { name } = this.keys;
    this.needsSlot = true;
    let freeSlot: (() => void) | undefined = await slots.take();
    this.needsSlot = false;
    const wait = (this.wait = new Limit({}, { parent: locking.wait.signal, lock: name }));
    const acquire = (ifFree: boolean): Promise<Holder | undefined> =>
      Holder.acquire({ ...locking, wait }, { ...request, name, ifFree });
    try {
      if (this.isOver) return "done";
      let holder = await acquire(true);
      if (holder === undefined && queues) {
        // A job never waits for its lock while it has a slot, which other jobs need. Nor does it wait for a slot while
        // it has its lock, which a run may need. If no slot is free after the queue, it begins again.
        freeSlot();
        holder = await acquire(false);
        freeSlot = slots.takeIfFree();
      }
      this.wait = undefined;
      scheduler.refusals.lock.succeeded();
      await holder?.run((lock) => freeSlot && this.takeTurn({ lock, holder, freeSlot }));
      return holder === undefined ? "busy" : "done";
    } catch (error) {
      this.wait = undefined;
      await scheduler.pauseAfter(error, locking.wait.signal, "lock");
      return "failed";
    } finally {
      wait.end();
      freeSlot?.();
    }
  }

  /**
   * Does what is due, while this instance holds the lock. An earlier holder may already have done it. After a conflict
   * it just returns, and the job tries again.
   */
  private async takeTurn(turn: Turn): Promise<void> {
    const { scheduler } = this;
    let snapshot: Snapshot | undefined = await this.load(turn.lock.signal);
    if (this.last !== undefined && isUnfinished(this.last) && !this.isDeleted(snapshot)) {
      const { due, instance } = startedRun(this.last);
      snapshot = await this.save(turn, snapshot, withOutcome(this.last, { outcome: "interrupted" }));
      if (snapshot === undefined) return;
      const reason = `its instance ${instance && `"${instance}" `}has died or lost the lock`;
      warnOfInterruption(scheduler, this.keys.name, due, reason);
      countRun(scheduler, "interrupted");
    }
    if (this.isOver) return;
    const { last, timetable } = this;
    const history = { cron: timetable.times.cron, ended: last?.ended, succeededDue: last?.succeededDue };
    const startedAt = scheduler.locking.clock.now();
    const own = { state: "claimed", id: crypto.randomUUID(), startedAt, instance: scheduler.request.value } as const;
    if (last !== undefined && this.mustRepeat) {
      // A repeated run keeps its schedule, so that a changed one is still noticed afterwards.
      await this.claimAndRun(turn, snapshot, { ...last, ...own, isInterrupted: undefined }, last);
    } else if (isNewCron(last, timetable)) {
      // Record when the schedule began, so that its first run is made up even if all instances are down at that time.
      const due = Math.max(timetable.since, last?.due ?? 0);
      await this.save(turn, snapshot, { due, missed: 0, state: "ended", ...history });
    } else if (this.isDue) {
      const run = { ...dueRun(last, timetable, startedAt), ...history, ...own };
      await this.claimAndRun(turn, snapshot, run, returned(run, last));
    } else if (last !== undefined && this.mustMove) await this.save(turn, snapshot, last);
  }

  /** @param unstarted - The record to write if the run has been claimed, but cannot begin. */
  private async claimAndRun(turn: Turn, before: Snapshot, run: JobRecord, unstarted: JobRecord): Promise<void> {
    const { lock, holder, freeSlot } = turn;
    const { clock, logger } = this.scheduler.locking;
    const { due } = startedRun(run);
    let claimed: Snapshot | undefined;
    try {
      claimed = await this.save(turn, before, run);
      if (claimed === undefined) return;
      // The clock may have been set back while the record was being saved, and no run may begin before it is due.
      while (run.isTriggered !== true && due > clock.now() && !lock.signal.aborted) {
        await pause(Math.min(due - clock.now(), clock.maxPauseMs), { signal: lock.signal }, clock.timers);
      }
      lock.signal.throwIfAborted();
      // The process may have been paused since the server accepted the record, and another instance may be at work
      // already.
      if (!holder.isHeld()) throw lostLock(lock.name);
    } catch (error) {
      await this.amend(claimed, run, unstarted);
      throw error;
    }
    if (run.missed > 0 && this.mayWarn()) {
      const count = run.cron !== undefined && run.missed > MAX_MISSED ? `at least ${run.missed}` : run.missed;
      const text = `${subjectOf(lock.name, due)} makes up for ${count} earlier due times that have had no run`;
      logger.warn({ job: lock.name, due, missed: run.missed }, text);
    }
    this.runningDue = due;
    this.scheduler.running++;
    const result = await execute(this.scheduler, lock, run);
    this.scheduler.running--;
    this.runningDue = undefined;
    freeSlot();
    await this.amend(claimed, run, withOutcome(run, result));
  }

  private get isOver(): boolean {
    return this.isStopped || this.scheduler.locking.wait.signal.aborted;
  }

  /** Whether there is something to do under the lock, if no run is in progress. */
  private get hasWork(): boolean {
    return this.isDue || isNewCron(this.last, this.timetable) || this.mustRepeat || this.mustMove;
  }

  private get isDue(): boolean {
    return nextDue(this.last, this.timetable) <= this.scheduler.locking.clock.now();
  }

  private get mustRepeat(): boolean {
    const { last } = this;
    const isWanted = this.timetable.isPaused !== true || last?.isTriggered === true;
    return this.scheduler.repeatInterrupted && last?.state === "claimed" && isWanted;
  }

  private isDeleted({ definition }: Snapshot): boolean {
    return this.keys.isStored && definition === undefined;
  }

  private async refresh(): Promise<void> {
    const hadRecord = this.last !== undefined;
    const { record } = await this.load(this.scheduler.locking.wait.signal);
    await this.onLoad?.(hadRecord && record === undefined);
  }

  private async load(signal: AbortSignal): Promise<Snapshot> {
    const { scheduler, keys } = this;
    const snapshot = await scheduler.retry(signal, () => scheduler.read(signal, () => keys.load()));
    const { record, revision, definition } = snapshot;
    if (this.last === undefined || (record !== undefined && record.due >= this.last.due)) this.last = record;
    this.mustMove = record !== undefined && revision === 0;
    if (definition !== undefined) this.timetable = { ...definition, isStored: true };
    else if (keys.isStored) {
      // The schedule was deleted. Whoever follows the definitions will stop this job, or give it a new definition.
      this.timetable = { ...this.timetable, isPaused: true, triggeredAt: undefined };
      this.last = undefined;
    }
    return snapshot;
  }

  /**
   * Writes the record under the lock, unless the job's keys have changed since a snapshot. Returns the new snapshot if
   * it has. An attempt with an unknown outcome is repeated with the same conditions, so at most one takes effect.
   */
  private async save({ lock, holder }: Turn, before: Snapshot, record: JobRecord): Promise<Snapshot | undefined> {
    const { scheduler, keys } = this;
    let attempts = 0;
    const write = (): Promise<Snapshot | undefined> => {
      attempts++;
      return keys.save(before, record, scheduler.locking.clock.now(), holder);
    };
    const after = await scheduler.retry(lock.signal, write);
    if (after !== undefined) {
      [this.last, this.mustMove] = [record, false];
      return after;
    }
    // The conflict may be with an earlier attempt.
    const found = await this.load(lock.signal);
    const isOwn = attempts > 1 && record.id !== undefined && found.record?.id === record.id;
    return isOwn && isUnfinished(found.record) === isUnfinished(record) ? found : undefined;
  }

  /**
   * Records what has become of this instance's own run, if that is still the last one on record. This needs no lock.
   * @param claimed - The snapshot after the claim, if that is known to have succeeded.
   */
  private async amend(claimed: Snapshot | undefined, run: JobRecord, record: JobRecord): Promise<void> {
    const { scheduler, keys } = this;
    const { stop, clock } = scheduler.locking;
    if (this.last?.id === run.id) this.last = record;
    await scheduler.retry(stop, async () => {
      for (
        let snapshot = claimed ?? (await keys.load());
        snapshot.record?.id === run.id;
        snapshot = await keys.load()
      ) {
        if ((await keys.save(snapshot, record, clock.now())) !== undefined) return;
      }
    });
  }

  /** Says what keeps an active job from its next run. It is undefined for an outage, which is logged elsewhere. */
  private get obstacle(): string | undefined {
    if (this.runningDue !== undefined)
      return `its run for ${new Date(this.runningDue).toISOString()} has not ended; the maxRunMs option limits a run`;
    if (this.wait?.isBusy === true) return LOCK_IS_BUSY;
    if (!this.needsSlot || this.scheduler.running === 0) return undefined;
    return "other runs have not ended; raise the concurrency option, or limit a run with maxRunMs";
  }

  /** Logs that a due time has passed without a run. */
  private warnOfOverdue(due: number, reason: string): void {
    if (!this.mayWarn()) return;
    const { name } = this.keys;
    this.scheduler.locking.logger.warn({ job: name, due }, `the job ${name} is overdue, because ${reason}`);
  }

  /** Allows one warning a minute about the job's late and missed runs. */
  private mayWarn(): boolean {
    if (performance.now() - this.warnedAt < REPEAT_MS) return false;
    this.warnedAt = performance.now();
    return true;
  }
}
