/**
 * Translates our message and state types to the names that the papers use (Skeen 1981; Mohan, Lindsay & Obermarck
 * 1986).
 */

import type { CommitVocabulary } from "@quorate/commit";
import type { SiteRecord } from "@quorate/subjects/two-phase";

const NAMES = {
  prepare: "prepare",
  yes: "yes",
  no: "no",
  readOnly: "read-only",
  preCommit: "pre-commit",
  preAbort: "pre-abort",
  prepared: "prepared",
  preCommitted: "pre-committed",
  preAborted: "pre-aborted",
  committed: "commit",
  aborted: "abort",
  ack: "ack",
  inquire: "inquire",
} as const;

export type MessageName = (typeof NAMES)[keyof typeof NAMES];

/** `end` is the record after which a coordinator forgets the transaction. */
export type StateName =
  | "collecting"
  | "prepared"
  | "read-only"
  | "pre-committed"
  | "pre-aborted"
  | "committed"
  | "aborted"
  | "end";

/** The protocol phase that a message or a state belongs to. Each phase has its own colour in the diagram. */
export type Phase = "voting" | "pre" | "commit" | "abort" | "asking";

export const PHASES: { readonly [name in MessageName | StateName]: Phase } = {
  prepare: "voting",
  yes: "voting",
  "read-only": "voting",
  collecting: "voting",
  prepared: "voting",
  "pre-commit": "pre",
  "pre-abort": "pre",
  "pre-committed": "pre",
  "pre-aborted": "pre",
  commit: "commit",
  committed: "commit",
  no: "abort",
  abort: "abort",
  aborted: "abort",
  ack: "asking",
  inquire: "asking",
  end: "asking",
};

export function messageName(message: CommitVocabulary["Message"]): MessageName {
  if (message.type === "vote") return NAMES[message.vote];
  if (message.type === "decide") return NAMES[message.outcome];
  if (message.type === "state") return NAMES[message.state];
  // The cast is safe because the types that `NAMES` lacks occur only in Paxos Commit.
  return NAMES[message.type as keyof typeof NAMES];
}

/** Returns the transaction state that a disk record stores, or `undefined` if the record is not about a transaction. */
export function stateOf(record: CommitVocabulary["Record"] | SiteRecord): StateName | undefined {
  switch (record.type) {
    case "collecting":
    case "prepared":
      return record.type;
    case "voted":
      return record.vote === "no" ? "aborted" : "read-only";
    case "phaseTwo":
      return "pre-committed";
    case "pending":
      return NAMES[record.state];
    case "decided":
      return record.outcome;
    case "refused":
      return "aborted";
    case "ended":
      return record.fate === "readOnly" ? "read-only" : record.fate;
    case "acknowledged":
      return "end";
    default:
      return undefined;
  }
}
