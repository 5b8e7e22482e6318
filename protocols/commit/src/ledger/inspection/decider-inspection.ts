/**
 * Shows administrators the state of one transaction, which is read from marker rows. Together with its decision, the
 * deciding database commits one row for each other participant.
 */

import type { TxId } from "../../outcome.ts";
import { outcomeAt } from "../decider.ts";
import { branchId, mayBeForgotten, parseBranchId, parseTxId } from "../names.ts";
import { ANSWER_MS, answerFrom, committedAt, type Resources } from "../resource.ts";
import { orElse, type Task, together, wait } from "../task.ts";
import { type Timers, withDeadline } from "../timers.ts";
import type { BranchView, TxView } from "./views.ts";

type Found = "prepared" | "committed" | "missing" | "unreachable";

/**
 * Reads a transaction's outcome and its state at each participant. If the database that decides the transaction does
 * not answer, the outcome is shown as `undecided`.
 */
export function* inspectAtDecider(participants: Resources, tx: TxId, timers: Timers): Task<TxView> {
  const { tx: id, participant: decider } = parseBranchId(tx)!;
  const others = participants.names.filter((name) => name !== decider);
  const endMs = timers.now() + ANSWER_MS;
  // Read the decision before the participants' states. All participants prepare before a commit is decided, so any that
  // has no trace of a committed transaction has really lost it. In the other order, it might just not have prepared
  // yet.
  const outcome = yield* orElse(withDeadline(timers, endMs, outcomeAt(participants, tx, timers)), "undecided");
  const isOld = mayBeForgotten(tx, timers.wallMs());
  const markers = outcome === "committed" && !isOld ? others.map((name) => branchId(id, name)) : [];
  const read = function* (): Task<ReadonlySet<TxId> | undefined> {
    const database = yield* wait(participants.get(decider));
    return database && (yield* committedAt(database, markers));
  };
  const recorded = yield* orElse(withDeadline(timers, endMs, read()), undefined);
  const views = others.map(function* (participant): Task<readonly BranchView[]> {
    const query = answerFrom(timers, participant, find(participants, participant, tx));
    const found = yield* orElse(query, "unreachable");
    if (found === "prepared") return [{ participant, state: found }];
    if (found === "committed") {
      return [{ participant, state: outcome === "aborted" ? "contrary" : "done" }];
    }
    if (recorded?.has(branchId(id, participant)) !== true) return [];
    return [{ participant, state: found === "missing" ? "contrary" : "pending" }];
  });
  const own = outcome === "committed" ? [{ participant: decider, state: "done" } as const] : [];
  const branches = [...own, ...(yield* together(views)).flat()];
  const state = outcome ?? (isOld ? "forgotten" : "undecided");
  return { tx, state, deadlineMs: parseTxId(tx)!.deadlineMs, branches };
}

/**
 * Finds the state of a transaction's branch at one participant.
 * @throws the participant's error
 */
function* find(participants: Resources, name: string, tx: TxId): Task<Found> {
  const participant = yield* wait(participants.get(name));
  if (participant === undefined) return "unreachable";
  if ((yield* wait(participant.inDoubt())).includes(tx)) return "prepared";
  return (yield* wait(participant.committed([tx]))).has(tx) ? "committed" : "missing";
}
