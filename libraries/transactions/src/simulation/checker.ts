/**
 * Checks atomic commitment. Every branch that ends and every answer to a client reports an outcome, and all reports
 * about one transaction must agree.
 */

import type { Outcome, TxId } from "@quorate/commit";

import type { Run } from "./world.ts";

export const GUARANTEES: readonly { readonly name: string; readonly sentence: string }[] = [
  { name: "atomic-commitment", sentence: "a transaction commits once at each of its participants, or at none" },
  { name: "true-outcome", sentence: "an outcome that a client or an operator receives is that of all branches" },
  { name: "guarding-locks", sentence: "a lock's holder sees its previous holders' commits in the other databases" },
  { name: "time-limit", sentence: "a commit ends at most 5 s after its time limit" },
  { name: "no-errors", sentence: "clients and recovery fail only because of faults" },
];

export interface Checked {
  readonly id: TxId;
  readonly participants: readonly string[];
  /** The participants at which the transaction has committed so durably that no fault can undo it. */
  readonly durable: Set<string>;
  /** The first outcome reported for the transaction. All later reports must agree with it. */
  first?: { readonly outcome: Outcome; readonly source: string; readonly isAnswer: boolean };
}

export class Checker {
  private readonly run: Run;
  private readonly transactions = new Map<TxId, Checked>();

  constructor(run: Run) {
    this.run = run;
  }

  begun(id: TxId, participants: readonly string[]): void {
    this.transactions.set(ownPart(id), { id, participants, durable: new Set() });
  }

  /** A client or an operator has received an outcome. */
  answered(tx: TxId, outcome: Outcome, source: string): void {
    this.state(tx, { outcome, source, isAnswer: true });
  }

  /** A branch has ended. */
  ended(tx: TxId, outcome: Outcome, participant: string): void {
    this.state(tx, { outcome, source: participant, isAnswer: false });
  }

  committedDurably(tx: TxId, participant: string): void {
    this.ended(tx, "committed", participant);
    const { durable } = this.get(tx);
    if (durable.has(participant)) this.run.violated("atomic-commitment", `${participant} has committed ${tx} twice`);
    durable.add(participant);
  }

  /** Looks up a transaction by any form of its name, with or without its deciding database. */
  get(tx: TxId): Checked {
    return this.transactions.get(ownPart(tx))!;
  }

  /** Lists the branches that have not committed yet although their transaction has. */
  *missingBranches(): Iterable<{ readonly tx: TxId; readonly participant: string }> {
    for (const { id: tx, first, participants, durable } of this.transactions.values()) {
      if (first?.outcome !== "committed") continue;
      for (const participant of participants) if (!durable.has(participant)) yield { tx, participant };
    }
  }

  private state(tx: TxId, next: Required<Checked>["first"]): void {
    const checked = this.get(tx);
    const { id, first = next } = checked;
    checked.first = first;
    if (first.outcome !== next.outcome) {
      const text = `${id} is ${first.outcome} for ${first.source}, and ${next.outcome} for ${next.source}`;
      this.run.violated(first.isAnswer || next.isAnswer ? "true-outcome" : "atomic-commitment", text);
    }
  }
}

/** The name of a transaction without its ledger and its deciding database. */
function ownPart(tx: TxId): string {
  return tx.split(".", 4).slice(2).join(".");
}
