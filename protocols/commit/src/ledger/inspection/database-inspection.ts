/**
 * Implements `quorate tx` without a cluster. There is no ledger then, so a transaction's state is read from its
 * participants.
 */

import { messageOf } from "@quorate/kernel";
import type { TxId } from "../../outcome.ts";
import { abortAtDecider, outcomeAt } from "../decider.ts";
import { DATABASE_LEDGERS, mayBeForgotten, parseTxId } from "../names.ts";
import { answerFrom, type Resources } from "../resource.ts";
import { type Task, together, wait } from "../task.ts";
import type { LedgerClock } from "../timers.ts";
import { inspectAtDecider } from "./decider-inspection.ts";
import type { Listing, TxView } from "./inspection.ts";

/**
 * Lists the transactions that are still prepared at some participant. If the database that decides a transaction does
 * not answer, the transaction is shown as `undecided`.
 */
export function* inspectDatabases(participants: Resources, clock: LedgerClock): Task<Listing> {
  const problems: Record<string, string> = {};
  const prepared = new Map<TxId, readonly string[]>();
  const list = function* (name: string): Task<void> {
    const participant = yield* wait(participants.get(name));
    for (const tx of (yield* wait(participant?.inDoubt(DATABASE_LEDGERS))) ?? []) {
      prepared.set(tx, [...(prepared.get(tx) ?? []), name]);
    }
  };
  const ask = function* <T>(name: string, task: Task<T>): Task<T | undefined> {
    try {
      return Object.hasOwn(problems, name) ? undefined : yield* answerFrom(clock.timers, name, task);
    } catch (error) {
      problems[name] = messageOf(error);
      return undefined;
    }
  };
  yield* together(participants.names.map((name) => ask(name, list(name))));
  const transactions: TxView[] = [];
  for (const [tx, names] of prepared) {
    const { ledger, decider, deadlineMs } = parseTxId(tx)!;
    if (decider === undefined) continue;
    const outcome = yield* ask(decider, outcomeAt(participants, tx, clock));
    const isLost = yield* ask(decider, lacks(participants, decider, ledger));
    const open = mayBeForgotten(tx, clock.nowMs) ? "forgotten" : "undecided";
    const state = isLost === true ? "undecidable" : (outcome ?? open);
    const branches = names.map((participant) => ({ participant, state: "prepared" }) as const);
    transactions.push({ tx, state, decidedMs: null, deadlineMs, branches });
  }
  return { transactions, problems };
}

function* lacks(participants: Resources, decider: string, ledger: string): Task<boolean> {
  return (yield* wait(participants.get(decider, ledger))) === undefined;
}

/**
 * Aborts a transaction unless it has committed. It then applies the outcome at every participant, because no instance
 * of the application may be running to do that.
 * @throws the error of a participant
 */
export function* resolveAtDatabases(participants: Resources, tx: TxId, clock: LedgerClock): Task<TxView> {
  const outcome = yield* abortAtDecider(participants, tx, clock);
  const { branches } = yield* inspectAtDecider(participants, tx, clock);
  for (const { participant: name } of branches.filter(({ state }) => state === "prepared")) {
    const participant = yield* wait(participants.get(name));
    yield* answerFrom(clock.timers, name, wait(participant?.settle(tx, outcome, "")));
  }
  return yield* inspectAtDecider(participants, tx, clock);
}
