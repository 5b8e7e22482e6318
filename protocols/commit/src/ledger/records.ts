/** The coordinator's records, and their encoding in snapshots. */

import { type Codec, list, oneOf, struct, text, uint } from "@quorate/kernel";

import type { Outcome, TxId } from "../outcome.ts";

/** A database, a service or a key space of another cluster that takes part in transactions. */
export interface Registration {
  readonly name: string;
  readonly type: ParticipantType;
  /** The participant's address, without a password. */
  readonly url: string;
  /** Where nodes and clients find the password: `env:NAME`, `file:PATH`, or "" if there is none. */
  readonly secret: string;
  /**
   * The identity that the participant reported when it was registered. Nodes and clients refuse to use an address that
   * leads to a different identity.
   */
  readonly identity: string;
}

export const PARTICIPANT_TYPES = ["postgres", "mariadb", "http", "keyspace"] as const;
export type ParticipantType = (typeof PARTICIPANT_TYPES)[number];

export const registrationCodec: Codec<Registration> = struct<Registration>({
  name: text,
  type: oneOf(PARTICIPANT_TYPES),
  url: text,
  secret: text,
  identity: text,
});

/**
 * The state of a branch after the decision.
 *
 * - `pending`: not seen to have ended yet
 * - `done`: has ended as decided
 * - `contrary`: an administrator, or the loss of data, ended it otherwise: a heuristic outcome
 * - `abandoned`: an administrator gave it up, since the participant is lost for good
 */
const BRANCH_STATES = ["pending", "done", "contrary", "abandoned"] as const;
export type BranchState = (typeof BRANCH_STATES)[number];

interface BranchRecord {
  readonly participant: string;
  readonly state: BranchState;
}

/** The ledger's record of a transaction's outcome. It is replaced instead of modified, because snapshots share it. */
export interface Decision {
  readonly tx: TxId;
  readonly outcome: Outcome;
  /**
   * Identifies the commit request that succeeded, or is "" after an abort. If the client retried, several requests may
   * have prepared writes in key-value stores. Only this request's writes are committed.
   */
  readonly attempt: string;
  /** Time of the decision, by the replicated log's clock. */
  readonly timeMs: number;
  /** The client's idempotency key; "" without one. */
  readonly key: string;
  readonly branches: readonly BranchRecord[];
}

export const decisionCodec: Codec<Decision> = struct<Decision>({
  tx: text,
  outcome: oneOf(["committed", "aborted"]),
  attempt: text,
  timeMs: uint,
  key: text,
  branches: list(struct<BranchRecord>({ participant: text, state: oneOf(BRANCH_STATES) })),
});

/** Whether all branches have ended as decided, or were given up. */
export function isFinished({ branches }: Decision): boolean {
  return branches.every(({ state }) => state === "done" || state === "abandoned");
}

/** Whether recovery has verified that this transaction committed at the participant `name`. */
export function isConfirmedAt({ branches }: Decision, name: string): boolean {
  return branches.some(({ participant, state }) => participant === name && state === "done");
}
