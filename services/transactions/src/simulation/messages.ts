/** The requests to a simulated node. */

import type { TxId } from "@quorate/commit";
import { DATABASE_LEDGERS, type Ledger, type TxView } from "@quorate/commit/ledger";
import type { ServiceRun } from "@quorate/simulation";

export const DATABASES: readonly string[] = ["orders", "stock"];
export const KEYS = "keys";

/**
 * Returns a database's id. In simulations without a cluster, a transaction's name contains the id of the database that
 * stores its commit decision.
 */
export function ledgerOf(database: string): string {
  return database.padEnd(DATABASE_LEDGERS.length, "0");
}

export type Request =
  | { readonly type: "describe" }
  | {
      readonly type: "commit";
      readonly tx: TxId;
      readonly key: string;
      readonly participants: readonly string[];
      readonly hasKeys: boolean;
    }
  /** `abort` comes from a client or from `quorate tx resolve`, and `show` from `quorate tx show`. */
  | { readonly type: "abort" | "show"; readonly tx: TxId };

export interface Response {
  readonly outcome: TxView["state"] | "unknown";
  readonly reason?: string;
  readonly by?: string;
  /** The answer to `describe`. It is missing until the participants are registered. */
  readonly cluster?: { readonly ledger: string; readonly timeMs: number };
}

export type Up =
  | (Request & { readonly id: number })
  /** The reply of a participant has arrived at the node. `text` is for traces. */
  | { readonly type: "reply"; readonly id: number; readonly text: string };
export type Down = Response & { readonly id: number };

export type Run = ServiceRun<Ledger, Up, Down>;
