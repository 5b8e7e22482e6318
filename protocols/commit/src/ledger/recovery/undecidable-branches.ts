/**
 * Reports the prepared branches whose outcome recovery cannot find out, because only an operator can free their locks.
 */

import type { TxId } from "../../outcome.ts";
import type { RecoveryEvent } from "./options.ts";

export const FORGOTTEN =
  "its decision is more than a day old, and has been forgotten: look at the data of the other participants, then commit or roll it back by hand";

export function unknownDecider(decider: string): string {
  return `the database ${decider} that decides it is not among the participants, was replaced, or has lost Quorate's tables: restore it, or look at its data and commit or roll back the branch by hand`;
}

/** The undecidable branches at one participant. */
export class UndecidableBranches {
  private readonly reported = new Set<TxId>();
  private readonly participant: string;
  private readonly onEvent: (event: RecoveryEvent) => void;

  constructor(participant: string, onEvent: (event: RecoveryEvent) => void) {
    this.participant = participant;
    this.onEvent = onEvent;
  }

  get size(): number {
    return this.reported.size;
  }

  /** Sends the event for a branch, unless that was done before. */
  report(tx: TxId, reason: string): void {
    if (this.reported.has(tx)) return;
    this.reported.add(tx);
    this.onEvent({ type: "undecidable", participant: this.participant, tx, reason });
  }

  /** Forgets the branches that are no longer prepared. */
  retain(prepared: ReadonlySet<TxId>): void {
    for (const tx of this.reported) if (!prepared.has(tx)) this.reported.delete(tx);
  }
}
