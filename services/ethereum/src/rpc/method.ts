/** The types that all JSON-RPC methods share. */

import type { TypedTransaction } from "@ethereumjs/tx";

import type { ExecutionClient } from "../execution-client.ts";
import type { Hex } from "../execution/transactions.ts";

/**
 * Answers a call. An unexpected error is reported to the client as an internal error.
 * @param client - The client's IP address, for per-client limits. Calls without one all count as the same client.
 * @param signal - Is aborted when the client has gone. A long call then throws the signal's reason, because nobody
 *   awaits its result.
 */
export type Method = (params: readonly unknown[], client?: string, signal?: AbortSignal) => unknown;
export type Methods = Readonly<Record<string, Method>>;

export interface RpcNode {
  readonly client: ExecutionClient;
  /**
   * Submits a transaction to the pool, and returns its hash.
   * @throws Rejection if the pool refuses it.
   */
  readonly send: (tx: TypedTransaction) => Promise<Hex>;
  /** The node's version string, in the form `name/version/platform`. */
  readonly version: string;
  /** Number of connected peers. */
  readonly peers: () => number;
  /** Returns the range of heights that the node is fetching from a peer to catch up, or that it fetched last. */
  readonly catchUp?: () => { readonly from: number; readonly to: number } | undefined;
}
