/** Reads the transaction object of eth_call, eth_estimateGas and others. */

import type { AccessList } from "@ethereumjs/tx";
import { Address, bytesToHex, createZeroAddress, type EOACode7702AuthorizationListItem } from "@ethereumjs/util";

import type { Message } from "../execution/message.ts";
import type { Hex } from "../execution/transactions.ts";
import { address, bytes, fields, hash, list, optional, quantity } from "./parameters.ts";
import { invalidParams } from "./errors.ts";

const ENTRIES = 10_000;
const BLOB_FIELDS = ["blobs", "blobVersionedHashes"];

export function readMessage(value: unknown): Message {
  const given = fields(value, "transaction");
  const data = optional(bytes, given["data"], "data");
  const input = optional(bytes, given["input"], "input");
  if (data !== undefined && input !== undefined && Buffer.compare(data, input) !== 0) {
    throw invalidParams(
      'both "data" and "input" are set and not equal. Please use "input" to pass transaction call data',
    );
  }
  const gasPrice = optional(quantity, given["gasPrice"], "gasPrice");
  const maxFeePerGas = optional(quantity, given["maxFeePerGas"], "maxFeePerGas");
  const maxPriorityFeePerGas = optional(quantity, given["maxPriorityFeePerGas"], "maxPriorityFeePerGas");
  if (gasPrice !== undefined && (maxFeePerGas ?? maxPriorityFeePerGas) !== undefined) {
    throw invalidParams("both gasPrice and (maxFeePerGas or maxPriorityFeePerGas) specified");
  }
  return {
    from: optional(address, given["from"], "from") ?? createZeroAddress(),
    to: optional(address, given["to"], "to"),
    value: optional(quantity, given["value"], "value"),
    data: input ?? data,
    gas: optional(quantity, given["gas"] ?? given["gasLimit"], "gas"),
    nonce: optional(quantity, given["nonce"], "nonce"),
    gasPrice,
    maxFeePerGas,
    maxPriorityFeePerGas,
    accessList: optional(accessList, given["accessList"], "accessList"),
    authorizationList: optional(authorizations, given["authorizationList"], "authorizationList"),
    type: optional(quantity, given["type"], "type"),
    chainId: optional(quantity, given["chainId"], "chainId"),
    blobHashes: optional(hashes, given["blobVersionedHashes"], "blobVersionedHashes"),
    hasBlobs: BLOB_FIELDS.some((name) => [given[name] ?? []].flat().length > 0),
  };
}

function hashes(value: unknown, name: string): Hex[] {
  return list(value, name, ENTRIES).map((each) => hash(each, name));
}

function accessList(value: unknown, name: string): AccessList {
  return list(value, name, ENTRIES).map((entry) => {
    const item = fields(entry, name);
    return {
      address: address(item["address"], name).toString(),
      storageKeys: list(item["storageKeys"] ?? [], name, ENTRIES).map((key) => hash(key, name)),
    };
  });
}

function authorizations(value: unknown, name: string): EOACode7702AuthorizationListItem[] {
  return list(value, name, ENTRIES).map((entry) => {
    const item = fields(entry, name);
    // EthereumJS requires numbers without leading zero bytes, so 0 is written as "0x".
    const number = (field: string) => {
      const text = quantity(item[field] ?? "0x0", `${name}.${field}`).toString(16);
      return text === "0" ? "0x" : bytesToHex(Buffer.from(text.padStart(text.length + (text.length % 2), "0"), "hex"));
    };
    return {
      chainId: number("chainId"),
      address: new Address(bytes(item["address"], name, 20)).toString(),
      nonce: number("nonce"),
      yParity: item["yParity"] === undefined ? number("v") : number("yParity"),
      r: number("r"),
      s: number("s"),
    };
  });
}
