/**
 * Transaction names have the form `q.LEDGER.DEADLINE.RANDOM`. Outside the deciding database, that database's name is
 * appended; the result is also the name of the branch there. Names contain only letters, digits and dots, because some
 * drivers strip other characters. They have at most 64 bytes, which is MariaDB's limit.
 *
 * The prefix `q.` is the version of this form. A later form must have another prefix, such as `q2.`, because this
 * version then neither ends its branches nor removes its marker rows.
 *
 * A _ledger_ is the table in which a database records its decisions, and `LEDGER` is an id of that database. It keeps
 * recovery from asking a different database that merely has the same name in its application. The deadline fences
 * clients: recovery may abort a transaction that is still undecided after it.
 */

import type { TxId } from "../outcome.ts";

/** The longest time that a transaction may take. */
export const MAX_TIMEOUT_MS = 3_600_000;

/** The number of characters in the id of a ledger. */
export const LEDGER_LENGTH = 9;

export interface TxName {
  readonly ledger: string;
  /** Milliseconds since 1970, by the clock of the instance that began the transaction. */
  readonly deadlineMs: number;
  /** The database that decides the transaction. Undefined in the name that the transaction has in that database. */
  readonly decider?: string | undefined;
}

/**
 * Builds a transaction's name.
 * @param random - At most 10 letters and digits, because of MariaDB's limit.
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

const TX = /^q\.([a-z0-9]{9})\.([a-z0-9]{1,9})\.[a-z0-9]{1,24}(?:\.([a-z0-9][a-z0-9_-]{0,31}))?$/;

/** The pattern that names of participants must match. */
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
 * @param nowMs - Milliseconds since 1970.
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

/** Returns the transaction that a branch name belongs to, or undefined if the name is not one of this participant. */
export function txOfBranch(branch: string, participant: string): TxId | undefined {
  const known = parseBranchId(branch);
  return known?.participant === participant ? known.tx : undefined;
}
