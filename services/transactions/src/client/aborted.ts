/** The error of a transaction that the coordinator has aborted. */

import { QuorateError } from "@quorate/calls";
import type { TxId } from "@quorate/commit";

const REASONS: Readonly<Record<string, (by: string) => string>> = {
  conflict: (by) => `another transaction has changed or locked a key of ${by}`,
  full: (by) =>
    `${by} has reached its quota: delete keys, then remove their history with quorate kv compact`,
  tooLarge: (by) => `the ranges that it has read in ${by} have more than 100,000 keys`,
  noLease: (by) => `a given lease does not exist in ${by}`,
  restricted: (by) => `${by} has authentication enabled, and transactions have no user`,
  lost: (by) => `the connection to ${by} was lost`,
  unavailable: () => "the cluster could not answer in time",
  aborted: () => "recovery or an administrator aborted it",
  expired: () => "its deadline passed before it could commit",
  foreign: () => "the nodes belong to another cluster now",
  unknownParticipant: (by) => `${by} is not registered`,
};
const TEMPORARY = new Set(["conflict", "lost", "unavailable", "foreign"]);

export class TransactionAborted extends QuorateError {
  override readonly name = "TransactionAborted";
  readonly tx: TxId;
  readonly reason: string;
  /** Whether the same work may commit in another attempt. */
  readonly isTemporary: boolean;

  /**
   * @param by - The participant or key space that caused it, if there is one.
   * @internal
   */
  constructor(tx: TxId, reason: string, by: string) {
    super("aborted", `nothing was committed: ${REASONS[reason]?.(by) ?? reason}`);
    this.tx = tx;
    this.reason = reason;
    this.isTemporary = TEMPORARY.has(reason);
  }
}
