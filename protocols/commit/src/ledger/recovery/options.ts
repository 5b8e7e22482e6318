/** The settings of recovery, and the events that it reports. */

import type { Outcome, TxId } from "../../outcome.ts";
import type { Resources } from "../resource.ts";
import type { Timers } from "../timers.ts";

export interface RecoveryTimes {
  /** Polling interval for each participant. It doubles with each failure, up to `longestIntervalMs`. */
  readonly intervalMs: number;
  /** The default is short, because a database that has come back keeps its branches' locks until the next poll. */
  readonly longestIntervalMs: number;
  /** A participant that does not answer for this time is polled again on another connection. */
  readonly pollMs: number;
  /**
   * How often recovery deletes old marker rows, which committed branches leave in their databases.
   * The default is long, because every instance of the application does this.
   */
  readonly sweepMs: number;
}

export const RECOVERY_DEFAULTS: RecoveryTimes = {
  intervalMs: 1000,
  longestIntervalMs: 2000,
  pollMs: 30_000,
  sweepMs: 300_000,
};

export interface RecoveryOptions extends RecoveryTimes {
  readonly timers: Timers;
  readonly participants: Resources;
  /**
   * Whether an error means that the participant's connection or server has a problem, rather than a single transaction.
   */
  readonly isTemporary: (error: unknown) => boolean;
  /** Whether the application has used this participant, so that its tables exist and may hold old marker rows. */
  readonly isUsed: (name: string) => boolean;
  readonly onEvent: (event: RecoveryEvent) => void;
  /** Receives the error of each request that has failed at the participant `name`. */
  readonly onFailure?: (error: unknown, name: string) => void;
}

export type RecoveryEvent =
  | { readonly type: "settled"; readonly participant: string; readonly tx: TxId; readonly outcome: Outcome }
  /**
   * A prepared branch keeps its locks because recovery cannot find out its outcome. An operator must act, and `reason`
   * says how. The event is sent once for each branch.
   */
  | { readonly type: "undecidable"; readonly participant: string; readonly tx: TxId; readonly reason: string }
  | { readonly type: "unreachable"; readonly participant: string; readonly reason: string }
  | { readonly type: "reachable"; readonly participant: string };
