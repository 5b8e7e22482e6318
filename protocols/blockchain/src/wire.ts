/**
 * The binary encodings of blocks, messages and log records. The numeric tags are part of the format: add new ones, but
 * never renumber them.
 */

import {
  bool,
  bytes,
  type Codec,
  demand,
  encode,
  int,
  list,
  oneOf,
  option,
  strict,
  struct,
  text,
  uint,
  uintBelow,
  union,
} from "@quorate/kernel";

import type { Ballot } from "./ballots.ts";
import type { ConsensusState, Departure } from "./state.ts";
import type { Block, BlockId, Proof, Signed } from "./block.ts";
import { LONGEST_TEXT } from "./crypto.ts";
import type { Validator, Seal, SignerVote, Equivocation, Vote } from "./seals.ts";
import type { Message, Proposal, Record } from "./messages.ts";
import type { ActiveValidator } from "./stake/validators.ts";

/** Encodes heights and Unix times. The bound keeps their sums exact in a JavaScript number. */
const NUMBER = uintBelow(2 ** 48);

/** Encodes voting power. The bound keeps sums of powers exact in a JavaScript number. */
const POWER = uintBelow(2 ** 40);

const SIGNER_VOTE = { candidate: text, authorize: bool };
const BALLOTS = list(struct<Ballot>({ voter: text, ...SIGNER_VOTE }));

const VALIDATORS = list(struct<Validator>({ address: text, power: POWER }));

const VOTE: Codec<Vote> = struct<Vote>({
  kind: oneOf(["prevote", "precommit"]),
  height: NUMBER,
  round: NUMBER,
  hash: text,
  voter: text,
  signature: text,
});

export const sealCodec: Codec<Seal> = union<Seal>({
  authority: [1, { vote: option(struct<SignerVote>(SIGNER_VOTE)), signers: list(text) }],
  stake: [
    2,
    {
      updates: VALIDATORS,
      evidence: list(struct<Equivocation>({ first: VOTE, second: VOTE })),
      absent: list(text),
      vote: option(struct<SignerVote>(SIGNER_VOTE)),
    },
  ],
  work: [3, { bits: NUMBER, nonce: uint }],
});

const HEADER = {
  parent: text,
  height: NUMBER,
  timestamp: NUMBER,
  proposer: text,
  payloadHash: text,
  stateHash: text,
  seal: sealCodec,
  proof: struct<Proof>({ round: NUMBER, signatures: list(struct<Signed>({ signer: text, signature: text })) }),
};

export const blockCodec: Codec<Block> = struct<Block>({ ...HEADER, payload: bytes });

const NO_PAYLOAD = new Uint8Array(0);

/** Returns a block without its payload, for a receiver that needs only the header. */
export function withoutPayload(block: Block): Block {
  return { ...block, payload: NO_PAYLOAD };
}

/** Returns about how many bytes a block takes in a message, with its header and its proof. */
export function sizeOf(block: Block): number {
  return encode(blockCodec, withoutPayload(block)).length + block.payload.length;
}

/** Returns the longest prefix of `blocks` that fits into `bytesMax`, but at least the first block. */
export function firstBatch(blocks: readonly Block[], bytesMax: number): readonly Block[] {
  let size = 0;
  const end = blocks.findIndex((block, i) => (size += sizeOf(block)) > bytesMax && i > 0);
  return end < 0 ? blocks : blocks.slice(0, end);
}

/**
 * The limits for whatever another node sends about blocks and votes. A batch of blocks, or the votes of a thousand
 * validators, have far fewer items.
 */
export const MESSAGE_LIMITS: Parameters<typeof strict>[1] = { items: 65_536, textBytes: LONGEST_TEXT };

/** Encodes a bigint as hexadecimal text. */
const BIG: Codec<bigint> = {
  write: (writer, value) => text.write(writer, value.toString(16)),
  read(reader) {
    const digits = text.read(reader);
    demand(/^[\da-f]{1,128}$/.test(digits), "a large number must be hexadecimal");
    return BigInt(`0x${digits}`);
  },
};

export const stateCodec: Codec<ConsensusState> = union<ConsensusState>({
  authority: [1, { weight: uint, timestamp: NUMBER, signers: list(text), recent: list(text), ballots: BALLOTS }],
  stake: [
    2,
    {
      height: NUMBER,
      validators: list(struct<ActiveValidator>({ address: text, power: POWER, priority: int, missed: NUMBER })),
      admitted: list(text),
      ballots: BALLOTS,
      expelled: list(text),
      departed: list(struct<Departure>({ address: text, height: NUMBER })),
    },
  ],
  work: [3, { work: BIG, height: NUMBER, bits: NUMBER, periodFrom: NUMBER, recent: list(NUMBER) }],
});

const PROPOSAL: Codec<Proposal> = struct<Proposal>({
  height: NUMBER,
  round: NUMBER,
  block: blockCodec,
  validRound: int,
  signature: text,
});

const MESSAGE: Codec<Message> = union<Message>({
  block: [1, { block: blockCodec }],
  status: [2, { head: struct<BlockId>({ hash: text, height: NUMBER }) }],
  fetch: [3, { from: NUMBER }],
  blocks: [4, { blocks: list(blockCodec), height: NUMBER }],
  proposal: [5, { proposal: PROPOSAL }],
  votes: [6, { height: NUMBER, votes: list(VOTE) }],
  wanted: [7, { height: NUMBER }],
});

export const messageCodec: Codec<Message> = strict(MESSAGE, MESSAGE_LIMITS);

export const recordCodec: Codec<Record> = union<Record>({
  root: [1, { block: blockCodec, updates: VALIDATORS, state: stateCodec }],
  block: [2, { block: blockCodec, updates: VALIDATORS }],
  archived: [3, { hash: text }],
  vote: [4, { vote: VOTE }],
  lock: [5, { block: blockCodec, votes: list(VOTE) }],
  proposal: [6, { proposal: PROPOSAL }],
});

/** The codecs of proof of authority, stake and work, for `run` of `quorate/process`. */
export const chainCodecs: { readonly messages: Codec<Message>; readonly records: Codec<Record> } = {
  messages: messageCodec,
  records: recordCodec,
};
