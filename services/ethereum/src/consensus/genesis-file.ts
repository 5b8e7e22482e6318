/** Reads a chain's initial accounts from a genesis file in go-ethereum's format. */

import { address, bytes, type Fields, fields, optional, quantity } from "../rpc/parameters.ts";
import type { Genesis, GenesisAccount } from "../execution/genesis-state.ts";
import type { Hex } from "../execution/transactions.ts";

/**
 * Reads the file's `alloc`, and also its `timestamp`, `gasLimit` and `baseFeePerGas`, which default to those in
 * `usual`. Any chain rules in the file are ignored.
 * @throws an error that names the invalid field.
 */
export function readGenesis(text: string, usual: Genesis): Genesis {
  const given = fields(JSON.parse(text), "genesis file");
  const accounts = Object.entries(fields(given["alloc"], "alloc")).map(([key, value]) => {
    const name = key.startsWith("0x") ? key : `0x${key}`;
    return [address(name, "address in alloc").toString(), accountOf(fields(value, name))] as const;
  });
  return {
    accounts: new Map(accounts),
    timestamp: Number(optional(number, given["timestamp"], "timestamp") ?? usual.timestamp),
    gasLimit: optional(number, given["gasLimit"], "gasLimit") ?? usual.gasLimit,
    baseFeePerGas: optional(number, given["baseFeePerGas"], "baseFeePerGas") ?? usual.baseFeePerGas,
  };
}

function accountOf(given: Fields): GenesisAccount {
  const storage = Object.entries(optional(fields, given["storage"], "storage") ?? {});
  for (const [slot, value] of storage) bytes(slot + String(value).slice(2), "storage", 64);
  const code = optional(bytes, given["code"], "code");
  return {
    balance: optional(number, given["balance"], "balance") ?? 0n,
    nonce: optional(number, given["nonce"], "nonce") ?? 0n,
    ...(code && { code: given["code"] as Hex }),
    storage: Object.fromEntries(storage) as Readonly<Record<Hex, Hex>>,
  };
}

/** Parses a number. Unlike JSON-RPC, genesis files also write numbers as decimal strings. */
function number(value: unknown, name: string): bigint {
  return typeof value === "string" && /^\d+$/.test(value) ? BigInt(value) : quantity(value, name);
}
