/**
 * The format that `anvil_dumpState` writes. It holds all blocks, the trie nodes of their states, and the clock, so
 * receipts, traces and BLOCKHASH are unchanged after `anvil_loadState`. It differs from anvil's own format, which lists
 * addresses and slots, because our trie keeps only their hashes.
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
  /** All blocks, starting with the genesis block. */
  readonly blocks: readonly ExecutedBlock[];
  readonly nodes: readonly (readonly [key: string, value: Uint8Array])[];
  readonly clock: ClockState;
}

type Encoded = [description: Uint8Array, blocks: Uint8Array[], nodes: [Uint8Array, Uint8Array][]];

/** A development node's request size limit. It is large enough to load a state with thousands of transactions. */
export const REQUEST_BYTES: number = 32 << 20;
/** A dump starts with this format name and version. A checksum and the compressed content follow. */
const FORMAT = Buffer.from("quorate1");
const CHECKSUM_BYTES = 32;
const CONTENT_BYTES = 1 << 30;
/**
 * Use Brotli's largest window, because trie nodes repeat the hashes of other nodes that may be far away in the dump.
 */
const COMPRESSION = {
  [constants.BROTLI_PARAM_QUALITY]: 5,
  [constants.BROTLI_PARAM_LGWIN]: constants.BROTLI_MAX_WINDOW_BITS,
};

/**
 * Serializes and compresses a chain's state.
 * @throws RpcError if the result would be too large to load again in one request.
 */
export async function encodeState(state: SavedState, rules: Rules): Promise<Buffer> {
  const content = RLP.encode([
    Buffer.from(JSON.stringify({ chain: nameOf(rules), clock: state.clock })),
    state.blocks.map(encodeExecuted),
    state.nodes.map(([key, value]) => [Buffer.from(key, "hex"), value]),
  ] satisfies Encoded);
  const packed = await promisify(brotliCompress)(content, { params: COMPRESSION });
  // The dump will be sent as hex, with two digits per byte, and the rest of the request needs some room too.
  if (2 * packed.length + 1024 > REQUEST_BYTES) {
    throw refused(`the state is too large: anvil_loadState takes ${REQUEST_BYTES >> 20} MiB`);
  }
  return Buffer.concat([FORMAT, sha256(packed), packed]);
}

/**
 * Parses the output of {@link encodeState}.
 * @throws RpcError if the bytes are anything else, or come from a chain with another id or hardfork.
 */
export async function decodeState(bytes: Uint8Array, rules: Rules): Promise<SavedState> {
  if (!FORMAT.equals(bytes.subarray(0, FORMAT.length))) {
    throw invalidParams("invalid state: it is not from Quorate's anvil_dumpState; states of anvil cannot be loaded");
  }
  const packed = bytes.subarray(FORMAT.length + CHECKSUM_BYTES);
  const checksum = bytes.subarray(FORMAT.length, FORMAT.length + CHECKSUM_BYTES);
  if (Buffer.compare(sha256(packed), checksum) !== 0) {
    throw invalidParams("invalid state: it is incomplete or damaged");
  }
  const content = await promisify(brotliDecompress)(packed, { maxOutputLength: CONTENT_BYTES });
  // The cast is safe because the checksum shows that `encodeState` wrote this content.
  const [description, blocks, nodes] = RLP.decode(new Uint8Array(content)) as Encoded;
  const text = Buffer.from(description).toString();
  const { chain, clock } = JSON.parse(text) as { chain: string; clock: ClockState };
  if (chain !== nameOf(rules)) {
    throw invalidParams(`invalid state: it belongs to ${chain}, but this is ${nameOf(rules)}`);
  }
  return {
    blocks: blocks.map((block) => decodeExecuted(block, rules)),
    nodes: nodes.map(([key, value]) => [key.toHex(), value]),
    clock,
  };
}

function nameOf(rules: Rules): string {
  return `chain ${rules.chainId()} with the hardfork ${rules.hardfork()}`;
}
