/** The settings of recovery, and the events that it reports. */

import type { Outcome, TxId } from "../../outcome.ts";
import type { Coordinator } from "../coordinator.ts";
import type { Resources } from "../resource.ts";

export interface RecoveryTimes {
  /** Polling interval for each participant. It doubles with each failure, up to `longestIntervalMs`. */
  readonly intervalMs: number;
  readonly longestIntervalMs: number;
  /**
   * After a transaction is decided, recovery waits this long before it steps in, so that the client can finish the
   * branches itself.
   */
  readonly graceMs: number;
  /** A participant that does not answer for this time is polled again on another connection. */
  readonly pollMs: number;
  /**
   * Before it rolls a branch back, recovery asks the other participants whether they have committed the transaction.
   * This is how long it waits for their answers.
   */
  readonly checkMs: number;
  /** How often recovery deletes old marker rows, which committed branches leave in their databases. */
  readonly sweepMs: number;
}

export const RECOVERY_DEFAULTS: RecoveryTimes = {
  intervalMs: 1000,
  longestIntervalMs: 30_000,
  graceMs: 2000,
  pollMs: 30_000,
  checkMs: 2000,
  sweepMs: 60_000,
};

export interface RecoveryOptions extends RecoveryTimes {
  readonly coordinator: Coordinator;
  readonly participants: Resources;
  /** The name for the ledger of a new cluster: up to 16 random lower-case letters and digits. */
  readonly ledgerName: string;
  /**
   * Whether an error means that the participant's connection or server has a problem, rather than a single transaction.
   */
  readonly isTemporary: (error: unknown) => boolean;
  readonly onEvent: (event: RecoveryEvent) => void;
}

export type RecoveryEvent =
  | { readonly type: "settled"; readonly participant: string; readonly tx: TxId; readonly outcome: Outcome }
  | { readonly type: "heuristic"; readonly participant: string; readonly tx: TxId }
  /**
   * A prepared branch keeps its locks because recovery cannot find out its outcome. An operator must act, and `reason`
   * says how. The event is sent once for each branch.
   */
  | { readonly type: "undecidable"; readonly participant: string; readonly tx: TxId; readonly reason: string }
  | { readonly type: "unreachable"; readonly participant: string; readonly reason: string }
  | { readonly type: "reachable"; readonly participant: string }
  | { readonly type: "ahead"; readonly aheadMs: number };
