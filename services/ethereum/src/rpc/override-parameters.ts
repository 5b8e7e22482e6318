/** Parses the third and fourth parameters of `eth_call`: the state overrides and the block overrides. */

import type { Address } from "@ethereumjs/util";

import type { AccountOverride, Slot } from "../execution/overrides.ts";
import { invalidParams } from "./errors.ts";
import { address, bytes, fields, optional, options, quantity } from "./parameters.ts";

const ENTRIES = 10_000;
const ACCOUNT_FIELDS = ["balance", "nonce", "code", "state", "stateDiff", "movePrecompileToAddress"];

export function readOverrides(value: unknown): readonly AccountOverride[] {
  return entries(value, "state overrides").map(([key, given]) => {
    const account = options(given, "state override", ACCOUNT_FIELDS);
    const state = optional(slots, account["state"], "state");
    const stateDiff = optional(slots, account["stateDiff"], "stateDiff");
    if (state !== undefined && stateDiff !== undefined) {
      throw invalidParams(`account ${key} has both 'state' and 'stateDiff'`);
    }
    return {
      address: address(key, "address of a state override"),
      balance: optional(quantity, account["balance"], "balance"),
      nonce: optional(quantity, account["nonce"], "nonce"),
      code: optional(bytes, account["code"], "code"),
      state,
      stateDiff,
      movePrecompileTo: optional(address, account["movePrecompileToAddress"], "precompile"),
    };
  });
}

function slots(value: unknown, name: string): readonly Slot[] {
  return entries(value, name).map(([key, word]) => {
    return { key: bytes(key, name, 32), value: bytes(word, name, 32) };
  });
}

function entries(value: unknown, name: string): readonly (readonly [string, unknown])[] {
  const all = Object.entries(optional(fields, value, name) ?? {});
  if (all.length > ENTRIES) throw invalidParams(`invalid ${name}: more than ${ENTRIES} entries`);
  return all;
}

/** Maps each numeric block override, by its name in JSON-RPC, to the header field that it sets. */
const HEADER_FIELDS = {
  number: "number",
  time: "timestamp",
  timestamp: "timestamp",
  gasLimit: "gasLimit",
  baseFeePerGas: "baseFeePerGas",
  baseFee: "baseFeePerGas",
} as const;
const BLOCK_FIELDS = [...Object.keys(HEADER_FIELDS), "feeRecipient", "coinbase", "prevRandao", "random"];

export interface BlockOverrides {
  number?: bigint;
  timestamp?: bigint;
  gasLimit?: bigint;
  baseFeePerGas?: bigint;
  coinbase?: Address;
  mixHash?: Uint8Array;
}

export function readBlockOverrides(value: unknown): BlockOverrides {
  const given = options(value, "block overrides", BLOCK_FIELDS);
  const header: BlockOverrides = {};
  for (const [name, field] of Object.entries(HEADER_FIELDS)) {
    if (given[name] !== undefined) header[field] = quantity(given[name], name);
  }
  const coinbase = given["feeRecipient"] ?? given["coinbase"];
  if (coinbase !== undefined) header.coinbase = address(coinbase, "feeRecipient");
  const random = given["prevRandao"] ?? given["random"];
  if (random !== undefined) header.mixHash = bytes(random, "prevRandao", 32);
  return header;
}
