/**
 * Transaction names have the form `q.LEDGER.DEADLINE.RANDOM`. If a database decides the transaction instead of the
 * ledger, that database's name is appended; the result is also the name of the branch there. Names contain only
 * letters, digits and dots, because some drivers strip other characters. They have at most 64 bytes, which is MariaDB's
 * limit.
 *
 * The ledger's name keeps the branches of two clusters apart. The deadline fences clients: a transaction cannot commit
 * after it, so recovery may then abort an undecided one.
 *
 * Without a cluster, each database is its own ledger, named after the database's identity. That keeps recovery from
 * asking a different database that merely has the same name in its application.
 */

import type { TxId } from "../outcome.ts";

/** The longest time that a transaction may take. */
export const MAX_TIMEOUT_MS = 3_600_000;

/**
 * A pattern that matches the name of any transaction log (ledger) that a database keeps. Those names have nine
 * characters, whereas a cluster's ledger name has at most eight. The pattern also works in SQL's `LIKE`.
 */
export const DATABASE_LEDGERS = "_________";

export interface TxName {
  readonly ledger: string;
  /** Milliseconds since 1970, by the clock of the ledger's log. */
  readonly deadlineMs: number;
  /** The database that decides the transaction. Undefined if the cluster's transaction log (the ledger) decides. */
  readonly decider?: string | undefined;
}

/**
 * Builds a transaction's name.
 * @param random - At most 24 letters and digits; at most 10 with a decider, because of MariaDB's limit.
 */
export function txIdOf({ ledger, deadlineMs }: Omit<TxName, "decider">, random: string): TxId {
  return `q.${ledger}.${deadlineMs.toString(36)}.${random}`;
}

/** Splits a transaction's name into its parts. Returns undefined if `tx` is not such a name. */
export function parseTxId(tx: string): TxName | undefined {
  const match = TX.exec(tx);
  if (match === null) return undefined;
  return { ledger: match[1]!, deadlineMs: Number.parseInt(match[2]!, 36), decider: match[3] };
}

const TX = /^q\.([a-z0-9]{1,16})\.([a-z0-9]{1,9})\.[a-z0-9]{1,24}(?:\.([a-z0-9][a-z0-9_-]{0,31}))?$/;

/** Whether `tx` belongs to `ledger`. With {@link DATABASE_LEDGERS} as the ledger, any database's ledger matches. */
export function isOfLedger(tx: string, ledger: string): boolean {
  const own = parseTxId(tx)?.ledger;
  return ledger === DATABASE_LEDGERS ? own?.length === ledger.length : own === ledger;
}

/** The pattern that names of participants and key spaces must match. */
export const PARTICIPANT_NAME: RegExp = /^[a-z0-9][a-z0-9_-]{0,31}$/;

/** The name of a branch: the part of a transaction at one participant. */
export function branchId(tx: TxId, participant: string): string {
  return `${tx}.${participant}`;
}

/**
 * For this long after a transaction's deadline (23 hours), the row that records its commit is sure to still exist. A
 * database keeps that row for a day, and the commit happens at most an hour before the deadline.
 */
const KNOWN_MS = 82_800_000;

/**
 * Whether the database that decides a transaction may have removed the outcome.
 *
 * @param nowMs - By the clock of the ledger, like the deadline.
 */
export function mayBeForgotten(tx: TxId, nowMs: number): boolean {
  return parseTxId(tx)!.deadlineMs + KNOWN_MS < nowMs;
}

/** The parts of a branch's name; undefined if `branch` is not one. */
export function parseBranchId(branch: string): { readonly tx: TxId; readonly participant: string } | undefined {
  const at = branch.lastIndexOf(".");
  const [tx, participant] = [branch.slice(0, at), branch.slice(at + 1)];
  return parseTxId(tx) !== undefined && PARTICIPANT_NAME.test(participant) ? { tx, participant } : undefined;
}

/**
 * Returns the transaction that a branch name belongs to. Returns undefined if the name is for another participant or
 * another ledger.
 */
export function txOfBranch(branch: string, participant: string, ledger: string): TxId | undefined {
  const known = parseBranchId(branch);
  if (known?.participant !== participant) return undefined;
  return isOfLedger(known.tx, ledger) ? known.tx : undefined;
}
