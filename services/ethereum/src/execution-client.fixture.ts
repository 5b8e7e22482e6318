/** Test helpers: an in-memory chain with funded accounts, and transactions for it. */

import { createTx, type TypedTransaction } from "@ethereumjs/tx";
import { type Address, createAddressFromString, createZeroAddress } from "@ethereumjs/util";

import type { ExecutedBlock } from "./chain/executed-block.ts";
import type { BlockAttributes } from "./chain/executor.ts";
import { DEVELOPMENT_KEYS, fundedAccounts, keysByAddress } from "./development/accounts.ts";
import type { Genesis } from "./execution/genesis-state.ts";
import { Rules } from "./execution/rules.ts";
import { ExecutionClient } from "./execution-client.ts";
import { MemoryStore } from "./storage/memory-store.ts";

export const keys: readonly Uint8Array[] = [...keysByAddress(DEVELOPMENT_KEYS).values()];
export const addresses = [...keysByAddress(DEVELOPMENT_KEYS).keys()].map(createAddressFromString);
export const genesis: Genesis = {
  accounts: fundedAccounts(addresses.map(String)),
  timestamp: 1_000_000,
  gasLimit: 30_000_000n,
  baseFeePerGas: 1_000_000_000n,
};
export const settings = { chainId: 7, hardfork: "osaka", genesis } as const;
export const rules = new Rules(settings);

export function transfer(from: number, nonce: number, to: Address, tip: bigint = 1n): TypedTransaction {
  const fees = { maxFeePerGas: 3_000_000_000n, maxPriorityFeePerGas: tip };
  const fields = { type: 2, nonce, to, value: 1n, gasLimit: 21_000n, ...fees };
  return createTx(fields, { common: rules }).sign(keys[from]!);
}

export function attributes(parent: ExecutedBlock, coinbase: Address = createZeroAddress()): BlockAttributes {
  const timestamp = Number(parent.block.header.timestamp) + 1;
  return { timestamp, coinbase, random: new Uint8Array(32) };
}

export async function extend(client: ExecutionClient, parent: ExecutedBlock, ...txs: TypedTransaction[]) {
  const block = await client.executor.build(parent, attributes(parent), txs);
  await client.chain.add(block);
  return block;
}

export function open(): Promise<ExecutionClient> {
  return ExecutionClient.open(new MemoryStore(), settings);
}
