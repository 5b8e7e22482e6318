/**
 * A transaction's name consists of its coordinator, the coordinator's incarnation and a sequence number. Each start of
 * a node begins a new incarnation, so no name is used twice. Databases and their drivers accept such names unchanged.
 * (The transaction manager has names of its own, in `ledger/names.ts`.)
 */

import type { NodeId } from "@quorate/kernel";

import type { TxId } from "./outcome.ts";

export interface TxName {
  readonly coordinator: NodeId;
  readonly incarnation: number;
  readonly sequence: number;
}

export function txId({ coordinator, incarnation, sequence }: TxName): TxId {
  return `${coordinator}.${incarnation}.${sequence}`;
}

/**
 * Splits a transaction's name into its parts, or returns undefined if it is malformed. The coordinator's name may
 * contain dots.
 */
export function parseTxId(tx: TxId): TxName | undefined {
  const match = /^(.+)\.(\d{1,15})\.(\d{1,15})$/s.exec(tx);
  if (match === null) return undefined;
  return { coordinator: match[1]!, incarnation: Number(match[2]), sequence: Number(match[3]) };
}
