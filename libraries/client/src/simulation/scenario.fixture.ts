/**
 * What the simulations of the client's recipes share. Each one has two phases. In the first, hosts use a recipe while
 * the simulator injects faults, and checkers watch for violations of safety. In the second, the faults have ended, and
 * the recipe has to work again within a bounded time.
 */

import assert from "node:assert/strict";

import { hasCode, pause } from "@quorate/calls";
import type { TestContext } from "quorate/testing";

import type { Quorate } from "../index.ts";

export type Scenario = (context: TestContext) => Promise<void>;

/** The TTL of all locks and registrations. It is the shortest possible, so that faults often outlast it. */
export const TTL_MS = 2000;
/** How long faults are injected. */
const FAULTS_MS = 4500;
/**
 * How long a recipe may take to recover. The slowest step is a watch that has to notice a silent connection, which
 * takes two PINGs of 6 s each.
 */
const RECOVERY_MS = 30_000;

/** Connects with a timeout that is sometimes short, because otherwise most faults would end before a call gives up. */
export function connect({ cluster }: TestContext): Quorate {
  return cluster.connect({ timeoutMs: pick(600, 2000, 10_000) });
}

export function pick<T>(...choices: readonly T[]): T {
  return choices[Math.floor(Math.random() * choices.length)]!;
}

/** Waits for a random time of up to `maxMs`. */
export function idle(maxMs: number, signal?: AbortSignal): Promise<void> {
  return pause(Math.ceil(Math.random() * maxMs), { signal });
}

/**
 * Starts three hosts that compete for a lock. In every other seed, one of them is paused past its lease while it first
 * asks for the lock. The simulator's own faults rarely hit those few milliseconds with a pause that is long enough.
 */
export function contenders(context: TestContext, main: () => Promise<void>): Promise<unknown> {
  const isStalled = pick(true, false);
  // The simulator must not crash the victim, because the test's own pause would cancel the restart.
  const victim = context.host("host1", main, { reliable: isStalled });
  // The victim gets a head start, so that it is first in the lock's queue.
  const rival = isStalled ? () => pause(600).then(main) : main;
  const hosts = [victim, context.host("host2", rival), context.host("host3", rival)];
  const stall = async (): Promise<void> => {
    await idle(pick(60, 200, 600));
    victim.pause();
    await pause(FAULTS_MS - 600);
    victim.resume();
  };
  if (isStalled) void stall();
  return Promise.all(hosts.map(({ done }) => done));
}

/** Lets the faults run for their time, and then ends them. */
export async function endure({ calm }: TestContext): Promise<void> {
  await pause(FAULTS_MS);
  calm();
}

/** Waits until a claim holds, and fails if that takes longer than a recovery may. */
export async function eventually(claim: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const deadline = performance.now() + RECOVERY_MS;
  while (!(await Promise.resolve(holds()).catch(tolerate))) {
    assert.ok(performance.now() < deadline, `after the faults, it never became true that ${claim}`);
    await pause(200);
  }
}

/** Ignores the errors that the client documents for outages, and throws all others. */
export function tolerate(error: unknown): undefined {
  if (!hasCode(error, "unavailable", "lost", "conflict")) throw error;
}

/**
 * Wraps work that contains checks. `lead` and `every` discard the error of a leader that was deposed, and that is when
 * the checks matter most. So the error is thrown from a timer instead, which fails the run.
 */
export function loudly<Argument, Result>(
  work: (argument: Argument) => Promise<Result>,
): (argument: Argument) => Promise<Result> {
  return (argument) =>
    work(argument).catch((error: unknown): never => {
      setTimeout(() => assert.ifError(error));
      throw error;
    });
}

/**
 * Waits until nobody holds or waits for a lock with a prefix, which shows that no attempt has left its entry behind.
 */
export function allReleased({ cluster }: TestContext, prefix = ""): Promise<void> {
  const q = cluster.connect();
  return eventually("all locks are free", async () => (await q.locks({ prefix })).length === 0);
}
