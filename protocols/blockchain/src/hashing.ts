/** Hashes of blocks. They cover all fields of the header but the proof, and the payload through `payloadHash`. */

import { checkOptionNames, type Codec, encode, type OptionNames, struct, text, uint } from "@quorate/kernel";

import type { Block, Header } from "./block.ts";
import type { Crypto, Hash } from "./crypto.ts";
import type { ConsensusState } from "./state.ts";
import type { Seal } from "./seals.ts";
import { sealCodec, stateCodec } from "./wire.ts";

type Hashed = Omit<Header, "proof">;

const HASHED: Codec<Hashed> = struct<Hashed>({
  parent: text,
  height: uint,
  timestamp: uint,
  proposer: text,
  payloadHash: text,
  stateHash: text,
  seal: sealCodec,
});

export function hashOf(crypto: Crypto, header: Hashed): Hash {
  return crypto.hash(encode(HASHED, header));
}

/** Hashes an engine's consensus state, for the `stateHash` field of a header. */
export function stateHashOf(crypto: Crypto, state: ConsensusState): Hash {
  return crypto.hash(encode(stateCodec, state));
}

/** The parts of the genesis block that the execution layer provides. */
export interface GenesisFields {
  /** Unix time in seconds. */
  readonly timestamp: number;
  readonly payload: Uint8Array;
}

const GENESIS_FIELDS: OptionNames<GenesisFields> = { timestamp: true, payload: true };

/**
 * Creates the genesis block of a chain.
 * @param seal - The engine's initial settings, such as the first validators.
 */
export function genesisBlock(crypto: Crypto, seal: Seal, first: GenesisFields): Block {
  checkOptionNames(first, GENESIS_FIELDS);
  const { timestamp, payload } = first;
  return {
    parent: "",
    height: 0,
    timestamp,
    proposer: "",
    payloadHash: crypto.hash(payload),
    stateHash: "",
    seal,
    proof: { round: 0, signatures: [] },
    payload,
  };
}
