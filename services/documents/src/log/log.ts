/**
 * The one log that orders all commands for documents. It is a cluster's log (cluster-log.ts) or a table in PostgreSQL
 * (table-log.ts). Either feeds the same `DocumentStore`, which decides what each command does.
 */

import type { Outcome, Quota, Reply } from "@quorate/service";

import type { DocumentCommand, DocumentResult } from "../state/commands.ts";

/** What a log asks and tells the gateway that uses it. */
export interface LogListener {
  /** Whether a client of this node has the document open. */
  readonly isOpen: (name: string) => boolean;
  /** Called when this node may have become the leader or ceased to be it, and after its state was replaced. */
  readonly onLead: (isLeader: boolean) => void;
  /** Called when a document has come into the store by other means than a command. It may have undelivered changes. */
  readonly onFetched: (name: string) => void;
  /** Called when the clients must reconnect, because this node cannot go on from what it has told them. */
  readonly onFault: (reason: string) => void;
}

export interface DocumentLog {
  readonly quota: Quota;
  /** The least time between two submissions of edits. */
  readonly pauseMs: number;
  /** Number of calls that have no outcome yet. */
  readonly size: number;
  /** The time of the log's clock, in milliseconds since 1970. */
  readonly nowMs: number;
  /** Why this node serves no client at the moment, or "". */
  readonly fault: string;
  /** Whether this node has lost contact with the log. */
  readonly isCutOff: boolean;
  /** The sentence that tells a caller that this node cannot reach the log. */
  readonly unreachable: string;
  start(listener: LogListener): void;
  /**
   * Makes a linearizable read. It replies with true once the store has all revocations, and all commands for the named
   * document, that were stored before the call. It replies with false if the log cannot be reached. Call it again after
   * any wait, because the store may have forgotten a document that no client has open.
   */
  catchUp(name: string | undefined, reply: (isCurrent: boolean) => void): void;
  /** Executes a command at most once. Later commands may overtake it until it has an outcome. */
  execute(command: DocumentCommand, reply: Reply<DocumentResult>): void;
  /** Called after the gateway has closed the idle documents, with the size of those that are still being edited. */
  onIdle?(changingBytes: number): void;
  close(): void;
}

export const NOT_EXECUTED = { type: "refused", reason: "unavailable" } as const;

/** Whether the store has refused a command for this reason. */
export function isRefused(
  outcome: Outcome<DocumentResult>,
  reason: Extract<DocumentResult, { type: "refused" }>["reason"],
): boolean {
  if (outcome.type !== "done") return false;
  return outcome.result.type === "refused" && outcome.result.reason === reason;
}
