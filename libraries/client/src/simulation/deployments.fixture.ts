/** A simulation of rolling deployments, in which instances with a job, a lock and a leader are closed and replaced. */

import assert from "node:assert/strict";

import { hasCode, pause } from "@quorate/calls";
import type { TestContext } from "quorate/testing";

import type { EndedRun, Lock, Quorate, Run } from "../index.ts";
import { Holders } from "./holders.fixture.ts";
import {
  allReleased,
  contenders,
  endure,
  eventually,
  idle,
  loudly,
  pick,
  tolerate,
  TTL_MS,
} from "./scenario.fixture.ts";

const PERIOD_MS = 500;
const SILENT = { debug() {}, info() {}, warn() {}, error() {} };

/** What has really become of the runs, which each run compares with what it is told about the one before. */
class History {
  /**
   * The outcome of each run that has begun, by its due time. It is `interrupted` until the run has returned in time.
   */
  readonly outcomes = new Map<number, EndedRun["outcome"]>();
  private latest = -Infinity;

  begin({ due, previous, lastSucceededDue }: Run): void {
    assert.ok(due > this.latest, `the period ${due} ran after the period ${this.latest}`);
    // A host can claim a run and crash before it begins, so the previous run may be one that we have never seen.
    assert.ok(
      (previous?.due ?? -Infinity) >= this.latest,
      `the run for ${this.latest} was neither finished nor reported`,
    );
    // The opposite is allowed: an instance may crash, or be cut off, before it has recorded a success.
    for (const claimed of [previous?.outcome === "succeeded" ? previous.due : undefined, lastSucceededDue]) {
      const outcome = claimed === undefined ? "succeeded" : this.outcomes.get(claimed);
      assert.equal(outcome, "succeeded", `a run that was ${outcome} is reported as succeeded`);
    }
    this.outcomes.set((this.latest = due), "interrupted");
  }
}

/**
 * Hosts close their client again and again, and start a new one. `close` must cut off no work before its time is nearly
 * up, and every run must be either finished or reported to the next one as interrupted.
 */
export async function deploying(context: TestContext): Promise<void> {
  const [history, runners, holders, leaders] = [new History(), new Holders(), new Holders(), new Holders()];
  const phase = { isOver: false };

  const instance = async (q: Quorate): Promise<void> => {
    const timeoutMs = pick(undefined, 300, 5000, 5000);
    let closedAt = Infinity;
    const isEarly = (): boolean => performance.now() + 1 < closedAt + 0.8 * (timeoutMs ?? 10_000);
    const work = async (checker: Holders, lock: Lock): Promise<void> => {
      checker.begin(lock);
      await checker.work(lock, pick(5, 300, 1200));
      assert.ok(!(isEarly() && hasCode(lock.signal.reason, "closed")), "close has cut off work that it had time for");
    };
    const job = async (run: Run): Promise<void> => {
      history.begin(run);
      await work(runners, run);
      const error = await q.lock("customers", () => {}, { ttlMs: TTL_MS }).catch((reason: unknown) => reason);
      assert.ok(!(isEarly() && hasCode(error, "closed")), "close has refused a lock to a run that it had time for");
      if (!run.signal.aborted) history.outcomes.set(run.due, "succeeded");
    };
    let leadership: AbortSignal | undefined;
    const lead = async (leader: Lock): Promise<void> => {
      leadership = leader.signal;
      leaders.begin(leader);
      await leaders.work(leader, Infinity);
    };
    const useLock = async (): Promise<void> => {
      const locked = loudly((lock: Lock) => {
        assert.equal(closedAt, Infinity, "work has begun after close");
        return work(holders, lock);
      });
      for (; ; await idle(500)) await q.lock("orders", locked, { ttlMs: TTL_MS }).catch(tolerate);
    };
    const calls = [
      q.every("cleanup", PERIOD_MS, loudly(job), { ttlMs: TTL_MS }),
      q.lead("mailer", loudly(lead), { ttlMs: TTL_MS }),
      useLock().catch((error: unknown) => hasCode(error, "closed") || assert.ifError(error)),
    ];
    const ended = Promise.all(calls);
    await idle(2500);
    const closing = q.close({ timeoutMs });
    closedAt = performance.now();
    assert.ok(leadership?.aborted !== false, "a leader has not stepped down at once");
    await Promise.all([closing, ended]);
  };

  const done = contenders(context, async () => {
    while (!phase.isOver) await instance(context.cluster.connect({ timeoutMs: pick(2000, 10_000), logger: SILENT }));
  });
  await endure(context);
  // A host whose clock was ahead may have claimed a period in the future. No other run may start before that one.
  const reader = context.cluster.connect();
  let nextDue = 0;
  await eventually("the job is listed", async () => (nextDue = (await reader.jobs("cleanup"))[0]?.nextDue ?? 0) > 0);
  await pause(Math.max(0, nextDue - Date.now()));
  const before = history.outcomes.size;
  await eventually("the job runs again", () => history.outcomes.size > before + 1);
  phase.isOver = true;
  await done;
  await allReleased(context);
}
