/** The RPC methods that read accounts, their code and their storage. */

import { setImmediate as otherEvents } from "node:timers/promises";

import { type Address, bytesToHex } from "@ethereumjs/util";

import type { StateView } from "../execution/state-view.ts";
import { stateBlock } from "./block-parameter.ts";
import { invalidParams } from "./errors.ts";
import { hex } from "./format.ts";
import type { Methods, RpcNode } from "./method.ts";
import { address, fields, list, required } from "./parameters.ts";

/** Maximum number of storage keys in one call. */
const KEYS = 1024;
/** How many keys are read before yielding to the event loop. */
const KEYS_AT_ONCE = 16;

export function stateMethods({ client }: RpcNode): Methods {
  const state = async (reference: unknown): Promise<StateView> => {
    return client.stateAfter(await stateBlock(client, reference));
  };
  return {
    eth_getBalance: async (params) => {
      const owner = address(required(params, 0), "address");
      return hex((await (await state(params[1])).account(owner)).balance);
    },
    eth_getTransactionCount: async (params) => {
      const owner = address(required(params, 0), "address");
      if (params[1] !== "pending") {
        return hex((await (await state(params[1])).account(owner)).nonce);
      }
      return hex(await client.pool.pendingNonce(owner));
    },
    eth_getCode: async (params) => {
      const owner = address(required(params, 0), "address");
      return bytesToHex(await (await state(params[1])).code(owner));
    },
    eth_getStorageAt: async (params) => {
      const owner = address(required(params, 0), "address");
      const key = slot(required(params, 1));
      return storageAt(await state(params[2]), owner, key);
    },
    eth_getStorageValues: async (params) => {
      const wanted = Object.entries(fields(required(params, 0), "storage keys"));
      if (wanted.length === 0) throw invalidParams("empty request");
      const lists = wanted.map(([owner, keys]) => {
        return [owner, list(keys, "storage keys", KEYS)] as const;
      });
      if (lists.reduce((sum, [, keys]) => sum + keys.length, 0) > KEYS) {
        throw invalidParams(`too many slots (max ${KEYS})`);
      }
      const view = await state(params[1]);
      const values: Record<string, readonly string[]> = {};
      let read = 0;
      for (const [owner, keys] of lists) {
        const account = address(owner, "address");
        const words: string[] = [];
        for (const key of keys.map(slot)) {
          if (++read % KEYS_AT_ONCE === 0) await otherEvents();
          words.push(await storageAt(view, account, key));
        }
        values[owner] = words;
      }
      return values;
    },
    eth_getProof: async (params) => {
      const owner = address(required(params, 0), "address");
      const given = list(required(params, 1), "storage keys", KEYS);
      const proof = await (await state(params[2])).proof(owner, given.map(slot));
      const storageProof = given.map((key, i) => {
        // EthereumJS returns no storage proofs for a missing account, and formats values as bytes rather than as
        // numbers. Correct both.
        const { value = "0x", proof: nodes = [] } = proof.storageProof[i] ?? {};
        return { key: keyAs(key), value: `0x${value.replace(/^0x0*/, "") || "0"}`, proof: nodes };
      });
      return { ...proof, storageProof };
    },
  };
}

async function storageAt(view: StateView, owner: Address, key: Uint8Array): Promise<string> {
  return bytesToHex(await view.storage(owner, key));
}

/**
 * Formats a storage key for a proof. Clients compare it with the key that they sent, so a full 32-byte key is echoed
 * unchanged, and a shorter one is written as a number.
 */
function keyAs(given: unknown): unknown {
  const isWord = typeof given === "string" && given.length === 66;
  return isWord ? given : `0x${BigInt(String(given)).toString(16)}`;
}

/** Parses a storage key, which clients write either as 32 bytes or as a shorter hexadecimal number. */
function slot(value: unknown): Uint8Array {
  const text = JSON.stringify(value);
  if (typeof value !== "string" || !/^(0x)?[0-9a-f]*$/i.test(value)) {
    throw invalidParams(`invalid hex in storage key: ${text}`);
  }
  const digits = value.replace(/^0x/i, "");
  if (digits.length > 64) {
    throw invalidParams(`storage key too long (want at most 32 bytes): ${text}`);
  }
  return Buffer.from(digits.padStart(64, "0"), "hex");
}
