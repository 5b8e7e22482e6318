/**
 * Finds _heuristic outcomes_ (as XA calls them) for administrators: branches that ended differently than their deciding
 * database decided. Each database's latest marker rows are compared with the participants that they name:
 *
 * - The deciding database has a row for each other participant. That participant's branch must be prepared or
 *   committed.
 * - A committed branch's row names the deciding database. That database must have committed.
 *
 * The marker row is the only record of a heuristic outcome, so acknowledging one removes the row.
 */

import { messageOf } from "@quorate/kernel";
import type { TxId } from "../../outcome.ts";
import { branchId, mayBeForgotten, parseBranchId, parseTxId } from "../names.ts";
import { answerFrom, committedAt, type Marker, type Resource, type Resources } from "../resource.ts";
import { type Task, together, wait } from "../task.ts";
import type { Timers } from "../timers.ts";
import { inspectAtDecider } from "./decider-inspection.ts";
import type { Listing, TxView } from "./views.ts";

/** A heuristic outcome: a branch that has ended differently from what the deciding database decided. */
interface Heuristic {
  readonly tx: TxId;
  readonly state: "committed" | "aborted";
  readonly participant: string;
}

/**
 * Each commit leaves a marker row in its database. To find commits that went wrong, this many of each database's latest
 * marker rows are compared with the other participants.
 */
const CHECKED = 10_000;
/**
 * `forget` deletes given marker rows, and also all decisions older than an age limit. Passing this limit of 30 years
 * keeps the decisions, which prepared branches may still need.
 */
const KEEP_DECISIONS_MS = 30 * 365 * 86_400_000;

/**
 * Adds heuristic outcomes (branches that ended against the decision) to a listing of transactions. Participants that
 * did not answer when the listing was made are skipped.
 */
export function* withHeuristics(
  listing: Listing,
  ledger: string,
  timers: Timers,
  participants: Resources,
): Task<Listing> {
  const problems = { ...listing.problems };
  const names = participants.names.filter((name) => !Object.hasOwn(problems, name));
  const read = function* <T>(name: string, query: (at: Resource) => Task<readonly T[]>): Task<readonly T[]> {
    try {
      const participant = yield* wait(participants.get(name));
      return participant === undefined ? [] : yield* answerFrom(timers, name, query(participant));
    } catch (error) {
      problems[name] = messageOf(error);
      return [];
    }
  };
  const found = names.map(function* (name) {
    const markers = yield* read(name, function* (at) {
      return (yield* wait(at.latestMarkers?.(ledger, CHECKED))) ?? [];
    });
    const checks = names.map(function* (other) {
      const named = markers.filter(({ tx }) => parseTxId(tx)!.decider === other);
      return named.length === 0 ? [] : yield* read(other, (at) => compare(name, named, at, timers.wallMs()));
    });
    return (yield* together(checks)).flat();
  });
  const views = new Map<TxId, TxView>(listing.transactions.map((each) => [each.tx, each]));
  for (const { tx, state, participant } of (yield* together(found)).flat()) {
    const others = views.get(tx)?.branches.filter((each) => each.participant !== participant) ?? [];
    const branches = [...others, { participant, state: "contrary" } as const];
    views.set(tx, { tx, state, deadlineMs: parseTxId(tx)!.deadlineMs, branches });
  }
  return { transactions: [...views.values()], problems };
}

/**
 * Acknowledges that some of a transaction's branches ended against its decision. It deletes the marker rows that show
 * this, so that it is no longer reported. Returns whether there were any.
 * @throws the participant's error
 */
export function* forgetHeuristics(participants: Resources, tx: TxId, timers: Timers): Task<boolean> {
  const { tx: id, participant: decider } = parseBranchId(tx)!;
  const { state, branches } = yield* inspectAtDecider(participants, tx, timers);
  const contrary = branches.filter((branch) => branch.state === "contrary");
  for (const { participant } of contrary) {
    const [name, row] = state === "committed" ? [decider, branchId(id, participant)] : [participant, tx];
    const database = yield* wait(participants.get(name));
    if (database !== undefined) yield* answerFrom(timers, name, wait(database.forget([row], KEEP_DECISIONS_MS)));
  }
  return contrary.length > 0;
}

/**
 * Compares one database's marker rows (its records of committed branches) with another participant. Returns the
 * branches that ended against the decision.
 * @param markers - Rows of the database `name` that name the participant `other`.
 * @throws the participant's error, also if `other` lacks commits and may be a replica
 */
function* compare(name: string, markers: readonly Marker[], other: Resource, nowMs: number): Task<Heuristic[]> {
  // The transactions that `other` should have prepared or committed. Each maps to what is reported if `other` turns
  // out to have done neither.
  const expected = new Map<TxId, Heuristic>();
  for (const { tx: row, isDecision } of markers) {
    if (mayBeForgotten(row, nowMs)) continue;
    const { tx: id, participant } = parseBranchId(row)!;
    const tx = isDecision ? branchId(id, name) : row;
    if (isDecision) expected.set(tx, { tx, state: "committed", participant });
    // This database has committed its branch, so the deciding database should have committed too. Expect that only
    // after the deadline, because until then a missing decision just means undecided.
    else if (parseTxId(tx)!.deadlineMs < nowMs) {
      expected.set(id, { tx, state: "aborted", participant: name });
    }
  }
  // Query prepared branches before committed ones, so that a branch that commits in between does not look lost.
  for (const tx of yield* wait(other.inDoubt())) expected.delete(tx);
  for (const tx of yield* committedAt(other, [...expected.keys()])) expected.delete(tx);
  if (expected.size > 0) yield* wait(other.checkPrimary?.());
  return [...expected.values()];
}
