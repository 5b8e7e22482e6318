/** Implements `quorate tx`, which reads the state of transactions from their participants. */

import { messageOf } from "@quorate/kernel";
import type { TxId } from "../../outcome.ts";
import { abortAtDecider, outcomeAt } from "../decider.ts";
import { mayBeForgotten, parseTxId } from "../names.ts";
import { answerFrom, type Resources } from "../resource.ts";
import { type Task, together, wait } from "../task.ts";
import type { Timers } from "../timers.ts";
import { inspectAtDecider } from "./decider-inspection.ts";
import type { Listing, TxView } from "./views.ts";

/**
 * Lists the transactions that are still prepared at some participant. If the database that decides a transaction does
 * not answer, the transaction is shown as `undecided`.
 */
export function* inspectDatabases(participants: Resources, timers: Timers): Task<Listing> {
  const problems: Record<string, string> = {};
  const prepared = new Map<TxId, readonly string[]>();
  const list = function* (name: string): Task<void> {
    const participant = yield* wait(participants.get(name));
    for (const tx of (yield* wait(participant?.inDoubt())) ?? []) {
      prepared.set(tx, [...(prepared.get(tx) ?? []), name]);
    }
  };
  const ask = function* <T>(name: string, task: Task<T>): Task<T | undefined> {
    try {
      return Object.hasOwn(problems, name) ? undefined : yield* answerFrom(timers, name, task);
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
    const outcome = yield* ask(decider, outcomeAt(participants, tx, timers));
    const isLost = yield* ask(decider, lacks(participants, decider, ledger));
    const open = mayBeForgotten(tx, timers.wallMs()) ? "forgotten" : "undecided";
    const state = isLost === true ? "undecidable" : (outcome ?? open);
    const branches = names.map((participant) => ({ participant, state: "prepared" }) as const);
    transactions.push({ tx, state, deadlineMs, branches });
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
export function* resolveAtDatabases(participants: Resources, tx: TxId, timers: Timers): Task<TxView> {
  const outcome = yield* abortAtDecider(participants, tx, timers);
  const { branches } = yield* inspectAtDecider(participants, tx, timers);
  for (const { participant: name } of branches.filter(({ state }) => state === "prepared")) {
    const participant = yield* wait(participants.get(name));
    yield* answerFrom(timers, name, wait(participant?.settle(tx, outcome)));
  }
  return yield* inspectAtDecider(participants, tx, timers);
}
