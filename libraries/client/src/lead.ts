/** Leader election, implemented as a lock that is requested again whenever it is lost. */

import { hasCode, pause, type QuorateError } from "@quorate/calls";

import { NoCluster } from "./addresses.ts";
import { Holder, type Locking, type Lock } from "./lock.ts";
import type { LockRequest } from "./backend.ts";
import { type Settled, settled } from "./settled.ts";
import { isAbortOf, type OutageLog } from "./outage-log.ts";

/** What a leader does. It also gets its holder, which can tell whether the lock is certainly still held. */
type Work<T> = (leader: Lock, holder: Holder) => T | Promise<T>;

const RETRY_MS = 200;
/**
 * The pause after a refusal, such as that of a full store. It is longer, because only an operator can remove the cause.
 */
export const REFUSED_MS = 1000;

/**
 * Runs `work` each time this client is elected, until one run finishes without losing the leadership. Resolves to that
 * run's result, or throws its error. If the caller's signal or `close` ends the campaign without a result, it resolves
 * to undefined.
 * @param refusals - Is told if the servers refuse the campaign.
 */
export async function lead<T>(
  locking: Locking,
  request: LockRequest,
  work: Work<T>,
  refusals: OutageLog,
): Promise<T | undefined> {
  try {
    return await campaign(locking, request, work, refusals);
  } catch (err) {
    const { signal } = locking.wait;
    if (!hasCode(signal.reason, "closed", "cancelled")) throw err;
    // Applications do not await an election, so a rejection would crash their shutdown. That goes for any error of the
    // work, because each library reports an abort in its own way.
    if (!isAbortOf(signal, err))
      locking.logger.warn({ err }, `the work under ${request.name} has thrown an error after its signal aborted`);
    return undefined;
  }
}

async function campaign<T>(locking: Locking, request: LockRequest, work: Work<T>, refusals: OutageLog): Promise<T> {
  const leading: Work<T> = (leader, holder) => {
    refusals.succeeded();
    return work(leader, holder);
  };
  for (;;) {
    // A refusal must not end the campaign. All instances get the same one, so nobody would be left once its cause is
    // gone.
    const term = await elected(locking, request, leading).catch(async (error: unknown) => {
      if (!hasCode(error, "refused")) throw error;
      refusals.failed(error as QuorateError);
      await pause(REFUSED_MS, { signal: locking.stop });
      return undefined;
    });
    if (term?.type === "ended") return term.value;
    if (term?.type === "failed") throw term.error;
    locking.wait.isBusy = false;
    await pause(RETRY_MS, { signal: locking.stop });
    locking.stop.throwIfAborted();
  }
}

/** Campaigns once. Returns undefined if the cluster was out of reach, or the leadership was lost. */
async function elected<T>(locking: Locking, request: LockRequest, work: Work<T>): Promise<Settled<T> | undefined> {
  const { logger } = locking;
  /** The error of `work`, unless it has only obeyed its signal. */
  let err: unknown;
  const term: Work<Settled<T>> = async (leader, holder) => {
    const result = await settled(() => work(leader, holder));
    if (result.type === "failed" && !isAbortOf(leader.signal, result.error)) err = result.error;
    return result;
  };
  try {
    // There is always a holder, because the request does not have `ifFree`.
    const holder = (await Holder.acquire(locking, request))!;
    return await holder.run((leader) => term(leader, holder));
  } catch (error) {
    // These errors come from the election, because `settled` turns the work's own errors into values. After a lost
    // leadership we campaign again, so only the log can report what the work has thrown.
    if (!hasCode(error, "lost", "unavailable") || error instanceof NoCluster) throw error;
    if (err !== undefined && !hasCode(err, "lost")) {
      logger.warn({ err }, `the work under ${request.name} has thrown an error, and has lost its lock`);
    }
    return undefined;
  }
}
