/**
 * The ledger's commands and their results. The numeric tags are stored on disk: add new ones, but never renumber them.
 */

import { type Codec, list, oneOf, struct, text, union } from "@quorate/kernel";

import type { Outcome, TxId } from "../outcome.ts";
import { type BranchState, type Registration, registrationCodec } from "./records.ts";

/** Reports a new state for a branch, the part of a transaction at one participant. */
export interface BranchReport {
  readonly tx: TxId;
  readonly participant: string;
  readonly state: Exclude<BranchState, "pending">;
}

export type LedgerCommand =
  /** Gives a new cluster's transaction log (the ledger) its name. Has no effect if it already has one. */
  | { readonly type: "nameLedger"; readonly ledger: string }
  | { readonly type: "register"; readonly registration: Registration }
  | { readonly type: "unregister"; readonly name: string }
  /**
   * Commits a transaction that all its participants have prepared. Applying this command is the transaction's commit
   * point.
   */
  | {
      readonly type: "commit";
      readonly tx: TxId;
      /**
       * Identifies this commit request. If the client repeats its request at another node, the repetition gets a
       * different id.
       */
      readonly attempt: string;
      readonly key: string;
      readonly participants: readonly string[];
    }
  /** Aborts a transaction if it is undecided. */
  | { readonly type: "abort"; readonly tx: TxId }
  | { readonly type: "report"; readonly branches: readonly BranchReport[] }
  /** An administrator has resolved the heuristic outcomes of a transaction. */
  | { readonly type: "acknowledge"; readonly tx: TxId };

export const commandCodec: Codec<LedgerCommand> = union<LedgerCommand>({
  nameLedger: [1, { ledger: text }],
  register: [2, { registration: registrationCodec }],
  unregister: [3, { name: text }],
  commit: [4, { tx: text, attempt: text, key: text, participants: list(text) }],
  abort: [5, { tx: text }],
  report: [
    6,
    {
      branches: list(
        struct<BranchReport>({ tx: text, participant: text, state: oneOf(["done", "contrary", "abandoned"]) }),
      ),
    },
  ],
  acknowledge: [7, { tx: text }],
});

const ABORT_REASONS = [
  /** Recovery, a client or an administrator aborted the transaction. */
  "aborted",
  /** The transaction's deadline has passed. */
  "expired",
  /** A transaction with the same idempotency key has committed; `by` names it. */
  "repeated",
  /** The transaction's name shows that it belongs to a different transaction log (ledger). */
  "foreign",
  /** A participant is not registered (any more); `by` names it. */
  "unknownParticipant",
] as const;
export type AbortReason = (typeof ABORT_REASONS)[number];

export type LedgerResult =
  | { readonly type: "done" }
  | { readonly type: "refused"; readonly reason: string }
  /**
   * The transaction has committed. `attempt` identifies the request that committed it. If the client has retried, this
   * may be an earlier request.
   */
  | { readonly type: "committed"; readonly attempt: string }
  | { readonly type: "aborted"; readonly reason: AbortReason; readonly by: string }
  /** The decision is so old that its record was removed. */
  | { readonly type: "forgotten" };

export const resultCodec: Codec<LedgerResult> = union<LedgerResult>({
  done: [1, {}],
  refused: [2, { reason: text }],
  committed: [3, { attempt: text }],
  aborted: [4, { reason: oneOf(ABORT_REASONS), by: text }],
  forgotten: [5, {}],
});

/** The state of a transaction in the ledger. */
export type TxState = Outcome | "undecided" | "forgotten";
