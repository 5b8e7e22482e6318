/** The list of unfinished transactions for administrators. */

import { messageOf } from "@quorate/kernel";
import type { TxId } from "../../outcome.ts";
import type { TxState } from "../commands.ts";
import type { Coordinator } from "../coordinator.ts";
import { KEYSPACE } from "../ledger.ts";
import { parseTxId } from "../names.ts";
import type { BranchState } from "../records.ts";
import { answerFrom, type Resources } from "../resource.ts";
import { type Task, together, wait } from "../task.ts";

export interface BranchView {
  readonly participant: string;
  /**
   * The state of the transaction at this participant. It is `prepared` if the participant still holds the transaction's
   * locks, and otherwise the state that the ledger has recorded.
   */
  readonly state: BranchState | "prepared";
}

export interface TxView {
  readonly tx: TxId;
  /** `undecidable` means that the database that decides the transaction is not among the participants. */
  readonly state: TxState | "undecidable";
  /** Time of the decision; null if there is none, or its record was removed. */
  readonly decidedMs: number | null;
  readonly deadlineMs: number;
  readonly branches: readonly BranchView[];
}

export interface Listing {
  readonly transactions: readonly TxView[];
  /** The errors of unreachable participants, by name. */
  readonly problems: Readonly<Record<string, string>>;
}

/** Recovery needs at most this long to confirm that a branch has ended, provided that its participant is reachable. */
const CONFIRMED_MS = 10_000;

/**
 * Lists the unfinished transactions. It combines those that the ledger knows with those that any participant reports as
 * prepared.
 */
export function* inspect(coordinator: Coordinator, participants: Resources): Task<Listing> {
  const { ledger, keyspaces } = coordinator;
  const problems: Record<string, string> = {};
  const branches = new Map<TxId, Map<string, BranchView["state"]>>();
  const add = (tx: TxId, participant: string, state: BranchView["state"]): void => {
    const known = branches.get(tx) ?? new Map<string, BranchView["state"]>();
    branches.set(tx, known.set(participant, state));
  };
  yield* coordinator.refresh();
  const confirmedMs = coordinator.nowMs - CONFIRMED_MS;
  for (const { tx, timeMs, branches: recorded } of ledger.unfinished.values()) {
    for (const { participant, state } of recorded) {
      if (state !== "pending" || timeMs < confirmedMs) add(tx, participant, state);
    }
  }
  const list = function* (name: string): Task<void> {
    try {
      const participant = name.startsWith(KEYSPACE)
        ? keyspaces.get(name.slice(KEYSPACE.length))
        : yield* wait(participants.get(name));
      const prepared =
        participant === undefined
          ? []
          : yield* answerFrom(coordinator.timers, name, wait(participant.inDoubt(ledger.name)));
      for (const tx of prepared) add(tx, name, "prepared");
    } catch (error) {
      problems[name] = messageOf(error);
    }
  };
  const spaces = Array.from(keyspaces.keys(), (name) => KEYSPACE + name);
  yield* together([...participants.names, ...spaces].map(list));
  const transactions = Array.from(branches, ([tx, states]) => {
    return viewOf(
      coordinator,
      tx,
      Array.from(states, ([participant, state]) => ({ participant, state })),
    );
  });
  return { transactions, problems };
}

/** The ledger's record of one transaction, finished or not. */
export function viewOf({ ledger }: Pick<Coordinator, "ledger">, tx: TxId, branches?: readonly BranchView[]): TxView {
  const decision = ledger.decision(tx);
  return {
    tx,
    state: ledger.state(tx),
    decidedMs: decision?.timeMs ?? null,
    deadlineMs: parseTxId(tx)?.deadlineMs ?? 0,
    branches: branches ?? decision?.branches ?? [],
  };
}
