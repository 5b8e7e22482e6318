import assert from "node:assert/strict";
import { test } from "node:test";

import { createTx } from "@ethereumjs/tx";
import { createAddressFromString } from "@ethereumjs/util";

import { extend, genesis, keys, rules, settings } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { MemoryStore } from "../storage/store.ts";
import { Filters } from "./filters.ts";
import type { RpcLog } from "./format.ts";
import { logMethods } from "./log-methods.ts";

const EMITTER = `0x${"ee".repeat(20)}`;

test("a search for logs reads only the blocks that have some", async (t) => {
  const store = new MemoryStore();
  // This contract emits one empty log (LOG0).
  const emitter = { balance: 0n, code: "0x5f5fa000" } as const;
  const accounts = new Map([...genesis.accounts, [EMITTER, emitter]]);
  const client = await ExecutionClient.open(store, { ...settings, genesis: { ...genesis, accounts } });
  const { chain } = client;
  const call = (nonce: number) => {
    const fees = { maxFeePerGas: 3_000_000_000n, maxPriorityFeePerGas: 1n };
    const to = createAddressFromString(EMITTER);
    const fields = { type: 2, nonce, to, gasLimit: 50_000n, ...fees };
    return createTx(fields, { common: rules }).sign(keys[0]!);
  };
  const add = async (parent: typeof chain.head, nonce?: number) => {
    const block = await extend(client, parent, ...(nonce === undefined ? [] : [call(nonce)]));
    await chain.adopt(block.hash);
    return block;
  };
  await add(chain.head, 0);
  const fork = await add(chain.head);
  await add(chain.head, 1);
  // This fork replaces the block that has the second log.
  await add(fork);
  for (let i = 0; i < 20; i++) await add(chain.head);
  await add(chain.head, 1);
  await add(chain.head);
  const filters = new Filters(client);
  const node = { client, version: "", send: () => Promise.reject(new Error()), peers: () => 0 };
  const search = async (fromBlock: string): Promise<readonly number[]> => {
    const logs = await logMethods(node, filters)["eth_getLogs"]!([{ fromBlock }]);
    return (logs as readonly RpcLog[]).map(({ blockNumber }) => Number(blockNumber));
  };
  const read = t.mock.method(chain, "at");
  assert.deepEqual(await search("0x0"), [1, 24]);
  assert.ok(read.mock.callCount() <= 3);
  assert.deepEqual(await search("0x2"), [24]);
  filters.close();
});
