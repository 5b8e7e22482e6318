/**
 * Names of transactions: the coordinator, its epoch and a sequence number. Each start of a node begins a new epoch, so
 * no name is used twice. Databases and their drivers accept such a name for a transaction unchanged.
 */

import type { NodeId } from "@quorate/kernel";

import type { TxId } from "./outcome.ts";

export interface TxName {
  readonly coordinator: NodeId;
  readonly epoch: number;
  readonly sequence: number;
}

export function txId({ coordinator, epoch, sequence }: TxName): TxId {
  return `${coordinator}.${epoch}.${sequence}`;
}

/** The parts of a name; undefined if the text is not a name. Node names may have dots. */
export function parseTxId(tx: TxId): TxName | undefined {
  const match = /^(.+)\.(\d{1,15})\.(\d{1,15})$/s.exec(tx);
  if (match === null) return undefined;
  return { coordinator: match[1]!, epoch: Number(match[2]), sequence: Number(match[3]) };
}
