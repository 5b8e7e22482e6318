import assert from "node:assert/strict";
import { test } from "node:test";

import { type TransactionRequest, Wallet } from "ethers";

import { chainBy } from "@quorate/testkit/chain";
import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

import { keyOf, RECIPIENT } from "../ethereum/client-sessions.ts";
import { ObservedChain } from "../ethereum/observed-chain.ts";
import { age, STEPS, type Workload } from "./aging.ts";

/** The code of a constructor that writes the contract's address into 600 storage slots. */
const FILL_STORAGE = "0x6102585b308155600190038060035700";

test("an Ethereum node's memory does not grow", (t) => {
  const begin = async (cluster: Cluster, name: NodeName): Promise<Workload> => {
    const call = async (method: string, ...params: readonly unknown[]): Promise<unknown> => {
      const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
      const request = { method: "POST", headers: { "content-type": "application/json" }, body };
      const reply: unknown = await (await fetch(new ObservedChain(cluster).url(name), request)).json();
      assert.ok(reply instanceof Object && "result" in reply, JSON.stringify(reply));
      return reply.result;
    };
    const wallet = new Wallet(keyOf(0));
    let nonce = 0;
    const send = async (fields: TransactionRequest): Promise<unknown> => {
      const transaction = { ...fields, chainId: 31_337, gasPrice: 10n ** 11n, nonce: nonce++ };
      return call("eth_sendRawTransaction", await wallet.signTransaction(transaction));
    };
    const included = (hash: unknown): Promise<unknown> =>
      until("the transaction is in a block", async () => (await call("eth_getTransactionReceipt", hash)) !== null);
    // Fill the caches of trie nodes and of blocks, which would otherwise take hours to reach their limits.
    for (let i = 0; i < 20; i++) {
      await send({ data: FILL_STORAGE, gasLimit: 14_000_000 });
      await included(await send({ to: RECIPIENT, data: `0x${"00".repeat(110_000)}`, gasLimit: 1_200_000 }));
    }
    const step = async (count: number): Promise<void> => {
      const filter = await call("eth_newBlockFilter");
      const hash = await send({ to: RECIPIENT, value: 1, gasLimit: 21_000 });
      await Promise.all([call("eth_call", { to: RECIPIENT }, "latest"), call("eth_getBlockByNumber", "latest", true)]);
      await call("eth_uninstallFilter", filter);
      // Each period ends with a block.
      if (count % STEPS === STEPS - 1) await included(hash);
    };
    return { step };
  };
  return age(t, { ...chainBy("proof-of-authority"), begin, isDiskExempt: true, hasNoClient: true });
});
