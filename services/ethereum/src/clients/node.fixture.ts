/** Development nodes for tests. */

import type { TestContext } from "node:test";

import type { Hex } from "viem";
import { privateKeyToAccount } from "viem/accounts";

import { DEVELOPMENT_KEYS } from "../development/accounts.ts";
import { DevelopmentNode, type DevelopmentOptions } from "../development/development-node.ts";

export const alice = privateKeyToAccount(DEVELOPMENT_KEYS[0]!);
export const bob = privateKeyToAccount(DEVELOPMENT_KEYS[1]!);

/** Starts a development node for a test. Any internal error in the node fails the test. */
export async function startNode(t: TestContext, options: DevelopmentOptions = {}) {
  const bugs: unknown[] = [];
  const node = await DevelopmentNode.create({
    ...options,
    onBug: (context, error) => bugs.push(`${context}: ${String(error)}`),
  });
  const { port } = await node.listen({ host: "127.0.0.1", port: 0 });
  t.after(async () => {
    await node.close();
    if (bugs.length > 0) throw new Error(bugs.join("\n"));
  });
  const url = `http://127.0.0.1:${port}`;
  return { node, url, webSocketUrl: `ws://127.0.0.1:${port}` };
}

/** Makes a raw JSON-RPC call, without a client library. An RPC error is returned instead of thrown. */
export async function call(url: string, method: string, ...params: readonly unknown[]) {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const headers = { "Content-Type": "application/json" };
  const response = await fetch(url, { method: "POST", headers, body });
  return (await response.json()) as {
    readonly result?: unknown;
    readonly error?: { readonly code: number; readonly message: string; readonly data?: Hex };
  };
}
