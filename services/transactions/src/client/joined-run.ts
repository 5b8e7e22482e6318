/**
 * A call of `Transactions.run` inside another one. It joins the outer transaction, as with the propagation `REQUIRED` in
 * JTA and Spring, so that two atomic functions make up an atomic one.
 */

import { isDeepStrictEqual } from "node:util";

import { QuorateError, waitFor } from "@quorate/calls";

import { TimeLimit, within } from "../time.ts";
import { type TransactionRunOptions } from "./run.ts";
import type { Job, Transaction } from "./transaction.ts";

const SEPARATE = "for a separate transaction, use transactions.outside()";

/**
 * Runs `work` as a part of `tx`. If it fails, `tx` can no longer commit, because it may contain half of that work.
 * @throws the error of `work`, or QuorateError `refused` if an option cannot take effect in `tx`
 */
export async function joinRun<T>(tx: Transaction, { work, orms }: Job<T>, options: TransactionRunOptions): Promise<T> {
  const { timeoutMs, signal } = options;
  const obstacle = obstacleTo(tx, orms, options);
  if (obstacle !== undefined) throw new QuorateError("refused", `${obstacle}; ${SEPARATE}`);
  tx.joinedRuns++;
  try {
    const result = waitFor(Promise.resolve(work(tx.handles!)), { signal }, "no answer");
    return await (timeoutMs === undefined ? result : within(performance.now() + timeoutMs, result));
  } catch (error) {
    tx.failJoinedRun(error, error instanceof TimeLimit || signal?.aborted === true);
    throw error;
  } finally {
    tx.joinedRuns--;
  }
}

function obstacleTo(tx: Transaction, orms: Job<unknown>["orms"], options: TransactionRunOptions): string | undefined {
  const { key = "", isolation } = options;
  if (tx.isClosed) return "the run around this one has ended: await the inner run";
  const joins = "this run joins the one around it, so";
  if (key !== "") return `${joins} only the outer run can have a key`;
  if (options.retry === false && tx.job.mayRepeat) return `${joins} the outer run needs retry: false too`;
  for (const { name, options: own } of orms) {
    const outer = tx.job.orms.find((each) => each.name === name);
    if (outer === undefined)
      return `${joins} it cannot use ${name}: add that to the outer run's using, or leave it out of this one's`;
    if (own !== undefined && !isDeepStrictEqual(own, outer.options))
      return `${joins} the outer run needs the same with.${name}`;
  }
  if (isolation !== undefined && tx.limits.level === undefined) {
    return `${joins} the outer run needs isolation: "serializable" too`;
  }
  return undefined;
}
