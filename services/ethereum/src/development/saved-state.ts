/**
 * The format of `anvil_dumpState`: all blocks, the trie nodes of their states, and the time. So receipts, traces and BLOCKHASH are the same
 * after `anvil_loadState`. It is not the format of anvil, which lists accounts and slots: a trie has only their hashes.
 */

import { promisify } from "node:util";
import { brotliCompress, brotliDecompress, constants } from "node:zlib";

import { RLP } from "@ethereumjs/rlp";
import { sha256 } from "@noble/hashes/sha2.js";

import { decodeExecuted, encodeExecuted, type ExecutedBlock } from "../chain/executed-block.ts";
import type { Rules } from "../execution/rules.ts";
import { invalidParams, refused } from "../rpc/errors.ts";
import type { ClockState } from "./clock.ts";

export interface SavedState {
  /** From the first one on. */
  readonly blocks: readonly ExecutedBlock[];
  readonly nodes: readonly (readonly [key: string, value: Uint8Array])[];
  readonly clock: ClockState;
}

type Encoded = [description: Uint8Array, blocks: Uint8Array[], nodes: [Uint8Array, Uint8Array][]];

/** Of a development node, so that a state with thousands of transactions can be loaded. */
export const REQUEST_BYTES: number = 32 << 20;
/** The name and version of the format. A checksum and the compressed content follow. */
const FORMAT = Buffer.from("quorate1");
const CHECKSUM_BYTES = 32;
const CONTENT_BYTES = 1 << 30;
/** Trie nodes repeat the hashes of other nodes, so the window is the largest one. */
const COMPRESSION = {
  [constants.BROTLI_PARAM_QUALITY]: 5,
  [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
};

/** @throws RpcError if no request could contain the result. */
export async function encodeState(state: SavedState, rules: Rules): Promise<Buffer> {
  const content = RLP.encode([
    Buffer.from(JSON.stringify({ chain: nameOf(rules), clock: state.clock })),
    state.blocks.map(encodeExecuted),
    state.nodes.map(([key, value]) => [Buffer.from(key, "hex"), value]),
  ] satisfies Encoded);
  const packed = await promisify(brotliCompress)(content, { params: COMPRESSION });
  // Two digits for each byte, and room for the rest of the request.
  if (2 * packed.length + 1024 > REQUEST_BYTES) {
    throw refused(`the state is too large: anvil_loadState takes ${REQUEST_BYTES >> 20} MiB`);
  }
  return Buffer.concat([FORMAT, sha256(packed), packed]);
}

/** @throws RpcError for other bytes than those of {@link encodeState}, or other rules. */
export async function decodeState(bytes: Uint8Array, rules: Rules): Promise<SavedState> {
  if (!FORMAT.equals(bytes.subarray(0, FORMAT.length))) {
    throw invalidParams(
      "invalid state: it is not from Quorate's anvil_dumpState; states of anvil cannot be loaded",
    );
  }
  const packed = bytes.subarray(FORMAT.length + CHECKSUM_BYTES);
  const checksum = bytes.subarray(FORMAT.length, FORMAT.length + CHECKSUM_BYTES);
  if (Buffer.compare(sha256(packed), checksum) !== 0) {
    throw invalidParams("invalid state: it is incomplete or damaged");
  }
  const content = await promisify(brotliDecompress)(packed, { maxOutputLength: CONTENT_BYTES });
  // The checksum shows that `encodeState` has written it.
  const [description, blocks, nodes] = RLP.decode(new Uint8Array(content)) as Encoded;
  const text = Buffer.from(description).toString();
  const { chain, clock } = JSON.parse(text) as { chain: string; clock: ClockState };
  if (chain !== nameOf(rules)) {
    throw invalidParams(`invalid state: it is of ${chain}, and this is ${nameOf(rules)}`);
  }
  return {
    blocks: blocks.map((block) => decodeExecuted(block, rules)),
    nodes: nodes.map(([key, value]) => [Buffer.from(key).toString("hex"), value]),
    clock,
  };
}

function nameOf(rules: Rules): string {
  return `chain ${rules.chainId()} with the hardfork ${rules.hardfork()}`;
}
