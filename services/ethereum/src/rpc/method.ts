/** What the methods of JSON-RPC have in common. */

import type { TypedTransaction } from "@ethereumjs/tx";

import type { ExecutionClient } from "../execution-client.ts";
import type { Hex } from "../execution/transactions.ts";

/**
 * Answers a call. Errors other than RpcError are reported as internal ones.
 * @param client - The address of the client. Without it, all calls count as those of one client.
 */
export type Method = (params: readonly unknown[], client?: string) => unknown;
export type Methods = Readonly<Record<string, Method>>;

export interface RpcNode {
  readonly client: ExecutionClient;
  /** Puts a transaction into the pool. @throws Rejection */
  readonly send: (tx: TypedTransaction) => Promise<Hex>;
  /** `name/version/platform`. */
  readonly version: string;
  /** Number of connected peers. */
  readonly peers: () => number;
  /** The heights between which the node catches up with a peer, or has last done so. */
  readonly catchUp?: () => { readonly from: number; readonly to: number } | undefined;
}
